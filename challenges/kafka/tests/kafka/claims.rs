//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use std::time::Duration;

use eddy_harness::simulation::ms;
use eddy_harness::workload;
use kafka::{Settings, Strategy};
use serde_json::json;
use test_support::claims::broken_replies::{Cluster, Damage};
use test_support::claims::odd_requests::digits;
use test_support::claims::{
    Challenge, Limits, Step, WriteAndRead, crashes, large_clusters, slow_network,
};
use test_support::recovery::Bounds;

pub(crate) fn challenge() -> Challenge {
    let steps = Step::all(|strategy: Strategy, cx| strategy.node(cx, Settings::default()));
    Challenge {
        simple_limits: Some(|_| Limits {
            max_latency: Duration::MAX,
            anomaly_if_slow: None,
            max_cut_off: 0,
        }),
        hardened_limits: Some(|nodes| Limits {
            max_latency: Duration::MAX,
            ..Limits::of_quorum(nodes)
        }),
        // The odd messages go to key 7, and are more than one poll returns. This key is in the same shard.
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "send", "key": "8", "msg": number}),
            read: json!({"type": "poll", "offsets": {"8": 0}}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::Kafka, steps)
    }
}

test_support::claim_tests!(
    challenge(),
    [
        RunsOnMaelstrom,
        HasDataModel,
        HasWrites,
        RepliesWithIntegers,
        SendsPeerRequests,
        SurvivesCrashes,
        BreaksUnderCrashes,
        FailsOver
    ]
);

#[test]
#[ignore = "simulates large clusters"]
fn large_clusters_recover_within_their_bounds_on_demand() {
    large_clusters::assert_bounds(&challenge(), &Bounds::LARGE_WITH_LEADER);
}

#[test]
#[ignore = "slow"]
fn smaller_clusters_survive_a_crash() {
    for (strategy, nodes) in [("failover", 3), ("hardened", 3), ("hardened", 2)] {
        crashes::assert_survives(&challenge().solution(strategy), 1, nodes);
    }
}

#[test]
fn request_that_is_always_refused_fails_the_run_however_rare_it_is() {
    let (run, _) = Cluster::of_solution(&challenge())
        .run(|_, body| (body["type"] == "list_committed_offsets_ok").then_some(Damage::Refuse));
    // The history has too few listings for its own audit, so the recovery check must ask.
    assert!(run.ending().is_stuck());
}

/// A forwarded send takes two round trips, which at 1,500 ms per hop is longer than a client waits. The workload's
/// `crash` replaces a client, and always has an unknown outcome.
#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves_all_but(&challenge(), &[ms(600), ms(900)], &["crash"]);
}

#[test]
fn numbers_keep_their_digits_on_every_node_and_disk() {
    digits::assert_kept(
        &challenge(),
        |key, value| format!(r#"{{"type":"send","key":"{key}","msg":{value}}}"#),
        |key| format!(r#"{{"type":"poll","offsets":{{"{key}":0}}}}"#),
    );
}
