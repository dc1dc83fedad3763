//! Tests that an explanation shows the kill that lost a write, among several harmless ones, and that it is about the
//! write that its headline names.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, Swarm, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload::{GCounter, GSet, Kafka, LinKv, TxnListAppend, TxnRwRegister};
use glomers::prelude::*;
use story_audit::{Record, objections_to};
use test_support::seeds::{has_default_seeds, seeds};

/// Runs a schedule of requests, and of kills that are each followed by a restart.
fn run(
    simulation: Simulation,
    load: Load,
    requests: &[(f64, &str, Value)],
    kills: &[(f64, &str)],
) -> Run {
    let mut commands = Vec::new();
    for (at, node, body) in requests {
        commands.push(json!({ "at": at, "do": "request", "node": node, "body": body }));
    }
    for (at, node) in kills {
        commands.push(json!({ "at": at, "do": "kill", "node": node }));
        commands.push(json!({ "at": at + 0.01, "do": "restart", "node": node }));
    }
    commands.sort_by(|a, b| a["at"].as_f64().partial_cmp(&b["at"].as_f64()).unwrap());
    let schedule = String::from_iter(commands.iter().map(|command| format!("{command}\n")));
    let nodes = ["n0", "n1", "n2"].map(str::to_owned);
    let run = simulation
        .commands(Schedule::parse(&schedule, &nodes).unwrap())
        .check_convergence()
        .record_all_messages()
        .run(load.rate(0.0).time_limit(secs(12)));
    assert_eq!(run.kills(), kills.len());
    run
}

/// Asserts that the earliest kill in the exchange is the one at this time, in seconds. Returns the number of kills shown.
#[track_caller]
fn assert_shows_kill(run: &Run, at: f64) -> usize {
    story_audit::assert_truthful(run);
    let record = Record::of(run);
    let exchange = &record.results["exchange"];
    let mut kills = exchange.as_array().expect("the run fails").clone();
    kills.retain(|event| event["text"].as_str().unwrap().contains("killed"));
    let first_ms = kills.first().and_then(|kill| kill["time-ms"].as_f64());
    assert_eq!(
        first_ms.map(f64::round),
        Some(at * 1e3),
        "{}: {exchange:#}",
        run.workload()
    );
    kills.len()
}

/// A counter in memory. Each node gossips all counts once per second, and keeps the highest that it sees.
struct Counter {
    /// The name of the node's own count.
    name: String,
    counts: RefCell<BTreeMap<String, i64>>,
}

impl Node for Counter {
    type Request = Value;
    type Reply = Option<Value>;

    async fn handle(&self, request: Value, _: &Context) -> Result<Option<Value>> {
        let mut counts = self.counts.borrow_mut();
        if let Some(delta) = request["delta"].as_i64() {
            *counts.entry(self.name.clone()).or_default() += delta;
            return Ok(Some(json!({ "type": "add_ok" })));
        }
        let Some(others) = request["counts"].as_object() else {
            return Ok(Some(
                json!({ "type": "read_ok", "value": counts.values().sum::<i64>() }),
            ));
        };
        for (name, other) in others {
            let count = counts.entry(name.clone()).or_default();
            *count = other.as_i64().unwrap().max(*count);
        }
        Ok(None)
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(ms(1000)).await;
            for peer in cx.peers() {
                cx.send(
                    peer,
                    &json!({ "type": "gossip", "counts": *self.counts.borrow() }),
                );
            }
        }
    }
}

/// Adds 2 on n1 and 3 on n2, and then 5 on n0 at `last_add_at`. Each node is killed, n0 at 4.5 s.
fn run_counter(name: fn(&Context) -> String, last_add_at: f64) -> Run {
    let cluster = Simulation::new(1).nodes(3, move |cx: &Context| Counter {
        name: name(cx),
        counts: RefCell::default(),
    });
    let add = |at, node, delta| (at, node, json!({ "type": "add", "delta": delta }));
    let adds = [
        add(0.2, "n1", 2),
        add(0.3, "n2", 3),
        add(0.4, "n0", 7),
        add(last_add_at, "n0", 5),
    ];
    let kills = [
        (1.7, "n1"),
        (4.5, "n0"),
        (6.3, "n2"),
        (8.2, "n1"),
        (9.9, "n2"),
        (11.4, "n0"),
    ];
    run(cluster, Load::of(GCounter), &adds, &kills)
}

fn incarnation(cx: &Context) -> String {
    format!("{}@{:?}", cx.id(), cx.wall_clock())
}

#[test]
fn kill_before_the_gossip_is_blamed_for_the_missing_additions() {
    let lossy_run = run_counter(incarnation, 4.3);
    assert_eq!(assert_shows_kill(&lossy_run, 4.5), 1);
    let headline = lossy_run
        .explained_results()
        .diagnosis()
        .unwrap()
        .headline();
    let cause = "n0 acknowledged additions that sum to 5, and was killed before passing them on.";
    assert!(headline.ends_with(cause), "{headline}");

    run_counter(incarnation, 3.3).assert_passed();
}

#[test]
fn kill_after_which_a_node_counts_from_zero_is_shown() {
    let node_id = |cx: &Context| cx.id().to_owned();
    assert_shows_kill(&run_counter(node_id, 4.6), 4.5);
    run_counter(node_id, 5.6).assert_passed();
}

/// The values that were written to each key, in order. A counter or a set has only the key `null`.
type Disk = Rc<RefCell<BTreeMap<String, Vec<Value>>>>;

/// A single node that serves several workloads from its disk.
struct Store {
    disk: Disk,
    /// Computes the result of a read from a key's values.
    result: fn(&[Value]) -> Value,
}

impl Store {
    fn write(&self, key: &Value, value: &Value) {
        self.disk
            .borrow_mut()
            .entry(key.to_string())
            .or_default()
            .push(value.clone());
    }

    fn values(&self, key: &Value) -> Vec<Value> {
        self.disk
            .borrow()
            .get(&key.to_string())
            .cloned()
            .unwrap_or_default()
    }

    fn poll(&self, key: &str, offset: &Value) -> Value {
        let entries = self.values(&json!(key)).into_iter().enumerate();
        json!(Vec::from_iter(
            entries.skip(offset.as_u64().unwrap() as usize)
        ))
    }
}

impl Node for Store {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, _: &Context) -> Result<Value> {
        let kind = request["type"].as_str().unwrap().to_owned();
        let key = request["key"].clone();
        let mut reply = json!({ "type": format!("{kind}_ok") });
        match &*kind {
            "add" => self.write(&key, request.get("delta").unwrap_or(&request["element"])),
            "write" => self.write(&key, &request["value"]),
            "read" if !key.is_null() && self.values(&key).is_empty() => {
                reply = json!({ "type": "error", "code": ErrorCode::KeyDoesNotExist });
            }
            "read" => reply["value"] = (self.result)(&self.values(&key)),
            "send" => {
                reply["offset"] = json!(self.values(&key).len());
                self.write(&key, &request["msg"]);
            }
            "poll" => {
                let offsets = request["offsets"].as_object().unwrap().iter();
                reply["msgs"] = offsets
                    .map(|(key, offset)| (key, self.poll(key, offset)))
                    .collect();
            }
            "list_committed_offsets" => reply["offsets"] = json!({}),
            "txn" => {
                for step in request["txn"].as_array_mut().unwrap() {
                    if step[0] == "r" {
                        step[2] = (self.result)(&self.values(&step[1]));
                    } else {
                        self.write(&step[1], &step[2]);
                    }
                }
                reply["txn"] = request["txn"].take();
            }
            _ => {}
        }
        Ok(reply)
    }
}

fn sum(values: &[Value]) -> Value {
    json!(values.iter().filter_map(Value::as_i64).sum::<i64>())
}

fn all(values: &[Value]) -> Value {
    json!(values)
}

fn last(values: &[Value]) -> Value {
    json!(values.last())
}

/// Sends the requests to a [`Store`] that is killed every second from 2 s to 8 s. The kill at `lost_at` s erases all keys
/// but 17.
fn run_store(
    load: Load,
    result: fn(&[Value]) -> Value,
    lost_at: usize,
    requests: &[(f64, Value)],
) -> Run {
    let disk = Disk::default();
    let start_count = Rc::new(Cell::new(0));
    let cluster = Simulation::new(1).nodes(1, move |_: &Context| {
        start_count.update(|count| count + 1);
        if start_count.get() == lost_at {
            disk.borrow_mut().retain(|key, _| key == "17");
        }
        Store {
            disk: disk.clone(),
            result,
        }
    });
    let requests = Vec::from_iter(requests.iter().map(|(at, body)| (*at, "n0", body.clone())));
    let kills = Vec::from_iter((2..=8).map(|at| (f64::from(at), "n0")));
    run(cluster, load, &requests, &kills)
}

#[test]
fn first_kill_after_the_last_read_of_a_write_is_shown() {
    let txn = |txn| json!({ "type": "txn", "txn": txn });
    let read = || json!({ "type": "read" });
    let check = |load: fn() -> Load, result, write: Value, read: Value| {
        let requests = [(1.0, write), (4.5, read.clone()), (9.0, read)];
        assert_shows_kill(&run_store(load(), result, 5, &requests), 5.0);
        let durable_run = run_store(load(), result, 0, &requests);
        assert_ne!(
            durable_run.ending().conclusion(),
            Conclusion::Failed,
            "{}",
            durable_run.workload()
        );
    };
    check(
        || Load::of(GCounter),
        sum,
        json!({ "type": "add", "delta": 7 }),
        read(),
    );
    check(
        || Load::of(GSet),
        all,
        json!({ "type": "add", "element": 7 }),
        read(),
    );
    check(
        || Load::of(LinKv),
        last,
        json!({ "type": "write", "key": 4, "value": 7 }),
        json!({ "type": "read", "key": 4 }),
    );
    check(
        || Load::of(TxnRwRegister),
        last,
        txn(json!([["w", 17, 3], ["w", 4, 7]])),
        txn(json!([["r", 17, null], ["r", 4, null]])),
    );
    check(
        || Load::of(TxnListAppend),
        all,
        txn(json!([["append", 17, 3], ["append", 4, 7]])),
        txn(json!([["r", 17, null], ["r", 4, null]])),
    );
}

#[test]
fn first_kill_after_a_send_is_shown() {
    let send = |key| json!({ "type": "send", "key": key, "msg": 7 });
    let run = run_store(
        Load::of(Kafka),
        all,
        5,
        &[(4.5, send("4")), (9.0, send("5"))],
    );
    assert_shows_kill(&run, 5.0);
}

/// Returns the records of failed runs in which crashes were aimed at a node without a disk.
fn records_of_aimed_crashes() -> Vec<Record> {
    let search = Swarm::of(TxnRwRegister)
        .nodes(1..=1)
        .crashes(1)
        .time_limit(secs(5), secs(0));
    let runs = seeds(6).map(|seed| {
        let config = search.sample(Seed(seed));
        let store = |_: &Context| Store {
            disk: Disk::default(),
            result: last,
        };
        let load = config.load().consistency_model("read-uncommitted");
        config
            .simulation()
            .record_all_messages()
            .nodes(1, store)
            .run(load)
    });
    runs.filter(|run| run.ending_in_swarm().conclusion() == Conclusion::Failed)
        .map(|run| Record::of(&run))
        .collect()
}

#[test]
fn claim_cause_and_exchange_are_about_one_write_of_a_transaction() {
    let mut causes = BTreeSet::new();
    for mut record in records_of_aimed_crashes() {
        assert_eq!(objections_to(&record), [""; 0]);
        let missing = &record.results["subject"];
        let claim = format!(
            "no value for key {}, although n0 had acknowledged the write of value {},",
            missing["keys"][0], missing["value"]
        );
        let headline = record.results["story"]["headline"].as_str().unwrap();
        assert!(headline.contains(&claim), "{headline}");
        causes.insert(record.results["story"]["cause"].to_string());

        record.results["subject"]["keys"] = json!([98765]);
        assert!(
            objections_to(&record)
                .concat()
                .contains("concern the data in its headline")
        );
    }
    assert!(
        causes.contains("\"holders-crashed\"") || !has_default_seeds(),
        "{causes:?}"
    );
}
