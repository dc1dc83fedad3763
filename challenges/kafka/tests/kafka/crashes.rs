//! Crashes at the worst moment: right after a write was acknowledged, and while few nodes can reach each other.

use std::time::Duration;

use eddy_harness::check::log::ErrorType;
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use eddy_harness::workload;
use glomers::{Context, TestNode};
use kafka::{Settings, Strategy};
use serde_json::{Value, json};
use test_support::conditions::crash;
use test_support::durability::without_disk;

use crate::{Outcomes, analysis, cluster};

/// On two, three and five nodes, n0 is the first leader of this key.
const KEY: &str = "d";

type Commands = Vec<(Duration, Command)>;

fn request(node: usize, body: Value) -> Command {
    let node = format!("n{node}");
    Command::Request { node, body }
}

fn send(node: usize, msg: u64) -> Command {
    request(node, json!({"type": "send", "key": KEY, "msg": msg}))
}

fn commit(node: usize, offset: u64) -> Command {
    request(
        node,
        json!({"type": "commit_offsets", "offsets": {KEY: offset}}),
    )
}

fn list(node: usize) -> Command {
    request(
        node,
        json!({"type": "list_committed_offsets", "keys": [KEY]}),
    )
}

fn cut(groups: &[&[usize]]) -> Command {
    let names = |group: &&[usize]| group.iter().map(|node| format!("n{node}")).collect();
    Command::Cut {
        groups: groups.iter().map(names).collect(),
        one_way: false,
    }
}

/// Runs a cluster whose only requests are the commands and the final polls.
fn run(cluster: Simulation, commands: Commands) -> Run {
    let commands = commands
        .into_iter()
        .map(|(at, command)| ScheduledCommand { at, command });
    let schedule = Schedule::new(commands)
        .on_maelstrom_network()
        .expect("no command acts on a message in flight");
    cluster
        .latency(Latency::constant(ms(5)))
        .record_all_messages()
        .commands(schedule)
        .run(Load::of(workload::Kafka).rate(0.0).time_limit(secs(12)))
}

/// Returns the time and the body of each message of this type.
fn messages(run: &Run, kind: &str) -> Vec<(Duration, Value)> {
    let journal = run.journal();
    let mut messages = Vec::new();
    for event in journal.events() {
        let body: Value = serde_json::from_str(&event.message.body).expect("JSON");
        if event.kind == EventKind::Send && body["type"] == kind {
            messages.push((event.time - journal.origin(), body));
        }
    }
    messages
}

/// n0 and n1 can reach only each other, and the other nodes nobody, so that none takes over. Both then crash.
fn two_of_five_go_on_alone_and_crash() -> Commands {
    let mut commands = vec![
        (secs(1), send(0, 1)),
        (secs(2), cut(&[&[0, 1], &[2], &[3], &[4]])),
        (secs(7), send(0, 2)),
        (ms(8100), Command::Heal),
    ];
    commands.extend(crash(0, secs(8), ms(8050)));
    commands.extend(crash(1, secs(8), ms(8050)));
    commands.push((secs(11), send(0, 3)));
    commands
}

#[test]
fn two_of_five_nodes_refuse_a_send_that_their_crash_would_lose() {
    let run = run(cluster(1.into(), 5), two_of_five_go_on_alone_and_crash());
    run.assert_valid();
    let sends = Outcomes::of("send", &run);
    assert!(sends.ok == 2 && sends.refused == 1, "{sends:?}");
}

#[test]
fn with_a_minimum_of_two_replicas_two_nodes_acknowledge_a_send_and_lose_it() {
    let settings = Settings {
        min_in_sync: Some(2),
        ..Settings::default()
    };
    let make_node = move |cx: &Context| Strategy::Hardened.node(without_disk(cx), settings);
    let cluster = Simulation::new(1).nodes(5, make_node);
    let run = run(cluster, two_of_five_go_on_alone_and_crash());
    let acks = messages(&run, "send_ok");
    assert!(
        acks.iter().any(|(at, _)| (secs(7)..secs(8)).contains(at)),
        "{acks:?}"
    );
    assert!(analysis(&run).errors().contains_key(&ErrorType::Unseen));
}

/// Runs once to learn when the write is acknowledged, and again with a crash of each minority at that moment.
#[test]
fn writes_survive_the_crash_of_any_minority_at_their_acknowledgement() {
    let pairs_of_five = (0..5).flat_map(|a| (0..a).map(move |b| (5, vec![a, b])));
    let single_nodes =
        [(2, 0), (2, 1), (3, 0), (3, 1), (3, 2)].map(|(count, node)| (count, vec![node]));
    for (node_count, victims) in pairs_of_five.chain(single_nodes) {
        for (write, ack) in [
            (send(victims[0], 3), "send_ok"),
            (commit(victims[0], 1), "commit_offsets_ok"),
        ] {
            let mut commands = vec![
                (secs(1), send(0, 1)),
                (secs(2), send(0, 2)),
                (secs(3), write),
            ];
            let rehearsal = run(cluster(1.into(), node_count), commands.clone());
            let (acked_at, _) = messages(&rehearsal, ack)
                .into_iter()
                .find(|(at, _)| *at >= secs(3))
                .expect("the write is acknowledged");
            for &victim in &victims {
                commands.extend(crash(victim, acked_at + ms(1), acked_at + ms(50)));
            }
            commands.extend((0..node_count).map(|node| (secs(9), list(node))));
            commands.push((secs(10), send(victims[0], 4)));

            let run = run(cluster(1.into(), node_count), commands);
            run.assert_valid();
            let case = format!("{ack}, {victims:?} of {node_count}");
            assert_eq!(run.kills(), victims.len(), "{case}");
            let sends = Outcomes::of("send", &run);
            assert_eq!(sends.refused + sends.unknown, 0, "{case}");
            if ack == "commit_offsets_ok" {
                let lists = messages(&run, "list_committed_offsets_ok");
                let complete = lists
                    .iter()
                    .filter(|(at, body)| *at < secs(10) && body["offsets"][KEY] == 1);
                assert_eq!(complete.count(), node_count, "{case}: {lists:?}");
            }
        }
    }
}

/// The first commit reaches the leader's journal, and the second is held back.
#[test]
fn offset_that_only_one_node_has_is_neither_acknowledged_nor_listed() {
    let commands = vec![
        (secs(1), send(0, 1)),
        (secs(2), cut(&[&[0], &[1]])),
        (ms(2010), commit(0, 0)),
        (secs(4), commit(0, 0)),
        (secs(7), list(0)),
        (secs(8), Command::Heal),
    ];
    let run = run(cluster(1.into(), 2), commands);
    let errors = messages(&run, "error");
    let codes: Vec<_> = errors
        .iter()
        .filter(|(at, _)| *at > secs(2))
        .map(|(_, body)| &body["code"])
        .collect();
    assert_eq!(
        codes,
        [0, 0],
        "a definite error would make Maelstrom's client skip messages"
    );
    let (_, listing) = &messages(&run, "list_committed_offsets_ok")[0];
    assert_eq!(listing["offsets"], json!({}));
}

/// n0 and n1 each have to keep the other in sync at a takeover. They must not go on deposing each other.
#[test]
fn replicas_that_cannot_reach_each_other_settle_on_one_leader() {
    let mut commands = vec![(secs(1), cut(&[&[0], &[1]]))];
    commands.extend((5..10).map(|second| (secs(second), send(4, second))));
    let run = run(cluster(1.into(), 5), commands);
    assert_eq!(Outcomes::of("send", &run).ok, 5);
    for (at, proposal) in messages(&run, "cas") {
        let epoch = proposal["to"]["epoch"].as_u64();
        assert!(epoch <= Some(2), "{at:?}: {proposal}");
    }
}

/// The leader claims to have committed a request that n1 has never made.
#[test]
fn node_that_finds_a_broken_invariant_stops() {
    let make_node = |cx: &Context| Strategy::Hardened.node(without_disk(cx), Settings::default());
    let mut n1 = TestNode::in_cluster("n1", &["n0", "n1"], make_node).expect("the node starts");
    n1.send("n0", json!({"type": "batch", "incarnation": 1}));
    let registration = n1.next_body().expect("the node registers");
    n1.send(
        "lin-kv",
        json!({"type": "cas_ok", "in_reply_to": registration["msg_id"]}),
    );
    assert!(n1.next_line().is_some(), "the node has started");
    while n1.next_line().is_some() {}

    let entry = json!([KEY, {"msg": 1}, [1, 1], 7]);
    let append =
        json!({"version": 0, "epoch": 0, "base": 0, "from": 0, "entries": [entry], "committed": 1});
    n1.send(
        "n0",
        json!({"type": "batch", "incarnation": 1, "appended": [[0, append]]}),
    );
    n1.run_for(secs(10));
    assert_eq!(n1.next_line(), None);
}
