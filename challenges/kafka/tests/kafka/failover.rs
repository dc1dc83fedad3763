//! Tests whole clusters of `Strategy::Failover`, the last step of `FAILOVER.md`.

use std::ops::Range;

use eddy_harness::history::Kind;
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{FaultKind, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::AnyNode;
use glomers::prelude::*;
use kafka::{Settings, Strategy};

use super::{assert_all_ok, load, node_of, requests};

fn node(cx: &Context) -> glomers::Result<AnyNode> {
    Strategy::Failover.node(cx, Settings::default())
}

fn three_nodes(seed: Seed) -> Simulation {
    Simulation::new(seed)
        .nodes(3, node)
        .latency(Latency::constant(ms(10)))
}

fn schedule(commands: &str) -> Schedule {
    let node_names = ["n0", "n1", "n2", "n3", "n4"].map(str::to_owned);
    Schedule::parse(commands, &node_names).unwrap()
}

/// Returns the bodies of the messages that were sent within `window`.
fn bodies_sent(run: &Run, window: Range<Duration>) -> impl Iterator<Item = Value> {
    run.journal()
        .events()
        .iter()
        .filter(move |event| event.kind == EventKind::Send && window.contains(&event.time))
        .map(|event| serde_json::from_str(&event.message.body).unwrap())
}

#[test]
fn challenge_5b_runs_at_its_full_rate_within_the_message_target() {
    for_seeds(1, |seed| {
        let run = Simulation::new(seed)
            .nodes(2, node)
            .run(load(2, 1000.0).time_limit(secs(3)));
        run.assert_valid();
        assert_all_ok(&run, 2, &[0, 1], secs(1), secs(3));
        let count = requests(&run)
            .filter(|(invocation, _)| (secs(1)..secs(3)).contains(&invocation.time))
            .count();
        assert!(count > 1850, "{count} operations in 2 s");
        assert!(run.messages_per_op() <= 3.0, "{}", run.messages_per_op());
    });
}

/// Returns the time from `start` until a node first acknowledges a send that began later.
fn time_until_send_succeeds(run: &Run, node: usize, start: Duration) -> Duration {
    requests(run)
        .filter(|(invocation, _)| invocation.time > start && node_of(invocation, 3) == node)
        .filter(|(_, completion)| completion.f == "send" && completion.kind == Kind::Ok)
        .map(|(_, completion)| completion.time - start)
        .min()
        .expect("a send should succeed")
}

/// With `EDDY_SEEDS=10` and `--nocapture`, this prints the times that the lesson quotes.
#[test]
fn sends_succeed_at_both_survivors_within_three_seconds_of_any_death() {
    for_seeds(2, |seed| {
        for dead in 0..3 {
            let run = three_nodes(seed)
                .nemesis(Kill::of(Target::Node(dead)).between(secs(2), secs(7)))
                .run(load(3, 100.0).time_limit(secs(8)));
            run.assert_valid();
            let survivors = [(dead + 1) % 3, (dead + 2) % 3];
            let times = survivors.map(|node| time_until_send_succeeds(&run, node, secs(2)));
            let time = times[0].max(times[1]);
            eprintln!("n{dead} dies: {} ms", time.as_millis());
            assert!(time < secs(3), "n{dead}: {time:?}");
            assert_all_ok(&run, 3, &survivors, secs(5), secs(8));
        }
    });
}

#[test]
fn follower_that_is_cut_off_does_not_depose_the_leader() {
    let commands = r#"{"at": 2, "do": "cut", "groups": [["n0", "n1"], ["n2"]]}"#;
    for_seeds(1, |seed| {
        let run = three_nodes(seed)
            .commands(schedule(commands))
            .run(load(3, 100.0).time_limit(secs(6)));
        run.assert_valid();
        assert_all_ok(&run, 3, &[0, 1], secs(1), secs(6));
    });
}

#[test]
fn follower_that_cannot_receive_is_not_sent_its_backlog() {
    let commands = r#"{"at": 2, "do": "cut", "groups": [["n0", "n1"], ["n2"]], "one_way": true}"#;
    for_seeds(1, |seed| {
        let run = three_nodes(seed)
            .commands(schedule(commands))
            .record_all_messages()
            .run(load(3, 100.0).time_limit(secs(8)));
        run.assert_valid();
        assert_all_ok(&run, 3, &[0, 1], secs(1), secs(8));
        let longest_batch = bodies_sent(&run, secs(4)..secs(8))
            .filter_map(|body| body["entries"].as_array().map(Vec::len))
            .max()
            .unwrap();
        // Each of the six clients has at most one entry waiting.
        assert!(longest_batch <= 6, "{longest_batch} entries");
    });
}

#[test]
fn cluster_without_a_quorum_keeps_its_leader_which_refuses_sends() {
    let commands = r#"
        {"at": 6, "do": "cut", "groups": [["n0"], ["n1"], ["n2"]]}
        {"at": 7, "do": "request", "node": "n0", "body": {"type": "send", "key": "a", "msg": 1}}
        {"at": 8, "do": "request", "node": "n0", "body": {"type": "commit_offsets", "offsets": {"a": 0}}}
        {"at": 12, "do": "heal"}
        {"at": 15, "do": "request", "node": "n0", "body": {"type": "send", "key": "a", "msg": 2}}
    "#;
    for_seeds(1, |seed| {
        let run = three_nodes(seed)
            .commands(schedule(commands))
            .record_all_messages()
            .run(load(3, 0.0).time_limit(secs(16)));
        run.assert_valid();
        let bodies: Vec<Value> = bodies_sent(&run, secs(6)..secs(12)).collect();
        assert_eq!(bodies.iter().find(|body| body["type"] == "cas"), None);
        // The commit's error must be indefinite, or Maelstrom's client would skip messages.
        let codes: Vec<&Value> = bodies
            .iter()
            .filter(|body| body["type"] == "error")
            .map(|error| &error["code"])
            .collect();
        assert_eq!(codes, [11, 0]);
    });
}

/// n0 has recently heard from two incarnations of n1, which would make three members of five.
#[test]
fn follower_that_restarts_counts_once_toward_the_quorum() {
    let commands = r#"
        {"at": 6, "do": "cut", "groups": [["n0", "n1"], ["n2", "n3", "n4"]]}
        {"at": 6.1, "do": "request", "node": "n0", "body": {"type": "send", "key": "a", "msg": 1}}
        {"at": 6.2, "do": "kill", "node": "n1"}
        {"at": 6.25, "do": "restart", "node": "n1"}
        {"at": 6.3, "do": "request", "node": "n1", "body": {"type": "poll", "offsets": {"a": 0}}}
        {"at": 9, "do": "kill", "node": "n0"}
        {"at": 9, "do": "kill", "node": "n1"}
        {"at": 9, "do": "heal"}
        {"at": 13, "do": "request", "node": "n2", "body": {"type": "send", "key": "a", "msg": 2}}
    "#;
    for_seeds(1, |seed| {
        Simulation::new(seed)
            .nodes(5, node)
            .latency(Latency::constant(ms(1)))
            .commands(schedule(commands))
            .run(load(5, 0.0).time_limit(secs(15)))
            .assert_valid();
    });
}

#[test]
fn committed_offset_survives_the_crash_of_the_leader_that_acknowledged_it() {
    let commands = r#"
        {"at": 6, "do": "request", "node": "n0", "body": {"type": "send", "key": "a", "msg": 1}}
        {"at": 7, "do": "request", "node": "n0", "body": {"type": "commit_offsets", "offsets": {"a": 0}}}
        {"at": 7.05, "do": "kill", "node": "n0"}
        {"at": 7.1, "do": "restart", "node": "n0"}
        {"at": 14, "do": "request", "node": "n0", "body": {"type": "list_committed_offsets", "keys": ["a"]}}
    "#;
    for_seeds(1, |seed| {
        let run = three_nodes(seed)
            .commands(schedule(commands))
            .record_all_messages()
            .run(load(3, 0.0).time_limit(secs(15)));
        assert!(
            bodies_sent(&run, secs(7)..ms(7050)).any(|body| body["type"] == "commit_offsets_ok")
        );
        let listing = bodies_sent(&run, secs(14)..secs(15))
            .find(|body| body["type"] == "list_committed_offsets_ok");
        assert_eq!(listing.unwrap()["offsets"], json!({"a": 0}));
    });
}

/// The faults are those that the program's header says it tolerates.
#[test]
fn random_faults_and_the_crash_of_a_minority_lose_nothing() {
    let swarm = crate::swarm::swarm()
        .rate(20.0..=60.0)
        .latency_up_to(ms(50))
        .without(&[FaultKind::Duplication, FaultKind::Kill]);
    swarm.for_each(6, |config| {
        let kill_at = ms(config.rng().random_range(0..12_000));
        let kill = Kill::of(Target::Minority).between(kill_at, kill_at + ms(300));
        let run = config
            .simulation()
            .nodes(config.nodes, node)
            .nemesis(kill)
            .run(config.load());
        run.assert_valid();
        assert!(run.kills() > 0);
    });
}
