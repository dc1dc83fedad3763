//! Tests the single-file Raft implementation in `src/simple.rs`. Set `EDDY_SEEDS=2000` to run the tests with more
//! seeds.

use std::time::Duration;

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, ms};
use glomers::{Context, TestNode};
use lin_kv::Watched;
use serde_json::{Value, json};

use test_support::attack::{Traffic, assert_survives};

/// The time allowed for recovery after a fault. It leaves room for several split votes before an election succeeds.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Returns a swarm (a generator of random test configurations) that never kills nodes. This Raft implementation has no
/// disk, so a killed node would lose its state.
fn swarm() -> Swarm {
    crate::swarm::swarm().without(&[FaultKind::Kill])
}

/// Runs a configuration, and asserts that the cluster serves requests again after the faults. `Watched` is a wrapper
/// that runs the Raft node and reports the node's state.
fn run_until_recovered(config: &Configuration) -> Run {
    let run = config
        .simulation()
        .nodes(config.nodes, |cx: &Context| Watched::new(cx))
        .require_failover()
        .run(config.load().concurrency(4 * config.nodes));
    run.recovery().assert_within(RECOVERY_TIME);
    run
}

/// The adversary is a nemesis that watches the run and attacks the current leader.
#[test]
fn stays_linearizable_and_recovers_under_the_adversary() {
    assert_survives(swarm(), Traffic::BetweenNodes, run_until_recovered);
}

#[test]
fn stays_linearizable_and_recovers_under_random_faults() {
    swarm().for_each(5, |config| run_until_recovered(config).assert_safe());
}

/// Makes n1 reject every `append_entries` that the leader has sent so far. Returns the number of entries that the
/// leader sends in response. Those are lost.
fn entries_sent_after_rejections(leader: &mut TestNode) -> usize {
    let take_requests = |leader: &mut TestNode| -> Vec<Value> {
        std::iter::from_fn(|| leader.next_body())
            .filter(|body| body["type"] == "append_entries")
            .collect()
    };
    for request in take_requests(leader) {
        let rejection = json!({
            "type": "append_entries_reply",
            "term": request["term"],
            "success": false,
            "match_index": 0,
            "retries": request["retries"],
        });
        leader.send("n1", rejection);
    }
    take_requests(leader)
        .iter()
        .filter_map(|request| request["entries"].as_array())
        .map(Vec::len)
        .sum()
}

#[test]
fn backlog_is_resent_once_for_many_rejections_and_again_if_lost() {
    let mut leader =
        TestNode::in_cluster("n0", &["n0", "n1"], Watched::new).expect("the node starts");
    // Any request ends the node's wait for its cluster.
    leader.send("c0", json!({"type": "ping"}));
    leader.run_for(ms(1000));
    let term = leader.next_body().expect("n0 asks for a vote")["term"].take();
    let vote = json!({"type": "request_vote_reply", "term": term, "vote_granted": true});
    leader.send("n1", vote);
    for value in 0..20 {
        let write = json!({"type": "write", "key": 0, "value": value, "msg_id": value});
        leader.send("c1", write);
    }
    assert_eq!(entries_sent_after_rejections(&mut leader), 20);
    // The next heartbeat shows that the backlog was lost.
    leader.run_for(ms(200));
    assert_eq!(entries_sent_after_rejections(&mut leader), 20);
}
