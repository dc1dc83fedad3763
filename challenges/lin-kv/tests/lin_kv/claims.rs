//! Tests the claims that `docs/guarantees.md` makes about the solutions, within the limits that they state.

use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::ms;
use eddy_harness::workload;
use glomers::{AnyNode, Context};
use lin_kv::{LinKv, REQUEST_TIMEOUT, Strategy, Watched};
use raft::StartMode;
use serde_json::json;
use test_support::claims::maelstrom_options::is_acceptable;
use test_support::claims::odd_requests::digits;
use test_support::claims::{
    Challenge, Limits, Options, Step, WriteAndRead, crashes, large_clusters, slow_network,
};
use test_support::recovery::Bounds;

fn challenge() -> Challenge {
    let mut steps = Step::all(|strategy: Strategy, cx| strategy.node(cx, raft_options()));
    steps.push(Step::new("no-term-check", |cx| {
        AnyNode::new(Watched::without_term_check(cx))
    }));
    Challenge {
        simple_limits: Some(Limits::of_quorum),
        hardened_limits: Some(Limits::of_quorum),
        grows_in_a_partition: true,
        write_and_read: Some(|number| WriteAndRead {
            write: json!({"type": "write", "key": 0, "value": number}),
            read: json!({"type": "read", "key": 0}),
        }),
        ..Challenge::new(env!("CARGO_PKG_NAME"), workload::LinKv, steps)
    }
}

fn raft_options() -> raft::Options {
    raft::Options::with_request_timeout(REQUEST_TIMEOUT)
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

/// With [`StartMode::Infer`], a partition that begins before the roll call has finished keeps the cluster from starting.
/// This shows that the limits do not excuse a connected quorum that serves nothing.
#[test]
fn cluster_that_waits_for_all_nodes_is_rejected_and_the_default_is_not() {
    let challenge = challenge();
    let solution = challenge.solution("hardened");
    let options = Options {
        nodes: 5,
        latency: Latency::constant(ms(100)),
        rate: 30,
        clients_per_node: 2,
        topology: None,
        time_limit_s: 8,
        partition_interval_s: Some(10),
    };
    let make_waiting_node = |cx: &Context| {
        let start_mode = Some(StartMode::Infer);
        LinKv::new(
            cx,
            raft::Options {
                start_mode,
                ..raft_options()
            },
        )
    };
    let mut rejected_count = 0;
    for seed in (1..=10).map(Seed) {
        let simulation = || options.simulation(&solution, seed);
        simulation().run(options.load(&solution)).assert_valid();
        let run = simulation()
            .simulated(make_waiting_node)
            .run(options.load(&solution));
        rejected_count += usize::from(!is_acceptable(&solution, &options, &run));
    }
    assert!(rejected_count >= 3, "{rejected_count} runs were rejected");
}

#[test]
#[ignore = "slow"]
fn mutant_that_replies_before_it_writes_is_caught() {
    crashes::assert_catches_reply_before_write(&challenge(), |cx| {
        Strategy::Hardened.node(cx, raft_options())
    });
}

#[test]
fn hardened_solution_serves_on_a_slow_network() {
    slow_network::assert_serves(&challenge(), &slow_network::LATENCIES);
}

#[test]
fn numbers_keep_their_digits_on_every_node_and_disk() {
    digits::assert_kept(
        &challenge(),
        |key, value| format!(r#"{{"type":"write","key":{key},"value":{value}}}"#),
        |key| format!(r#"{{"type":"read","key":{key}}}"#),
    );
}
