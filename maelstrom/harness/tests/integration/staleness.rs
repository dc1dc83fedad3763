//! Tests the connected latency of counters, logs and registers on nodes whose delay is known.

use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::check::staleness::{Staleness, measure_on};
use eddy_harness::nemesis::{Fault, Partition, Pause, Schedule};
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{AnyWorkload, GCounter, Kafka, Settings, TxnRwRegister};
use glomers::prelude::*;
use proptest::prelude::*;
use std::sync::Arc;
use test_support::seeds::property_cases;
use tokio::time::Instant;

/// How the nodes of a test behave.
#[derive(Clone, Copy, Debug)]
struct Behavior {
    /// A write becomes visible at the other nodes this long after it took effect.
    delay: Duration,
    /// A request waits for up to this long before it takes effect, and again before its reply.
    slowness: Duration,
    /// The most messages that a poll returns, of one key and of all keys.
    key_limit: usize,
    reply_limit: usize,
}

impl Behavior {
    fn with_delay(delay: Duration) -> Behavior {
        Behavior {
            delay,
            slowness: Duration::ZERO,
            key_limit: usize::MAX,
            reply_limit: usize::MAX,
        }
    }
}

struct Write {
    value: Value,
    origin: NodeId,
    time: Instant,
}

/// A node that shares the writes of each key with its peers in memory, and hides theirs until the delay has passed.
struct Delayed {
    behavior: Behavior,
    writes: Rc<RefCell<BTreeMap<String, Vec<Write>>>>,
}

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Add { delta: u64 },
    Read,
    Send { key: String, msg: Value },
    Poll { offsets: BTreeMap<String, usize> },
    CommitOffsets {},
    ListCommittedOffsets {},
    Txn { txn: Vec<(String, u64, Value)> },
}

impl Delayed {
    /// Returns the offset of the write.
    fn write(&self, key: &str, value: Value, cx: &Context) -> usize {
        let mut writes = self.writes.borrow_mut();
        let log = writes.entry(key.to_owned()).or_default();
        log.push(Write {
            value,
            origin: cx.id().into(),
            time: Instant::now(),
        });
        log.len() - 1
    }

    /// Returns the writes of a key in order, with `None` for those that this node does not see yet.
    fn view(&self, key: &str, cx: &Context) -> Vec<Option<Value>> {
        let is_visible = |write: &Write| {
            *write.origin == *cx.id() || write.time.elapsed() >= self.behavior.delay
        };
        let writes = self.writes.borrow();
        let log = writes.get(key).into_iter().flatten();
        log.map(|write| is_visible(write).then(|| write.value.clone()))
            .collect()
    }

    fn poll(&self, offsets: BTreeMap<String, usize>, cx: &Context) -> Value {
        let mut room = self.behavior.reply_limit;
        let mut msgs = BTreeMap::new();
        for (key, start) in offsets {
            let log = self.view(&key, cx).into_iter().map_while(|value| value);
            let limit = room.min(self.behavior.key_limit);
            let records: Vec<(usize, Value)> = log.enumerate().skip(start).take(limit).collect();
            room -= records.len();
            if !records.is_empty() {
                msgs.insert(key, records);
            }
        }
        json!({ "type": "poll_ok", "msgs": msgs })
    }

    fn apply(&self, request: Request, cx: &Context) -> Value {
        match request {
            Request::Add { delta } => {
                self.write("", delta.into(), cx);
                json!({ "type": "add_ok" })
            }
            Request::Read => {
                let deltas = self.view("", cx).into_iter().flatten();
                let sum: u64 = deltas.filter_map(|delta| delta.as_u64()).sum();
                json!({ "type": "read_ok", "value": sum })
            }
            Request::Send { key, msg } => {
                json!({ "type": "send_ok", "offset": self.write(&key, msg, cx) })
            }
            Request::Poll { offsets } => self.poll(offsets, cx),
            Request::CommitOffsets {} => json!({ "type": "commit_offsets_ok" }),
            Request::ListCommittedOffsets {} => {
                json!({ "type": "list_committed_offsets_ok", "offsets": {} })
            }
            Request::Txn { mut txn } => {
                for (f, key, value) in &mut txn {
                    if f == "w" {
                        self.write(&key.to_string(), value.clone(), cx);
                    } else {
                        let values = self.view(&key.to_string(), cx).into_iter().flatten();
                        *value = values.last().unwrap_or_default();
                    }
                }
                json!({ "type": "txn_ok", "txn": txn })
            }
        }
    }

    async fn dawdle(&self, cx: &Context) {
        if !self.behavior.slowness.is_zero() {
            let share: f64 = cx.rng().random();
            cx.sleep(self.behavior.slowness.mul_f64(share)).await;
        }
    }
}

impl Node for Delayed {
    type Request = Request;
    type Reply = Value;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Value> {
        self.dawdle(cx).await;
        let reply = self.apply(request, cx);
        self.dawdle(cx).await;
        Ok(reply)
    }
}

fn workloads() -> [AnyWorkload; 3] {
    [Arc::new(GCounter), Arc::new(Kafka), Arc::new(TxnRwRegister)]
}

fn run(workload: &AnyWorkload, behavior: Behavior, seed: u64, fault: Option<Schedule>) -> Run {
    let writes = Rc::default();
    let simulation = Simulation::new(seed).nodes(2, move |_: &Context| Delayed {
        behavior,
        writes: Rc::clone(&writes),
    });
    let load = Load::of_any(Arc::clone(workload))
        .rate(400.0)
        .concurrency(4)
        .time_limit(secs(3));
    fault
        .into_iter()
        .fold(simulation, Simulation::nemesis)
        .run(load)
}

fn staleness(workload: &AnyWorkload, run: &Run) -> Staleness {
    let mut settings = Settings::new(&**workload, vec!["n0".to_owned(), "n1".to_owned()]);
    settings.concurrency = 4;
    measure_on(run.history(), &**workload, &settings)
}

#[test]
fn maximum_is_close_to_a_known_delay() {
    for workload in workloads() {
        let run = run(&workload, Behavior::with_delay(ms(200)), 1, None);
        let max = run.connected_latency(1.0);
        assert!((ms(150)..=ms(200)).contains(&max), "{workload:?}: {max:?}");
        let json = run.results().to_json();
        assert_eq!(
            json["workload"]["connected-latencies"]["1"],
            json!(max.as_millis())
        );
    }
}

#[test]
fn nodes_that_never_replicate_have_no_latency() {
    for workload in workloads() {
        let run = run(&workload, Behavior::with_delay(secs(1000)), 1, None);
        assert!(
            matches!(staleness(&workload, &run), Staleness::NeverSeen(1..)),
            "{workload:?}"
        );
        let json = run.results().to_json();
        assert!(json["workload"]["connected-latencies"].is_null());
        assert!(json["workload"]["never-seen-count"].is_number());
    }
}

/// The nodes ignore the partition, which lasts for the whole load.
#[test]
fn partition_stops_the_clock_only_without_a_store() {
    for workload in workloads() {
        let partition = Partition::halves().between(secs(0), secs(10));
        let run = run(&workload, Behavior::with_delay(ms(200)), 1, Some(partition));
        let is_stopped = run.connected_latency(1.0) < ms(20);
        assert_eq!(is_stopped, workload.name() == "txn-rw-register");
    }
}

proptest! {
    #![proptest_config(property_cases(24))]

    /// With a delay of zero, the nodes are linearizable.
    #[test]
    fn latency_never_exceeds_the_true_delay(
        workload in prop::sample::select(workloads().to_vec()),
        delay_ms in prop_oneof![Just(0), 1..400_u64],
        slowness_ms in 0..20_u64,
        key_limit in 1..20_usize,
        reply_limit in prop_oneof![Just(usize::MAX), 40..200_usize],
        has_pauses: bool,
        seed: u64,
    ) {
        let behavior = Behavior {
            delay: ms(delay_ms),
            slowness: ms(slowness_ms),
            key_limit,
            reply_limit,
        };
        let pauses = has_pauses.then(|| Pause::one().every(ms(500)));
        let run = run(&workload, behavior, seed, pauses);
        prop_assert!(run.connected_latency(1.0) <= behavior.delay);
    }
}
