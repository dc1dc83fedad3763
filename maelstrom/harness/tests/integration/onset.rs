//! Tests the rule that selects a story's events, and that the audit rejects a story which breaks it.

use std::collections::BTreeSet;

use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{GCounter, GSet, Kafka, LinKv, TxnListAppend, TxnRwRegister};
use glomers::prelude::*;
use story_audit::{Record, assert_truthful, objections_to};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    /// The fifth request keeps a lock in lin-kv. Later ones try to take it until their clients have given up.
    KeepsLock,
    /// n1 acknowledges its third element without passing it on, and then answers nothing.
    Freezes,
    /// An addition reads the sum and writes it back.
    Races,
    /// Like `Races`, and every third addition is also acknowledged without being stored.
    RacesAndSkips,
    /// n1 passes its requests on to n0, which forgets every third write.
    Relays,
    /// The tenth transaction is applied twice.
    AppliesTwice,
    /// A key's last offset and its committed offset share a key of lin-kv.
    SharesOffsets,
    /// Each node keeps its registers to itself.
    KeepsWrites,
}

struct Faulty {
    flaw: Flaw,
    count: RefCell<u64>,
    elements: RefCell<BTreeSet<i64>>,
    data: RefCell<Value>,
}

async fn call(cx: &Context, request: Value) -> Result<Value> {
    cx.call_within(secs(1), "lin-kv", &request).await
}

async fn read_sum(cx: &Context) -> i64 {
    let reply = call(cx, json!({ "type": "read", "key": "sum" })).await;
    reply.unwrap_or_default()["value"].as_i64().unwrap_or(0)
}

async fn lock(cx: &Context) -> Result<Value> {
    let cas =
        json!({ "type": "cas", "key": "lock", "from": 0, "to": 1, "create_if_not_exists": true });
    for _ in 0..30 {
        if let Ok(reply) = call(cx, cas.clone()).await {
            return Ok(reply);
        }
        cx.sleep(ms(200)).await;
    }
    std::future::pending().await
}

impl Faulty {
    async fn serve_set(&self, request: &Value, count: u64, cx: &Context) -> Result<Value> {
        if self.flaw == Flaw::KeepsLock {
            lock(cx).await?;
            if count != 5 {
                call(cx, json!({ "type": "write", "key": "lock", "value": 0 })).await?;
            }
        }
        let is_frozen = || self.data.borrow()["is_frozen"] == true;
        if is_frozen() {
            std::future::pending::<()>().await;
        }
        let Some(element) = request["element"].as_i64() else {
            return Ok(json!({ "value": *self.elements.borrow() }));
        };
        self.elements.borrow_mut().insert(element);
        if self.flaw == Flaw::Freezes && cx.sender().starts_with('c') {
            let is_last = cx.id() == "n1" && count >= 8;
            self.data.borrow_mut()["is_frozen"] = is_last.into();
            let peer = if cx.id() == "n0" { "n1" } else { "n0" };
            if !is_last {
                cx.send(peer, &json!({ "type": "add", "element": element }));
            }
        }
        Ok(json!({}))
    }

    async fn serve_counter(&self, request: &Value, count: u64, cx: &Context) -> Result<Value> {
        let sum = read_sum(cx).await;
        let Some(delta) = request["delta"].as_i64() else {
            return Ok(json!({ "value": sum }));
        };
        if self.flaw == Flaw::Races || !count.is_multiple_of(3) {
            let write = json!({ "type": "write", "key": "sum", "value": sum + delta });
            call(cx, write).await?;
        }
        Ok(json!({}))
    }

    async fn serve_log(&self, request: &Value, cx: &Context) -> Result<Value> {
        if request["type"] == "send" {
            let key = request["key"].as_str().unwrap();
            let offset = {
                let log = &mut self.data.borrow_mut()[key];
                let mut entries = log.as_array().cloned().unwrap_or_default();
                let offset = entries.len();
                entries.push(json!([offset, request["msg"]]));
                *log = entries.into();
                offset
            };
            call(cx, json!({ "type": "write", "key": key, "value": offset })).await?;
            return Ok(json!({ "offset": offset }));
        }
        let mut result = json!({});
        if request["type"] == "poll" {
            for (key, offset) in request["offsets"].as_object().unwrap() {
                let data = self.data.borrow();
                let entries = data[key].as_array().into_iter().flatten();
                result[key] = entries
                    .skip(offset.as_u64().unwrap() as usize)
                    .cloned()
                    .collect();
            }
            return Ok(json!({ "msgs": result }));
        }
        let Some(keys) = request["keys"].as_array() else {
            return Ok(result);
        };
        for key in keys {
            if let Ok(reply) = call(cx, json!({ "type": "read", "key": key })).await {
                result[key.as_str().unwrap()] = reply["value"].clone();
            }
        }
        Ok(json!({ "offsets": result }))
    }

    fn serve_own_registers(&self, mut txn: Value) -> Value {
        let mut data = self.data.borrow_mut();
        for step in txn.as_array_mut().unwrap() {
            let register = &mut data[step[1].to_string()];
            if step[0] == "r" {
                step[2] = register.clone();
            } else {
                *register = step[2].clone();
            }
        }
        json!({ "txn": txn })
    }

    fn serve_register(&self, request: &Value, count: u64) -> Value {
        let mut data = self.data.borrow_mut();
        let register = &mut data[request["key"].to_string()];
        let new = request.get("value").or(request.get("to"));
        match new {
            None if register.is_null() => json!({ "type": "error", "code": 20 }),
            None => json!({ "value": register }),
            Some(_) if request.get("from").is_some_and(|from| from != register) => {
                json!({ "type": "error", "code": 22 })
            }
            Some(new) => {
                if !count.is_multiple_of(3) || register.is_null() {
                    *register = new.clone();
                }
                json!({})
            }
        }
    }

    fn serve_transaction(&self, mut txn: Value, count: u64) -> Value {
        let mut data = self.data.borrow_mut();
        for _ in 0..=u8::from(count == 10) {
            for step in txn.as_array_mut().unwrap() {
                let list = &mut data[step[1].to_string()];
                if step[0] == "r" {
                    step[2] = list.clone();
                } else {
                    let old = list.as_array().into_iter().flatten();
                    *list = old.chain([&step[2]]).cloned().collect();
                }
            }
        }
        json!({ "txn": txn })
    }
}

impl Node for Faulty {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, cx: &Context) -> Result<Value> {
        let count = self.count.replace_with(|count| *count + 1) + 1;
        request.as_object_mut().unwrap().remove("msg_id");
        let mut reply = match self.flaw {
            Flaw::KeepsLock | Flaw::Freezes => self.serve_set(&request, count, cx).await?,
            Flaw::Races | Flaw::RacesAndSkips => self.serve_counter(&request, count, cx).await?,
            Flaw::Relays if cx.id() == "n0" && cx.sender() == "n1" => {
                self.serve_register(&request, count)
            }
            Flaw::Relays if cx.id() == "n0" => json!({ "type": "error", "code": 11 }),
            Flaw::Relays => cx.call_within(secs(1), "n0", &request).await?,
            Flaw::AppliesTwice => self.serve_transaction(request["txn"].take(), count),
            Flaw::SharesOffsets => self.serve_log(&request, cx).await?,
            Flaw::KeepsWrites => self.serve_own_registers(request["txn"].take()),
        };
        reply.as_object_mut().unwrap().remove("in_reply_to");
        if reply["type"].is_null() {
            reply["type"] = format!("{}_ok", request["type"].as_str().unwrap()).into();
        }
        Ok(reply)
    }
}

fn simulate(flaw: Flaw) -> Run {
    let (node_count, latency, load) = match flaw {
        Flaw::KeepsLock => (1, 0, Load::of(GSet).rate(10.0)),
        Flaw::Freezes => (2, 0, Load::of(GSet).rate(10.0)),
        Flaw::Races | Flaw::RacesAndSkips => (2, 10, Load::of(GCounter).rate(100.0)),
        Flaw::Relays => (2, 10, Load::of(LinKv).rate(200.0)),
        Flaw::AppliesTwice => (1, 0, Load::of(TxnListAppend).rate(50.0)),
        Flaw::SharesOffsets => (1, 0, Load::of(Kafka).rate(200.0)),
        Flaw::KeepsWrites => (
            2,
            0,
            Load::of(TxnRwRegister)
                .option("consistency-models", "read-uncommitted")
                .rate(20.0),
        ),
    };
    Simulation::new(1)
        .nodes(node_count, move |_: &Context| Faulty {
            flaw,
            count: RefCell::default(),
            elements: RefCell::default(),
            data: RefCell::default(),
        })
        .latency(Latency::constant(ms(latency)))
        .check_convergence()
        .record_all_messages()
        .run(load.time_limit(secs(4)))
}

/// Returns runs that print this module's kinds of sentences.
pub(crate) fn audited_runs() -> Vec<Run> {
    vec![simulate(Flaw::Freezes)]
}

fn explain(flaw: Flaw) -> Explanation {
    let run = simulate(flaw);
    assert_truthful(&run);
    let results = run.explained_results();
    results.diagnosis().expect("the run has a story").clone()
}

fn text_of(story: &Explanation) -> String {
    format!("{}\n{}", story.headline(), story.lines().join("\n"))
}

#[test]
fn kept_lock_is_told_from_the_first_timeout_with_the_write_that_took_it() {
    let story = explain(Flaw::KeepsLock);
    let text = text_of(&story);
    assert_eq!(story.cause_name, Some("repeats-without-progress"), "{text}");
    assert!(story.lines()[0].contains("wrote 1 to key lock"), "{text}");
    assert!(story.lines()[1].contains("no usable reply"), "{text}");
    assert!(story.events[1].at < secs(2), "{text}");
}

#[test]
fn frozen_node_comes_before_the_value_that_it_kept() {
    let story = explain(Flaw::Freezes);
    let text = text_of(&story);
    assert_eq!(story.cause_name, Some("silent-node"), "{text}");
    assert!(story.lines()[0].contains("its last message"), "{text}");
    assert!(story.lines()[1].contains(r#"{"type":"add""#), "{text}");
}

#[test]
fn lost_updates_say_how_much_of_the_sum_they_explain() {
    let whole = explain(Flaw::Races).headline();
    assert!(whole.contains("account for the whole"), "{whole}");
    let partial = explain(Flaw::RacesAndSkips).headline();
    assert!(partial.contains("of the difference of"), "{partial}");
}

#[test]
fn stale_read_is_blamed_on_the_node_that_served_it() {
    let text = text_of(&explain(Flaw::Relays));
    assert!(text.starts_with("n0 "), "{text}");
    assert!(text.contains("The request was passed on to n0"), "{text}");
}

#[test]
fn transaction_that_is_applied_twice_is_not_told_as_a_cycle() {
    let story = explain(Flaw::AppliesTwice);
    assert_eq!(story.anomaly, "duplicate-elements", "{}", text_of(&story));
}

#[test]
fn uncommitted_offset_is_followed_back_to_the_send_that_stored_it() {
    let story = explain(Flaw::SharesOffsets);
    let text = text_of(&story);
    assert_eq!(story.anomaly, "uncommitted-offset", "{text}");
    for part in [
        r#"{"type":"send""#,
        "n0 wrote",
        "n0 read",
        r#"{"type":"list_committed_offsets""#,
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn diverged_replicas_that_never_talk_are_blamed_on_that() {
    let story = explain(Flaw::KeepsWrites);
    assert_eq!(story.cause_name, Some("no-messages"), "{}", text_of(&story));
}

#[test]
fn audit_rejects_stories_that_break_the_rule() {
    // Each alteration either replaces some text, or removes the events that contain it.
    for (flaw, text, replacement, duty) in [
        (Flaw::Freezes, "element", None, "start at the first"),
        (
            Flaw::KeepsLock,
            " s on,",
            Some("9 s on, from 0.001 s on,"),
            "show the times",
        ),
        (Flaw::KeepsLock, "lin-kv", None, "show the nodes"),
        (
            Flaw::KeepsLock,
            "msg_id",
            Some("id"),
            "tell its messages apart",
        ),
        (
            Flaw::Relays,
            " ms after",
            Some("777 ms after"),
            "ends of the delay",
        ),
        (
            Flaw::Relays,
            "on to n0",
            Some("on to n1"),
            "name the node that served",
        ),
        (
            Flaw::RacesAndSkips,
            "; that accounts for",
            Some(", and"),
            "whole sum",
        ),
        (
            Flaw::RacesAndSkips,
            "that accounts for",
            Some("9 such overwrites account for the whole"),
            "whole sum",
        ),
    ] {
        let mut record = Record::of(&simulate(flaw));
        let story = &mut record.results["story"];
        match replacement {
            Some(new) => *story = story.to_string().replace(text, new).parse().unwrap(),
            None => {
                let events = story["events"].as_array_mut().unwrap();
                events.retain(|event| !event.to_string().contains(text));
            }
        }
        let objections = objections_to(&record);
        assert!(
            objections.iter().any(|objection| objection.contains(duty)),
            "{duty}: {objections:#?} {:#}",
            record.results["story"]
        );
    }
}
