//! Tests that each step of the lesson behaves as the lesson describes, including the step's known bugs. Each step is
//! one strategy for implementing the logs.

use std::collections::BTreeSet;
use std::iter;
use std::time::Duration;

use eddy_harness::check::log::ErrorType;
use eddy_harness::history::Kind;
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, WarningKind, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::{AnyNode, Context, TestNode};
use kafka::{Settings, Strategy};
use serde_json::{Value, json};
use test_support::durability::without_disk;

use super::{Outcomes, analysis, load, requests};

/// Creates a cluster with 1 ms of latency. With zero latency, a reply would follow its request immediately, and no
/// other event could occur in between.
fn cluster(seed: Seed, nodes: usize, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(nodes, move |cx: &Context| {
            strategy.node(without_disk(cx), Settings::default())
        })
        .latency(Latency::constant(ms(1)))
}

/// Runs 1,000 operations per second for 2 s. This is a shortened version of Fly.io's challenges 5a to 5c.
fn run_without_faults(seed: Seed, nodes: usize, strategy: Strategy) -> Run {
    let load = load(nodes, 1000.0).time_limit(secs(2));
    cluster(seed, nodes, strategy).run(load)
}

fn error_types(run: &Run) -> BTreeSet<ErrorType> {
    analysis(run).errors().keys().copied().collect()
}

#[test]
fn memory_strategy_is_valid_on_one_node() {
    let run = run_without_faults(Seed(1), 1, Strategy::Memory);
    run.assert_valid();
    assert_eq!(run.messages_per_op(), 0.0);
}

#[test]
fn memory_and_read_write_strategies_reuse_offsets_on_two_nodes() {
    for_seeds(1, |seed| {
        for step in [Strategy::Memory, Strategy::ReadWrite] {
            let errors = error_types(&run_without_faults(seed, 2, step));
            assert!(
                errors.contains(&ErrorType::InconsistentOffsets),
                "{step:?}: {errors:?}"
            );
        }
    });
}

#[test]
fn later_strategies_are_valid_on_two_nodes_and_use_few_messages() {
    let steps = [
        (Strategy::CompareAndSet, 20.0),
        (Strategy::Leader, 2.5),
        (Strategy::Copies, 3.5),
        (Strategy::Hardened, 0.5),
    ];
    for (step, max_messages_per_op) in steps {
        let run = run_without_faults(Seed(1), 2, step);
        run.assert_valid();
        let messages_per_op = run.messages_per_op();
        assert!(
            messages_per_op < max_messages_per_op,
            "{step:?}: {messages_per_op}"
        );
    }
}

/// Returns the kinds of the warnings of a short run with the recovery check, which `eddy test` also performs.
fn warnings(
    make_node: impl Fn(&Context) -> glomers::Result<AnyNode> + Clone + 'static,
) -> Vec<WarningKind> {
    let run = Simulation::new(1)
        .nodes(2, make_node)
        .latency(Latency::constant(ms(1)))
        .check_convergence()
        .run(load(2, 100.0).time_limit(secs(2)));
    run.assert_valid();
    run.warnings().iter().map(|warning| warning.kind).collect()
}

#[test]
fn committed_offsets_in_lin_kv_are_listed_on_every_node() {
    for step in [Strategy::CompareAndSet, Strategy::Leader, Strategy::Copies] {
        let warnings = warnings(move |cx| step.node(cx, Settings::default()));
        assert!(warnings.is_empty(), "{step:?}: {warnings:?}");
    }
}

/// Maelstrom's checker crashes if every poll of a key returns an empty list. A poll must therefore omit such a key.
#[test]
fn poll_omits_keys_without_messages() {
    let poll = r#"{"at": 1, "do": "request", "node": "n0", "body": {"type": "poll", "offsets": {"a": 0}}}"#;
    let steps = [
        Strategy::Memory,
        Strategy::ReadWrite,
        Strategy::CompareAndSet,
        Strategy::Leader,
        Strategy::Simple,
        Strategy::Copies,
        Strategy::Failover,
        Strategy::Hardened,
    ];
    for step in steps {
        let run = cluster(Seed(1), 1, step)
            .commands(Schedule::parse(poll, &["n0".to_owned()]).unwrap())
            .record_all_messages()
            .run(load(1, 0.0).time_limit(secs(2)));
        let reply = run
            .journal()
            .events()
            .iter()
            .filter(|event| event.kind == EventKind::Send)
            .map(|event| serde_json::from_str::<Value>(&event.message.body).unwrap())
            .find(|body| body["type"] == "poll_ok");
        assert_eq!(reply.unwrap()["msgs"], json!({}), "{step:?}");
    }
}

#[test]
fn message_with_an_integer_beyond_64_bits_is_refused() {
    let steps = [
        Strategy::Simple,
        Strategy::Synchronous,
        Strategy::Isr,
        Strategy::Takeover,
        Strategy::Incarnations,
        Strategy::Failover,
    ];
    let cases = [
        ("1180591620717411303425", true),
        (r#"{"ids": [-9223372036854775809]}"#, true),
        ("[18446744073709551615, -9223372036854775808, 0.5]", false),
    ];
    for step in steps {
        for (msg, is_refused) in cases {
            let make_node = move |cx: &Context| step.node(cx, Settings::default());
            let mut node = TestNode::start(make_node);
            let body = format!(r#"{{"type": "send", "msg_id": 1, "key": "a", "msg": {msg}}}"#);
            node.deliver(format!(r#"{{"src": "c1", "dest": "n0", "body": {body}}}"#));
            let has_refused = iter::from_fn(|| node.next_body()).any(|body| body["code"] == 12);
            assert_eq!(has_refused, is_refused, "{step:?}: {msg}");
        }
    }
}

/// Runs three nodes. Kills the first node at 2 s, and restarts it after `downtime`.
fn run_with_kill(seed: Seed, strategy: Strategy, downtime: Duration) -> Run {
    let kill = Kill::of(Target::Node(0)).between(secs(2), secs(2) + downtime);
    let run = cluster(seed, 3, strategy)
        .nemesis(kill)
        .run(load(3, 100.0).time_limit(secs(8)));
    assert_eq!(run.kills(), 1);
    run
}

/// Returns how many sends were acknowledged between 3.5 s and 6 s. `run` must come from `run_with_kill` with a 4-second
/// downtime, so that the node is down from 2 s to 6 s.
fn sends_acked_during_outage(run: &Run) -> usize {
    let sends = requests(run)
        .map(|(_, completion)| completion)
        .filter(|completion| completion.f == "send" && completion.kind == Kind::Ok);
    let window = ms(3500)..ms(6000);
    sends
        .filter(|completion| window.contains(&completion.time))
        .count()
}

/// The `Leader` strategy keeps each log in the memory of one node. A kill erases that node's logs. The node restarts
/// after only 100 ms, so that clients go on to use the empty logs.
#[test]
fn leader_strategy_loses_logs_when_a_node_is_killed() {
    for_seeds(1, |seed| {
        let errors = error_types(&run_with_kill(seed, Strategy::Leader, ms(100)));
        // Acknowledged messages are gone, or their offsets were reused.
        let loss_errors = [ErrorType::Unseen, ErrorType::InconsistentOffsets];
        assert!(
            loss_errors.iter().any(|error| errors.contains(error)),
            "{errors:?}"
        );
    });
}

#[test]
fn compare_and_set_strategy_loses_nothing_when_a_node_is_killed() {
    for_seeds(1, |seed| {
        run_with_kill(seed, Strategy::CompareAndSet, ms(100)).assert_valid();
    });
}

/// There are enough clients to keep up the rate while some of them wait for a timeout.
#[test]
fn partition_fails_half_of_the_sends_to_leaders_but_none_to_lin_kv() {
    let cut = r#"{"at": 0, "do": "cut", "groups": [["n0"], ["n1"]]}"#;
    let nodes = ["n0", "n1"].map(str::to_owned);
    for_seeds(2, |seed| {
        let failed_fraction = |strategy| {
            let run = cluster(seed, 2, strategy)
                .commands(Schedule::parse(cut, &nodes).unwrap())
                .run(load(2, 100.0).concurrency(100).time_limit(secs(5)));
            run.assert_valid();
            let sends = Outcomes::of("send", &run);
            sends.unknown as f64 / (sends.ok + sends.unknown) as f64
        };
        assert_eq!(failed_fraction(Strategy::CompareAndSet), 0.0);
        for strategy in [Strategy::Leader, Strategy::Simple] {
            let fraction = failed_fraction(strategy);
            assert!((0.35..0.65).contains(&fraction), "{strategy:?}: {fraction}");
        }
    });
}

#[test]
fn polls_are_fresh_until_replicas_serve_them() {
    for_seeds(2, |seed| {
        let max_latency = |strategy| run_without_faults(seed, 2, strategy).connected_latency(1.0);
        assert_eq!(max_latency(Strategy::CompareAndSet), ms(0));
        assert_eq!(max_latency(Strategy::Leader), ms(0));
        // A replica lags by at most one round and three network delays.
        let lag = max_latency(Strategy::Simple);
        assert!(lag > ms(25) && lag <= ms(55), "{lag:?}");
    });
}

/// The `Copies` strategy replicates each message to all nodes before it acknowledges the send.
#[test]
fn copies_strategy_loses_nothing_but_acknowledges_no_sends_during_an_outage() {
    for_seeds(1, |seed| {
        run_with_kill(seed, Strategy::Copies, ms(100)).assert_valid();
        let run = run_with_kill(seed, Strategy::Copies, secs(4));
        run.assert_valid();
        assert_eq!(sends_acked_during_outage(&run), 0);
    });
}

#[test]
fn in_sync_strategy_keeps_acknowledging_sends_during_an_outage() {
    for_seeds(1, |seed| {
        let run = run_with_kill(seed, Strategy::Hardened, secs(4));
        run.assert_valid();
        assert!(sends_acked_during_outage(&run) > 80);
    });
}
