//! Tests that an exchange shows the one update that went wrong, among many that did not.

use std::collections::BTreeMap;

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{GCounter, GSet, Kafka, TxnRwRegister};
use glomers::prelude::*;
use story_audit::{Record, assert_truthful, objections_to};

use crate::exchanges::assert_shows;

/// The number of the update that a node mishandles.
const BAD_UPDATE: u32 = 10;

async fn call(cx: &Context, dest: &str, request: Value) -> Result<Value> {
    cx.call_within(secs(1), dest, &request).await
}

async fn read(cx: &Context, key: &str) -> Option<i64> {
    let reply = call(cx, "lin-kv", json!({ "type": "read", "key": key })).await;
    reply.ok()?["value"].as_i64()
}

/// Adds to a number in lin-kv, and returns the old value.
async fn increase(cx: &Context, key: &str, delta: i64) -> i64 {
    loop {
        let old = read(cx, key).await.unwrap_or(0);
        let cas = json!({ "type": "cas", "key": key, "from": old, "to": old + delta, "create_if_not_exists": true });
        if call(cx, "lin-kv", cas).await.is_ok() {
            return old;
        }
    }
}

/// Counts the updates on n0.
#[derive(Default)]
struct Updates(RefCell<u32>);

impl Updates {
    fn is_next_bad(&self, cx: &Context) -> bool {
        cx.id() == "n0" && self.0.replace_with(|count| *count + 1) == BAD_UPDATE
    }
}

fn run<N: Node + 'static>(seed: u64, load: Load, node: impl Fn() -> N + Clone + 'static) -> Run {
    Simulation::new(seed)
        .nodes(2, move |_: &Context| node())
        .latency(Latency::constant(ms(5)))
        .record_all_messages()
        .run(load.rate(50.0).time_limit(secs(4)))
}

/// A counter in lin-kv that applies one addition `times` times.
struct Counter {
    times: usize,
    updates: Updates,
}

impl Node for Counter {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let Some(delta) = request["delta"].as_i64() else {
            return Ok(json!({ "type": "read_ok", "value": read(cx, "sum").await.unwrap_or(0) }));
        };
        let is_bad = delta != 0 && self.updates.is_next_bad(cx);
        for _ in 0..if is_bad { self.times } else { 1 } {
            increase(cx, "sum", delta).await;
        }
        Ok(json!({ "type": "add_ok" }))
    }
}

fn exchange_of(run: &Run) -> String {
    assert_truthful(run);
    run.explained_results().exchange().lines().join("\n")
}

fn counter_run(seed: u64, times: usize) -> Run {
    run(seed, Load::of(GCounter), move || Counter {
        times,
        updates: Updates::default(),
    })
}

#[test]
fn addition_that_was_applied_twice_shows_both_writes() {
    for seed in 1..=4 {
        let exchange = exchange_of(&counter_run(seed, 2));
        let writes = exchange
            .lines()
            .filter(|line| line.contains("n0 → lin-kv") && line.contains("← cas_ok"));
        assert!(writes.count() >= 2, "{exchange}");
    }
}

#[test]
fn addition_that_was_never_stored_is_shown() {
    for seed in 1..=4 {
        let run = counter_run(seed, 0);
        let record = Record::of(&run);
        // Every other addition waits for lin-kv.
        let is_acknowledged_at_once = |id: u64| {
            let [Some(add), Some(next)] = [id, id + 1].map(|id| record.messages.get(&id)) else {
                return false;
            };
            add.is("add") && next.is("add_ok") && add.received == Some(next.sent)
        };
        let events = record.results["exchange"].as_array().unwrap();
        let mut ids = events.iter().filter_map(|event| event["message"].as_u64());
        assert!(ids.any(is_acknowledged_at_once), "{}", exchange_of(&run));
    }
}

/// A log in lin-kv. One send reserves an offset and then fails, and polls stop at the hole.
#[derive(Default)]
struct Log {
    updates: Updates,
}

impl Node for Log {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        match request["type"].as_str().unwrap() {
            "send" => {
                let key = request["key"].as_str().unwrap();
                let offset = increase(cx, &format!("length/{key}"), 1).await;
                if self.updates.is_next_bad(cx) {
                    return Err(anyhow::anyhow!("left a hole").into());
                }
                let name = format!("entry/{key}/{offset}");
                let write = json!({ "type": "write", "key": name, "value": request["msg"] });
                call(cx, "lin-kv", write).await?;
                Ok(json!({ "type": "send_ok", "offset": offset }))
            }
            "poll" => {
                let mut msgs = json!({});
                for (key, start) in request["offsets"].as_object().unwrap() {
                    let mut found = Vec::new();
                    for offset in start.as_i64().unwrap().. {
                        let Some(message) = read(cx, &format!("entry/{key}/{offset}")).await else {
                            break;
                        };
                        found.push([offset, message]);
                    }
                    msgs[key] = json!(found);
                }
                Ok(json!({ "type": "poll_ok", "msgs": msgs }))
            }
            "commit_offsets" => Ok(json!({ "type": "commit_offsets_ok" })),
            _ => Ok(json!({ "type": "list_committed_offsets_ok", "offsets": {} })),
        }
    }
}

#[test]
fn hidden_message_shows_the_send_that_left_the_hole() {
    for seed in 1..=2 {
        let exchange = exchange_of(&run(seed, Load::of(Kafka), Log::default));
        let reservation = exchange.find("key=\"length/");
        assert!(reservation.is_some(), "{exchange}");
        assert!(reservation < exchange.find("left a hole"), "{exchange}");
    }
}

/// A set that ignores gossip whose ID it has seen. `encode` turns an ID into what the message holds.
struct Deduplicator {
    encode: fn(u64) -> Value,
    elements: RefCell<Vec<Value>>,
    seen: RefCell<Vec<Value>>,
}

impl Node for Deduplicator {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let kind = request["type"].as_str().unwrap();
        let element = &request["element"];
        if kind == "read" {
            return Ok(json!({ "type": "read_ok", "value": *self.elements.borrow() }));
        } else if kind == "add" {
            self.elements.borrow_mut().push(element.clone());
            let id = (self.encode)(1_799_504_789_123_456_789 + 64 * element.as_u64().unwrap());
            let gossip = json!({ "type": "gossip", "id": id, "element": element });
            call(cx, &cx.peers()[0], gossip).await?;
        } else if !self.seen.borrow().contains(&request["id"]) {
            self.seen.borrow_mut().push(request["id"].clone());
            self.elements.borrow_mut().push(element.clone());
        }
        Ok(json!({ "type": format!("{kind}_ok") }))
    }
}

fn deduplicated(encode: fn(u64) -> Value) -> Run {
    run(1, Load::of(GSet), move || Deduplicator {
        encode,
        elements: RefCell::default(),
        seen: RefCell::default(),
    })
}

#[test]
fn rounding_is_named_only_if_the_messages_show_it() {
    let rounded = deduplicated(|id| (id as f64).to_string().parse().unwrap());
    assert_shows(&rounded, &["gossip"]);
    let facts = rounded.explained_results().facts().join("\n");
    assert!(
        facts.contains("field id of the nodes' gossip messages are rounded"),
        "{facts}"
    );

    let mut record = Record::of(&rounded);
    record.results["facts"] = json!([facts.replace("field id", "field element")]);
    assert!(objections_to(&record).concat().contains("false: "));

    // These IDs collide too, but they arrive as the node made them.
    let truncated = deduplicated(|id| json!(id >> 10 << 10 | 1));
    assert_shows(&truncated, &["gossip"]);
    assert_eq!(truncated.explained_results().facts(), [""; 0]);
}

/// Registers in which the later transaction wins. The writes of one transaction are replicated in reverse order.
#[derive(Default)]
struct Reverser {
    clock: Cell<i64>,
    /// The version and the value of each key.
    registers: RefCell<BTreeMap<i64, (Version, Value)>>,
}

type Version = (i64, String);

impl Reverser {
    fn apply(&self, update: &Value) {
        let version: Version = serde_json::from_value(update["version"].clone()).unwrap();
        self.clock.update(|clock| clock.max(version.0));
        let mut registers = self.registers.borrow_mut();
        let register = registers
            .entry(update["key"].as_i64().unwrap())
            .or_default();
        if version >= register.0 {
            *register = (version, update["value"].clone());
        }
    }
}

impl Node for Reverser {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, cx: &Context) -> Result<Value> {
        if request["type"] == "update" {
            self.apply(&request);
            return Ok(json!({ "type": "update_ok" }));
        }
        let version = json!([self.clock.get() + 1, cx.id()]);
        let mut updates = Vec::new();
        for step in request["txn"].as_array_mut().unwrap() {
            if step[0] == "w" {
                let update = json!({ "type": "update", "key": step[1], "version": version, "value": step[2] });
                self.apply(&update);
                updates.push(update);
            } else if let Some((_, value)) = self.registers.borrow().get(&step[1].as_i64().unwrap())
            {
                step[2] = value.clone();
            }
        }
        for update in updates.into_iter().rev() {
            call(cx, &cx.peers()[0], update).await?;
        }
        Ok(json!({ "type": "txn_ok", "txn": request["txn"] }))
    }
}

#[test]
fn writes_of_one_transaction_that_crossed_are_blamed() {
    let load = Load::of(TxnRwRegister).consistency_model("read-uncommitted");
    let run = Simulation::new(1)
        .nodes(2, |_: &Context| Reverser::default())
        .record_all_messages()
        .check_convergence()
        .run(load.rate(200.0).time_limit(secs(4)));
    assert_shows(&run, &[" txn ", " update ", " update "]);
    let cause = run.explained_results().diagnosis().unwrap().cause_name;
    assert_eq!(cause, Some("crossed-updates"));
}
