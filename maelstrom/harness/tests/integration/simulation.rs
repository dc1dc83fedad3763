//! Tests the simulator itself. Runs must be reproducible, and a run must fail if a node prevents time from advancing.

use std::cell::{Cell, RefCell};

use eddy_harness::check::Verdict;
use eddy_harness::cluster::trace::{MessageTable, NodeState, StateLog};
use eddy_harness::nemesis::{ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, Pause};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, for_each_seed, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology {},
    Broadcast { message: u64 },
    Read {},
    Gossip { message: u64 },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: Vec<u64> },
}

/// A broadcast node that forwards each client's value to all other nodes after a random delay. It never retries.
#[derive(Default)]
struct Flood {
    values: RefCell<Vec<u64>>,
}

impl Flood {
    fn store_value(&self, message: u64, cx: &Context) {
        self.values.borrow_mut().push(message);
        cx.show(|| serde_json::json!({ "last": message }));
    }
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Gossip {
    Gossip { message: u64 },
}

impl Node for Flood {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(Some(match request {
            Request::Topology {} => Reply::TopologyOk,
            Request::Broadcast { message } => {
                self.store_value(message, cx);
                let delay = ms(cx.rng().random_range(0..10));
                tokio::time::sleep(delay).await;
                for peer in cx.peers() {
                    cx.send(peer, &Gossip::Gossip { message });
                }
                Reply::BroadcastOk
            }
            Request::Read {} => Reply::ReadOk {
                messages: self.values.borrow().clone(),
            },
            Request::Gossip { message } => {
                self.store_value(message, cx);
                return Ok(None);
            }
        }))
    }
}

fn run_with_all_faults(seed: u64) -> Run {
    add_faults_and_run(Simulation::new(seed))
}

fn add_faults_and_run(simulation: Simulation) -> Run {
    simulation
        .nodes(5, |_: &Context| Flood::default())
        .latency(Latency::exponential(ms(50)))
        .nemesis(Partition::any().every(secs(2)))
        .nemesis(Kill::one().every(secs(3)))
        .nemesis(Pause::one().every(secs(3)))
        .nemesis(Loss::of(0.05).every(secs(2)))
        .nemesis(Duplication::of(0.05).every(secs(2)))
        .nemesis(Delays::of(0.1, ms(200)).every(secs(2)))
        .nemesis(ClockSkew::up_to_ms(500).every(secs(2)))
        .record_all_messages()
        .run(
            Load::of(workload::Broadcast)
                .rate(50.0)
                .time_limit(secs(10)),
        )
}

/// The run includes faults, so this also checks that the faults are reproducible.
#[test]
fn same_seed_gives_same_messages() {
    let first_run = run_with_all_faults(7);
    first_run.assert_same(&run_with_all_faults(7));
    let events = first_run.journal().events();
    assert!(events.len() > 1000, "only {} events", events.len());
    let fault_counts = first_run.net();
    // `dropped` counts the messages that a partition blocked, and `lost` counts those that were lost at random.
    assert!(
        fault_counts.dropped > 0 && fault_counts.lost > 0,
        "{fault_counts:?}"
    );
    assert!(
        fault_counts.duplicated > 0 && fault_counts.delayed > 0,
        "{fault_counts:?}"
    );
    assert!(first_run.kills() > 0 && first_run.pauses() > 0);
}

/// Nodes report their states with `cx.show`. A node normally reports a new state at the very instant that it receives
/// the message that changed the state.
#[test]
fn node_states_are_recorded_without_changing_the_run() {
    let watched_run = add_faults_and_run(Simulation::new(7).watch_states());
    watched_run.assert_same(&run_with_all_faults(7));
    let directory = tempfile::tempdir().unwrap();
    let results_path = watched_run.write_report(directory.path()).unwrap();
    let states_file = std::fs::read(results_path.with_file_name("states.jsonl")).unwrap();
    let states = Vec::from_iter(StateLog::read(&states_file[..]).unwrap().states());
    assert!(states.len() > 100, "only {} states", states.len());
    assert_eq!(states, watched_run.states());
    let messages = std::fs::read(results_path.with_file_name("messages.jsonl")).unwrap();
    let messages = MessageTable::read(&messages[..]).unwrap();
    // For example, the state `{"last":7}` matches if the node received `"message":7` at the same instant.
    let matches_message_time = |NodeState { at_us, node, state }: &&NodeState| {
        let expected_body = state.replace("last", "message");
        messages.rows.iter().any(|row| {
            row.received_us == Some(*at_us)
                && messages.endpoints[row.dest] == *node
                && messages
                    .body(row)
                    .contains(expected_body.trim_matches(['{', '}']))
        })
    };
    // Some states do not match, because a paused node reports its state only after it resumes. Require 80% to match.
    let matching_count = states.iter().filter(matches_message_time).count();
    assert!(
        matching_count * 10 > states.len() * 8,
        "{matching_count} of {}",
        states.len()
    );
}

#[test]
#[should_panic(expected = "differs: Some(")]
fn different_seed_gives_a_different_run() {
    run_with_all_faults(7).assert_same(&run_with_all_faults(8));
}

/// A node that yields in an endless loop, so that virtual time never advances.
struct Spinner;

impl Node for Spinner {
    type Request = Value;
    type Reply = Option<Value>;

    async fn handle(&self, _: Value, _: &Context) -> Result<Option<Value>> {
        loop {
            tokio::task::yield_now().await;
        }
    }
}

#[test]
fn spinning_node_fails_its_run() {
    let run = Simulation::new(1)
        .nodes(1, |_: &Context| Spinner)
        .run(Load::of(workload::Echo).time_limit(secs(1)));
    let failure = format!("{:#}", run.failure().expect("the run aborts"));
    assert!(failure.contains("node n0 spins"), "{failure}");
    assert_eq!(run.verdict(), Verdict::Invalid);
}

#[test]
#[should_panic(expected = "seed 1: echo, 1 node, ")]
fn assertion_message_starts_with_the_seed() {
    Simulation::new(1)
        .nodes(1, |_: &Context| Spinner)
        .run(Load::of(workload::Echo).time_limit(secs(1)))
        .assert_valid();
}

/// A node that forwards every message to its peer. Two such nodes pass a message back and forth forever, and at zero
/// latency virtual time never advances.
struct PingPong;

impl Node for PingPong {
    type Request = Value;
    type Reply = Option<Value>;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Option<Value>> {
        cx.send(&cx.peers()[0], &request);
        Ok(None)
    }
}

#[test]
fn zero_latency_message_loop_fails_the_run() {
    let run = Simulation::new(1)
        .nodes(2, |_: &Context| PingPong)
        .run(Load::of(workload::Echo).time_limit(secs(1)));
    let failure = format!("{:#}", run.failure().expect("the run aborts"));
    assert!(failure.contains("without letting time pass"), "{failure}");
}

/// A node that replies with the number of times its timer has ticked.
struct TickCounter {
    ticks: Cell<u64>,
}

impl Node for TickCounter {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, _: Value, _: &Context) -> Result<Value> {
        let ticks = self.ticks.get();
        Ok(serde_json::json!({ "type": "generate_ok", "id": ticks }))
    }

    async fn background(&self, _: &Context) {
        loop {
            tokio::time::sleep(ms(10)).await;
            self.ticks.update(|count| count + 1);
        }
    }
}

/// Returns the largest number of ticks that a client saw.
fn max_ticks(run: &Run) -> i64 {
    let ok_operations = run
        .history()
        .clients()
        .filter(|op| op.kind == eddy_harness::history::Kind::Ok);
    ok_operations
        .filter_map(|op| op.value.as_int())
        .max()
        .expect("some operation succeeded")
}

#[test]
fn pause_stops_timers_and_kill_resets_state() {
    let simulate = |schedule| {
        let simulation = Simulation::new(3).nodes(1, |_: &Context| TickCounter {
            ticks: Cell::new(0),
        });
        let simulation = match schedule {
            Some(schedule) => simulation.nemesis(schedule),
            None => simulation,
        };
        simulation.run(
            Load::of(workload::UniqueIds)
                .rate(100.0)
                .time_limit(secs(10)),
        )
    };
    // The timer ticks every 10 ms, so it ticks about 1,000 times in 10 s.
    let baseline_ticks = max_ticks(&simulate(None));
    assert!((990..=1001).contains(&baseline_ticks), "{baseline_ticks}");
    // The node is paused for 2 s, so its timer runs for only 8 s.
    let ticks_with_pause = max_ticks(&simulate(Some(Pause::one().between(secs(1), secs(3)))));
    assert!(
        (790..=802).contains(&ticks_with_pause),
        "{ticks_with_pause}"
    );
    // The node restarts at 2 s, and counts from zero for the remaining 8 s.
    let ticks_with_kill = max_ticks(&simulate(Some(Kill::one().between(secs(1), secs(2)))));
    assert!((790..=802).contains(&ticks_with_kill), "{ticks_with_kill}");
}

/// A fault script (an async function that controls the network) starts a partition with `cut`. That method returns a
/// guard, and dropping the guard heals the partition.
#[test]
fn scripted_partition_heals_when_its_guard_is_dropped() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(2, |_: &Context| Flood::default())
            .script(|network| async move {
                tokio::time::sleep(secs(2)).await;
                let guard = network.cut(&[0], &[1]);
                tokio::time::sleep(secs(2)).await;
                drop(guard);
            })
            .run(Load::of(workload::Broadcast).rate(50.0).time_limit(secs(6)));
        let dropped_count = run.net().dropped;
        // About half of the 300 requests are broadcasts. The partition lasts for 2 s of the 6 s, so it drops about 50
        // messages.
        assert!(
            (20..90).contains(&dropped_count),
            "{dropped_count} messages were dropped"
        );
        assert_eq!(run.verdict(), Verdict::Invalid, "dropped values are lost");
    });
}

#[test]
fn ending_one_of_two_overlapping_faults_leaves_the_other_active() {
    let run = Simulation::new(1)
        .nodes(2, |_: &Context| Flood::default())
        .nemesis(Loss::of(1.0).between(secs(1), secs(9)))
        .nemesis(Loss::of(1.0).between(secs(2), secs(3)))
        .record_all_messages()
        .run(Load::of(workload::Broadcast).rate(50.0).time_limit(secs(8)));
    let lost_count = run.net().lost;
    // Half of the 50 requests per second are broadcasts, and each broadcast sends one message between the nodes. All of
    // these messages are lost during the last 7 s of the run, so expect about 175 losses.
    assert!(
        (120..220).contains(&lost_count),
        "{lost_count} messages were lost"
    );
}
