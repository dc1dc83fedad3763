//! Tests the rule for how a run ends on generated programs. Correct nodes pass whatever the load and their harmless
//! oddities, and a flaw is never hidden by a second flaw or oddity.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, WarningKind, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload::{GCounter, GSet};
use glomers::prelude::*;

/// The uptime at which the flaws that are named `Later` begin. The load of `run_set` is over by then.
const LATER: Duration = secs(5);

/// A way in which a node departs from the plain solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Quirk {
    /// The node sends each reply again after 20 ms.
    RepeatsReplies,
    /// The node sends each reply again after 40 s, which is longer than any client waits.
    RepeatsRepliesMuchLater,
    /// The node takes 1.5 s for each reply, which is longer than the recovery check waits at first.
    RepliesSlowly,
    /// The node answers each fourth read only after 40 s.
    DelaysSomeReads,
    /// Each fourth reply to a read lacks its value.
    GarblesSomeReads,
    /// The node gossips every 20 ms.
    Chatters,
    /// The node reports a log whose entries include its own name.
    ReportsLocalField,
    DropsValue,
    InventsValue,
    /// The node gossips only when a client adds a value.
    NeverResends,
    CrashesLater,
    IgnoresWritesLater,
    RefusesWritesLater,
    DropsValuesLater,
    /// The node reports a log whose commands are its own name.
    ReportsOtherCommands,
}

const ODDITIES: [Quirk; 5] = [
    Quirk::RepeatsReplies,
    Quirk::RepeatsRepliesMuchLater,
    Quirk::RepliesSlowly,
    Quirk::Chatters,
    Quirk::ReportsLocalField,
];

/// These oddities are harmless only if enough other final reads succeed.
const SPOILED_READS: [Quirk; 2] = [Quirk::DelaysSomeReads, Quirk::GarblesSomeReads];

const FLAWS: [Quirk; 8] = [
    Quirk::DropsValue,
    Quirk::InventsValue,
    Quirk::NeverResends,
    Quirk::CrashesLater,
    Quirk::IgnoresWritesLater,
    Quirk::RefusesWritesLater,
    Quirk::DropsValuesLater,
    Quirk::ReportsOtherCommands,
];

/// What the nodes of both workloads have in common.
struct Quirks {
    all: Vec<Quirk>,
    started_at: Instant,
    read_count: Cell<u64>,
    /// The `msg_id` of each client's latest request. The runtime hides it, but clients count from 1.
    msg_ids: RefCell<BTreeMap<String, u64>>,
}

impl Quirks {
    fn new(all: &[Quirk], cx: &Context) -> Quirks {
        let quirks = Quirks {
            all: all.to_vec(),
            started_at: Instant::now(),
            read_count: Cell::new(0),
            msg_ids: RefCell::default(),
        };
        for (quirk, field) in [
            (Quirk::ReportsLocalField, "received_by"),
            (Quirk::ReportsOtherCommands, "op"),
        ] {
            if quirks.has(quirk) {
                // Each report has its own index, so that neither hides the other.
                let before = u64::from(quirk == Quirk::ReportsOtherCommands);
                let log = [json!({ "term": 1, field: cx.id() })];
                let state =
                    json!({ "term": 1, "before": before, "committed": before + 1, "log": log });
                cx.log(&format!("state {state}"));
            }
        }
        quirks
    }

    fn has(&self, quirk: Quirk) -> bool {
        self.all.contains(&quirk)
    }

    fn has_by_now(&self, quirk: Quirk) -> bool {
        self.has(quirk) && self.started_at.elapsed() > LATER
    }

    /// Delays, garbles or repeats the reply to a client's request.
    async fn reply(&self, request: &Value, mut reply: Value, cx: &Context) -> Value {
        let msg_id = *self
            .msg_ids
            .borrow_mut()
            .entry(cx.sender().to_owned())
            .and_modify(|id| *id += 1)
            .or_insert(1);
        if request["type"] == "read" {
            self.read_count.update(|count| count + 1);
            if self.has(Quirk::DelaysSomeReads) && self.read_count.get() % 4 == 2 {
                cx.sleep(secs(40)).await;
            }
            if self.has(Quirk::GarblesSomeReads) && self.read_count.get() % 4 == 3 {
                reply = json!({ "type": "read_ok" });
            }
        }
        if self.has(Quirk::RepliesSlowly) {
            cx.sleep(ms(1500)).await;
        }
        for (quirk, delay) in [
            (Quirk::RepeatsReplies, ms(20)),
            (Quirk::RepeatsRepliesMuchLater, secs(40)),
        ] {
            if self.has(quirk) {
                let mut copy = reply.clone();
                let client = cx.sender().to_owned();
                copy["in_reply_to"] = msg_id.into();
                cx.spawn_with(async move |cx| {
                    cx.sleep(delay).await;
                    cx.send(&client, &copy);
                });
            }
        }
        reply
    }
}

/// A set whose nodes send all their elements to each other.
struct SetNode {
    quirks: Quirks,
    elements: Rc<RefCell<BTreeSet<i64>>>,
}

fn gossip(elements: &BTreeSet<i64>, cx: &Context) {
    for peer in cx.peers() {
        cx.send(peer, &json!({ "type": "merge", "elements": elements }));
    }
}

impl SetNode {
    fn start(quirks: &[Quirk], cx: &Context) -> SetNode {
        let node = SetNode {
            quirks: Quirks::new(quirks, cx),
            elements: Rc::default(),
        };
        if !node.quirks.has(Quirk::NeverResends) {
            let chatters = node.quirks.has(Quirk::Chatters);
            let elements = node.elements.clone();
            let interval = ms(if chatters { 20 } else { 900 });
            cx.spawn_with(async move |cx| {
                loop {
                    cx.sleep(interval).await;
                    gossip(&elements.borrow(), &cx);
                }
            });
        }
        node
    }

    async fn add(&self, element: i64, cx: &Context) -> Value {
        let quirks = &self.quirks;
        if quirks.has_by_now(Quirk::CrashesLater) {
            cx.fail(Error::crash("too old"));
        }
        if quirks.has_by_now(Quirk::IgnoresWritesLater) {
            std::future::pending::<()>().await;
        }
        if quirks.has_by_now(Quirk::RefusesWritesLater) {
            return json!({ "type": "error", "code": ErrorCode::TemporarilyUnavailable });
        }
        let is_dropped = quirks.has(Quirk::DropsValue) && element == 0
            || quirks.has_by_now(Quirk::DropsValuesLater);
        let mut elements = self.elements.borrow_mut();
        if !is_dropped {
            elements.insert(element);
        }
        if quirks.has(Quirk::InventsValue) {
            elements.insert(-1);
        }
        if quirks.has(Quirk::NeverResends) {
            gossip(&elements, cx);
        }
        json!({ "type": "add_ok" })
    }
}

impl Node for SetNode {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        if let Some(elements) = request["elements"].as_array() {
            self.elements
                .borrow_mut()
                .extend(elements.iter().filter_map(Value::as_i64));
            return Ok(Value::Null);
        }
        let reply = match request["element"].as_i64() {
            Some(element) => self.add(element, cx).await,
            None => json!({ "type": "read_ok", "value": *self.elements.borrow() }),
        };
        Ok(self.quirks.reply(&request, reply, cx).await)
    }
}

/// A counter without timers or retries. Each node spreads its sum over several keys in lin-kv, and a read reads them all.
struct CounterNode {
    quirks: Quirks,
    sums: Vec<glomers::sync::Mutex<i64>>,
}

impl Node for CounterNode {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let timeout = secs(1000);
        let reply = if let Some(delta) = request["delta"].as_i64() {
            let shard = cx.rng().random_range(0..self.sums.len());
            let mut sum = self.sums[shard].lock().await;
            *sum += delta;
            let store = cx.lin_kv().within(timeout);
            store.write((cx.id(), shard), *sum).await?;
            json!({ "type": "add_ok" })
        } else {
            let keys = cx
                .nodes()
                .iter()
                .flat_map(|node| (0..self.sums.len()).map(move |shard| (node, shard)));
            let reads = Vec::from_iter(keys.map(|key| {
                cx.call_within::<Value>(timeout, "lin-kv", &json!({ "type": "read", "key": key }))
            }));
            let mut value = 0;
            for read in reads {
                // The only error is a key that does not exist yet.
                value += read
                    .await
                    .map_or(0, |reply| reply["value"].as_i64().unwrap());
            }
            json!({ "type": "read_ok", "value": value })
        };
        Ok(self.quirks.reply(&request, reply, cx).await)
    }
}

#[test]
fn correct_nodes_pass_across_pauses_rates_keys_sizes_and_oddities() {
    for_seeds(40, |seed| {
        let mut rng = seed.stream("test");
        let mut oddities = ODDITIES.to_vec();
        oddities.retain(|_| rng.random_bool(0.3));
        let node_count = rng.random_range(1..=4);
        let key_count = rng.random_range(1..=16);
        let rate = [5.0, 30.0, 100.0][rng.random_range(0..3)];
        let paused_at = rng.random_range(1..=3);
        let pause_length = rng.random_range(0..=9);
        let resumed_at = paused_at + pause_length;
        let schedule = format!(
            "{}\n{}",
            json!({ "at": paused_at, "do": "pause", "node": "n0" }),
            json!({ "at": resumed_at, "do": "resume", "node": "n0" })
        );
        let simulation = Simulation::new(seed)
            .commands(Schedule::parse(&schedule, &["n0".to_owned()]).unwrap())
            .latency(Latency::constant(ms(rng.random_range(0..=20))))
            .note(format!("{oddities:?}, {key_count} keys"))
            .watch_states()
            .check_convergence();
        let (simulation, load) = if rng.random() {
            let start = move |cx: &Context| SetNode::start(&oddities, cx);
            (simulation.nodes(node_count, start), Load::of(GSet))
        } else {
            let start = move |cx: &Context| CounterNode {
                quirks: Quirks::new(&oddities, cx),
                sums: (0..key_count).map(|_| 0.into()).collect(),
            };
            (simulation.nodes(node_count, start), Load::of(GCounter))
        };
        let run = simulation.run(load.rate(rate).time_limit(secs(resumed_at + 8)));
        assert_eq!(run.pauses(), 1);
        run.assert_passed();
    });
}

/// Runs a set with a short load, during which one node is cut off.
fn run_set(seed: Seed, quirks: &[Quirk]) -> Run {
    let node_count = seed.stream("test").random_range(2..=3);
    let all = quirks.to_vec();
    Simulation::new(seed)
        .nodes(node_count, move |cx: &Context| SetNode::start(&all, cx))
        .nemesis(Partition::one().always())
        .note(format!("{quirks:?}"))
        .watch_states()
        .check_convergence()
        .run(
            Load::of(GSet)
                .rate(30.0)
                .concurrency(12)
                .time_limit(ms(900)),
        )
}

#[test]
fn flawed_node_stays_rejected_with_a_second_flaw_or_oddity() {
    for_seeds(4, |seed| {
        for flaw in FLAWS {
            // The flaw is its own partner once, which tests it alone.
            for other in FLAWS.into_iter().chain(ODDITIES).chain(SPOILED_READS) {
                let run = run_set(seed, &[flaw, other]);
                for ending in [run.ending(), run.ending_in_swarm()] {
                    assert_eq!(
                        ending.conclusion(),
                        Conclusion::Failed,
                        "{flaw:?} and {other:?}: {ending:?}, {:#?}",
                        run.warnings()
                    );
                }
            }
        }
    });
}

#[test]
fn oddities_alone_do_not_fail_the_runs_in_which_flaws_are_rejected() {
    for oddity in ODDITIES.into_iter().chain(SPOILED_READS) {
        run_set(Seed(1), &[oddity]).assert_passed();
    }
}

#[test]
fn repeated_replies_are_sent() {
    let run = run_set(Seed(1), &[Quirk::RepeatsReplies]);
    let mut kinds = run.warnings().iter().map(|warning| warning.kind);
    assert!(kinds.any(|kind| kind == WarningKind::DuplicateReply));
}
