//! Scripts restarts, and checks what clients are told right afterward.

use std::time::Duration;

use eddy_harness::net::EventKind;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use eddy_harness::workload;
use glomers::{Context, Disks};
use kafka::{Settings, Strategy};
use serde_json::{Value, json};
use test_support::conditions::crash;

type Timeline = Vec<(Duration, Command)>;

fn request(at: Duration, node: usize, body: Value) -> (Duration, Command) {
    let node = format!("n{node}");
    (at, Command::Request { node, body })
}

fn send(at: Duration, node: usize, msg: u64) -> (Duration, Command) {
    request(at, node, json!({"type": "send", "key": "k", "msg": msg}))
}

fn list(at: Duration, node: usize) -> (Duration, Command) {
    request(
        at,
        node,
        json!({"type": "list_committed_offsets", "keys": ["k"]}),
    )
}

/// Returns requests to n0 that store two messages, and commit the offset 1 after 2.6 s.
fn send_and_commit() -> Timeline {
    vec![
        send(ms(2000), 0, 10),
        send(ms(2200), 0, 11),
        request(ms(2400), 0, json!({"type": "poll", "offsets": {"k": 0}})),
        request(
            ms(2600),
            0,
            json!({"type": "commit_offsets", "offsets": {"k": 1}}),
        ),
    ]
}

fn isolate(at: Duration, node: &str, others: [&str; 2]) -> (Duration, Command) {
    let groups = vec![vec![node.to_owned()], others.map(str::to_owned).into()];
    (
        at,
        Command::Cut {
            groups,
            one_way: false,
        },
    )
}

fn run(cluster: Simulation, timeline: Timeline) -> Run {
    let run = try_run(cluster, timeline);
    assert!(run.failure().is_none(), "{:?}", run.failure());
    run
}

fn try_run(cluster: Simulation, mut timeline: Timeline) -> Run {
    timeline.sort_by_key(|(at, _)| *at);
    let commands = timeline
        .into_iter()
        .map(|(at, command)| ScheduledCommand { at, command });
    cluster
        .record_all_messages()
        .commands(Schedule::new(commands))
        .run(Load::of(workload::Kafka).rate(0.0).time_limit(secs(12)))
}

/// Returns the values of `field` in the replies that clients were sent between two times, or the code of each error.
fn replies(run: &Run, from: Duration, until: Duration, field: &str) -> Vec<Value> {
    let journal = run.journal();
    journal
        .events()
        .iter()
        .filter(|event| {
            event.kind == EventKind::Send && journal.name(event.message.dest).starts_with('c')
        })
        .filter(|event| (from..until).contains(&event.time.saturating_sub(journal.origin())))
        .map(|event| serde_json::from_str::<Value>(&event.message.body).expect("JSON"))
        .filter_map(|body| body.get(field).or(body.get("code")).cloned())
        .collect()
}

#[test]
fn restart_of_all_nodes_keeps_messages_and_offsets() {
    for_seeds(3, |seed| {
        for (node_count, replicas) in [(1, None), (2, None), (3, None), (3, Some(1)), (5, None)] {
            let mut timeline = send_and_commit();
            // The crash comes before the commit has been announced to the other nodes.
            timeline.extend((0..node_count).flat_map(|node| crash(node, ms(2620), secs(3))));
            timeline.extend((0..node_count).map(|node| list(ms(3200), node)));
            timeline.push(send(secs(5), node_count - 1, 12));
            let settings = Settings {
                replicas,
                ..Settings::default()
            };
            let run = run(
                crate::cluster_with_disks(settings, seed, node_count),
                timeline,
            );
            let offsets = replies(&run, secs(3), secs(5), "offsets");
            assert_eq!(offsets, vec![json!({"k": 1}); node_count]);
            assert_eq!(replies(&run, secs(5), secs(6), "offset"), [2]);
        }
    });
}

#[test]
fn restarted_node_that_is_cut_off_refuses_to_list_offsets_until_it_has_caught_up() {
    for cluster in [
        crate::cluster(Seed(1), 3),
        crate::cluster_with_disks(Settings::default(), Seed(1), 3),
    ] {
        let mut timeline = send_and_commit();
        timeline.extend(crash(0, secs(4), ms(4200)));
        timeline.push(isolate(ms(4100), "n0", ["n1", "n2"]));
        timeline.extend([
            list(secs(5), 0),
            (ms(9500), Command::Heal),
            list(secs(11), 0),
        ]);
        let run = run(cluster, timeline);
        assert_eq!(
            replies(&run, secs(5), secs(12), "offsets"),
            [json!(11), json!({"k": 1})]
        );
    }
}

/// Returns a cluster with a new lin-kv, and with disks that may be old.
fn three_nodes_on(disks: &Disks, seed: Seed) -> Simulation {
    let make_node = |cx: &Context| Strategy::Hardened.node(cx, Settings::default());
    Simulation::new(seed).nodes(3, disks.clone().give_to(make_node))
}

/// In the first run, n0 is dropped and misses a message, so its records are outdated. In the second, it starts first, and
/// lin-kv is empty.
#[test]
fn disks_open_under_a_new_lin_kv_once_all_nodes_have_restored_their_records() {
    for_seeds(3, |seed| {
        let disks = Disks::new(ms(1));
        let cluster = || three_nodes_on(&disks, seed);
        let mut timeline = send_and_commit();
        let node = "n0".to_owned();
        timeline.extend([(secs(3), Command::Kill { node }), send(secs(6), 1, 12)]);
        timeline.extend([1, 2].map(|node| {
            (
                secs(7),
                Command::Kill {
                    node: format!("n{node}"),
                },
            )
        }));
        assert_eq!(
            replies(&run(cluster(), timeline), secs(6), secs(7), "offset"),
            [2]
        );

        let mut timeline = vec![send(secs(1), 0, 13), send(secs(10), 0, 14)];
        timeline.extend(
            [1, 2]
                .into_iter()
                .flat_map(|node| crash(node, ms(0), secs(3))),
        );
        timeline.extend([1, 2].map(|node| list(secs(4), node)));
        let run = run(cluster(), timeline);
        assert_eq!(replies(&run, secs(1), secs(3), "offset"), [11]);
        assert_eq!(replies(&run, secs(10), secs(11), "offset"), [3]);
    });
}

#[test]
fn node_that_never_ran_does_not_hold_up_a_start_under_a_new_lin_kv() {
    let disks = Disks::default();
    let first_disks = disks.clone();
    let make_node = move |cx: &Context| {
        // The program `memory` ignores batches, as a node does that is down.
        let strategy = if cx.id() == "n2" {
            Strategy::Memory
        } else {
            Strategy::Hardened
        };
        first_disks.attach(cx);
        strategy.node(cx, Settings::default())
    };
    let kill = (
        ms(0),
        Command::Kill {
            node: "n2".to_owned(),
        },
    );
    let first_run = try_run(
        Simulation::new(Seed(1)).nodes(3, make_node),
        vec![kill, send(secs(9), 0, 10)],
    );
    assert_eq!(replies(&first_run, secs(9), secs(10), "offset"), [0]);

    let second_run = run(three_nodes_on(&disks, Seed(2)), vec![send(secs(9), 2, 11)]);
    assert_eq!(replies(&second_run, secs(9), secs(10), "offset"), [1]);
}
