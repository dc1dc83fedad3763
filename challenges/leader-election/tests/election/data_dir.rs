//! Tests of the data directory: corruption, compatibility with earlier releases, and locking.

use std::time::Duration;

use glomers::{AnyNode, Context, Result};
use leader_election::{Clock, LeaderElection, Timing};
use raft::FileDisk;
use serde_json::json;

use crate::support::data_dir::{DataDir, assert_second_process_exits};

fn node(cx: &Context, disk: FileDisk) -> Result<AnyNode> {
    let timing = Timing::of_lease(Duration::from_secs(1));
    Ok(AnyNode::new(LeaderElection::lease(
        cx,
        disk,
        timing,
        Clock::at_rate(1.0),
    )?))
}

/// The stored log contains a vote in term 1. Each restart begins a new term.
#[test]
fn damage_never_makes_a_node_reuse_a_term() {
    let dir = DataDir::from_earlier_release(node);
    let leader = [json!({"type": "leader"})];
    assert_eq!(dir.run_requests(&leader).expect("it opens")[0]["term"], 2);
    assert_eq!(dir.assert_damage_loses_nothing(&leader)[0]["term"], 3);
}

#[test]
fn second_process_on_one_directory_exits() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_leader-election"));
}
