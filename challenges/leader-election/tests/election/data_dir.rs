//! Tests of the data directory: corruption, compatibility with earlier releases, and locking.

use glomers::{AnyNode, Context, Result};
use leader_election::{Clock, Strategy, Timing};
use serde_json::json;

use raft_test_support::data_dir::{
    DataDir, assert_other_list_of_nodes_is_refused, assert_second_process_exits,
};
use raft_test_support::start_mode::assert_only_data_dir_needs_roll_call;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, None, Timing::default(), Clock::at_rate(1.0))
}

/// The test uses a data directory that an earlier release wrote. The directory contains a vote in term 1. The node
/// begins a new term each time it starts, so it reports term 2 the first time and term 3 the second time.
#[test]
fn corruption_never_causes_term_reuse() {
    let dir = DataDir::from_earlier_release(make_node);
    let leader_request = [json!({"type": "leader"})];
    assert_eq!(
        dir.run_requests(&leader_request)
            .expect("the data directory opens")[0]["term"],
        2
    );
    assert_eq!(
        // This call corrupts the files in many ways. After each corruption, the node must either refuse to start, or
        // reply as if the files were intact. The call returns the replies from a run with intact files.
        dir.assert_no_silent_data_loss(&leader_request)[0]["term"],
        3
    );
}

#[test]
fn second_process_exits_if_data_dir_is_locked() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_leader-election"));
}

#[test]
fn new_node_waits_for_the_others_only_with_data_dir() {
    assert_only_data_dir_needs_roll_call(env!("CARGO_BIN_EXE_leader-election"));
}

#[test]
fn log_of_another_list_of_nodes_is_refused() {
    assert_other_list_of_nodes_is_refused(make_node);
}
