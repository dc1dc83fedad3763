//! Broken nodes whose keys and values are numbers from about 0 to 4, so that accidental matches are common.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use eddy_harness::nemesis::{Fault, Kill, Loss, Partition};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, explain, ms, secs};
use eddy_harness::workload::{GCounter, GSet, Kafka, LinKv, TxnListAppend};
use glomers::prelude::*;
use story_audit::{Record, objections_to};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    /// A node sends its writes to nobody.
    KeepsWrites,
    /// A node sends each write to its peers once.
    SendsOnce,
    /// A node sends each write to its peers twice, at once.
    SendsTwice,
    /// A node retries each write until its peers acknowledge it, and they apply every copy.
    RetriesBlindly,
    /// Like `SendsOnce`, but nobody sends to n0.
    SkipsFirstNode,
    /// Like `SendsOnce`, and n0 forgets its writes before every read.
    Forgets,
    /// n0 serves its clients alone, and n1 forwards its clients' requests to n2.
    ForwardsOnOneNode,
    /// Every node forwards to n0, and returns a definite error if that takes 20 ms.
    GivesUpEarly,
    /// A poll begins after the offset that it asks for.
    SkipsFirstOffset,
    /// n1 returns no message at an offset above 0.
    HidesMessages,
    /// A node answers nothing once it has applied four writes.
    Hangs,
    /// A log and its last offset share a key of lin-kv. A commit's compare-and-set on that key always fails.
    CommitsToLog,
    /// A node appends to a list in lin-kv with a read and a write.
    WritesBlindly,
    /// A counter in seq-kv, whose reads may be stale.
    TrustsSeqKv,
}

/// A node for several workloads. Its state is the list of the writes that it has applied.
struct Replica {
    flaw: Flaw,
    is_counter: bool,
    writes: RefCell<Vec<Value>>,
}

async fn call(cx: &Context, dest: &str, request: &Value) -> Result<Value> {
    cx.call_within(secs(1), dest, request).await
}

async fn read(cx: &Context, service: &str, key: &Value) -> Value {
    let reply = call(cx, service, &json!({ "type": "read", "key": key })).await;
    reply.unwrap_or_default()["value"].take()
}

async fn swap(cx: &Context, service: &str, key: &Value, from: &Value, to: Value) -> bool {
    let request =
        json!({ "type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true });
    call(cx, service, &request).await.is_ok()
}

fn list(value: &Value) -> Vec<Value> {
    value.as_array().cloned().unwrap_or_default()
}

impl Replica {
    /// Returns the values in a field of the applied writes to `key`.
    fn written(&self, key: &Value, field: &str) -> Vec<Value> {
        self.writes
            .borrow()
            .iter()
            .filter(|write| write["key"] == *key)
            .filter_map(|write| write.get(field).cloned())
            .collect()
    }

    fn write(&self, cx: &Context, mut write: Value) {
        write["type"] = "apply".into();
        self.writes.borrow_mut().push(write.clone());
        for peer in cx.peers() {
            match self.flaw {
                Flaw::KeepsWrites | Flaw::ForwardsOnOneNode | Flaw::GivesUpEarly => {}
                Flaw::SkipsFirstNode if &**peer == "n0" => {}
                Flaw::SendsTwice => {
                    for _ in 0..2 {
                        cx.send(peer, &write);
                    }
                }
                Flaw::RetriesBlindly => {
                    let peer = peer.clone();
                    let write = write.clone();
                    cx.spawn_with(async move |cx| while call(&cx, &peer, &write).await.is_err() {});
                }
                _ => cx.send(peer, &write),
            }
        }
    }

    async fn log(&self, cx: &Context, key: &Value) -> Vec<Value> {
        match self.flaw {
            Flaw::CommitsToLog | Flaw::WritesBlindly => {
                list(&read(cx, "lin-kv", key).await["items"])
            }
            _ => self.written(key, "msg"),
        }
    }

    /// Appends to the log of `key`, and returns the offset.
    async fn append(&self, cx: &Context, key: &Value, msg: &Value) -> Result<usize> {
        if !matches!(self.flaw, Flaw::CommitsToLog | Flaw::WritesBlindly) {
            self.write(cx, json!({ "key": key, "msg": msg }));
            return Ok(self.written(key, "msg").len() - 1);
        }
        loop {
            let old = read(cx, "lin-kv", key).await;
            let mut items = list(&old["items"]);
            let offset = items.len();
            items.push(msg.clone());
            let new = json!({ "last": offset, "items": items });
            if self.flaw == Flaw::WritesBlindly {
                call(
                    cx,
                    "lin-kv",
                    &json!({ "type": "write", "key": key, "value": new }),
                )
                .await?;
                return Ok(offset);
            } else if swap(cx, "lin-kv", key, &old, new).await {
                return Ok(offset);
            }
        }
    }

    async fn poll(&self, cx: &Context, offsets: &Value) -> Value {
        let mut logs = BTreeMap::new();
        for (key, from) in offsets.as_object().unwrap() {
            let from =
                from.as_u64().unwrap() as usize + usize::from(self.flaw == Flaw::SkipsFirstOffset);
            let is_hidden =
                |offset| self.flaw == Flaw::HidesMessages && cx.id() == "n1" && offset > 0;
            let pairs = self
                .log(cx, &json!(key))
                .await
                .into_iter()
                .enumerate()
                .skip(from);
            logs.insert(key, Vec::from_iter(pairs.filter(|pair| !is_hidden(pair.0))));
        }
        logs.retain(|_, pairs| !pairs.is_empty());
        json!(logs)
    }

    /// Returns the fields of the reply to a request, without its type.
    async fn serve(&self, cx: &Context, mut request: Value) -> Result<Value> {
        let key = request["key"].clone();
        let sum_key = json!("sum");
        let register = self.written(&key, "value").pop();
        match (request["type"].as_str().unwrap(), self.flaw) {
            ("apply", _) => self.writes.borrow_mut().push(request),
            ("add", Flaw::TrustsSeqKv) => loop {
                let old = read(cx, "seq-kv", &sum_key).await;
                let new = old.as_i64().unwrap_or(0) + request["delta"].as_i64().unwrap();
                if swap(cx, "seq-kv", &sum_key, &old, new.into()).await {
                    break;
                }
            },
            ("read", Flaw::TrustsSeqKv) => {
                let sum = read(cx, "seq-kv", &sum_key).await;
                return Ok(json!({ "value": sum.as_i64().unwrap_or(0) }));
            }
            ("add" | "write", _) => self.write(cx, request),
            ("cas", _) if register.as_ref() == Some(&request["from"]) => {
                self.write(cx, json!({ "key": key, "value": request["to"] }));
            }
            ("cas", _) => return Ok(json!({ "type": "error", "code": 22 })),
            ("read", _) if !key.is_null() => return Ok(json!({ "value": register })),
            ("read", _) if self.is_counter => {
                let deltas = self.written(&key, "delta");
                return Ok(
                    json!({ "value": deltas.iter().filter_map(Value::as_i64).sum::<i64>() }),
                );
            }
            ("read", _) => return Ok(json!({ "value": self.written(&key, "element") })),
            ("send", _) => {
                return Ok(json!({ "offset": self.append(cx, &key, &request["msg"]).await? }));
            }
            ("poll", _) => return Ok(json!({ "msgs": self.poll(cx, &request["offsets"]).await })),
            ("commit_offsets", Flaw::CommitsToLog) => {
                for (key, offset) in request["offsets"].as_object().unwrap() {
                    swap(cx, "lin-kv", &json!(key), &json!(0), offset.clone()).await;
                }
            }
            ("list_committed_offsets", _) => return Ok(json!({ "offsets": {} })),
            ("txn", _) => {
                for step in request["txn"].as_array_mut().unwrap() {
                    if step[0] == "r" {
                        step[2] = self.log(cx, &step[1]).await.into();
                    } else {
                        self.append(cx, &step[1], &step[2]).await?;
                    }
                }
                return Ok(json!({ "txn": request["txn"] }));
            }
            _ => {}
        }
        Ok(json!({}))
    }
}

impl Node for Replica {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, cx: &Context) -> Result<Value> {
        request.as_object_mut().unwrap().remove("msg_id");
        let kind = format!("{}_ok", request["type"].as_str().unwrap());
        if self.flaw == Flaw::Forgets && cx.id() == "n0" && kind == "read_ok" {
            self.writes.take();
        }
        let mut reply = match self.flaw {
            Flaw::Hangs if self.writes.borrow().len() >= 4 => std::future::pending().await,
            Flaw::ForwardsOnOneNode if cx.id() == "n1" => call(cx, "n2", &request).await?,
            Flaw::GivesUpEarly if cx.id() != "n0" => cx
                .call_within(ms(20), "n0", &request)
                .await
                .unwrap_or(json!({ "type": "error", "code": 11 })),
            _ => self.serve(cx, request).await?,
        };
        let fields = reply.as_object_mut().unwrap();
        fields.remove("in_reply_to");
        fields.entry("type").or_insert(kind.into());
        Ok(reply)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Data {
    Set,
    Counter,
    Registers,
    Logs,
    Lists,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Network {
    Fast,
    /// Requests overlap, because a message takes about 10 ms.
    Slow,
    Lossy,
    /// One node is cut off during all writes.
    Partitioned,
    Kills,
}

fn simulate(case: Case) -> Run {
    let Case {
        data,
        flaw,
        network,
        seed,
        ..
    } = case;
    let make_node = move |_: &Context| Replica {
        flaw,
        is_counter: data == Data::Counter,
        writes: RefCell::default(),
    };
    let is_single = flaw == Flaw::SkipsFirstOffset;
    let simulation = Simulation::new(seed)
        .nodes(if is_single { 1 } else { 3 }, make_node)
        .record_all_messages();
    let slow = Latency::exponential(ms(10));
    let simulation = match network {
        Network::Fast => simulation.check_convergence(),
        Network::Slow => simulation.latency(slow),
        Network::Lossy => simulation.nemesis(Loss::of(0.3).always()),
        Network::Partitioned => simulation.nemesis(Partition::one().between(ms(0), secs(2))),
        Network::Kills => simulation
            .latency(slow)
            .nemesis(Kill::one().between(ms(500), ms(900))),
    };
    let load = match data {
        Data::Set => Load::of(GSet).rate(10.0),
        Data::Counter => Load::of(GCounter).rate(30.0),
        Data::Registers => Load::of(LinKv).rate(150.0),
        Data::Logs => Load::of(Kafka)
            .rate(100.0)
            .key_count(2)
            .max_writes_per_key(4),
        Data::Lists => Load::of(TxnListAppend)
            .rate(50.0)
            .key_count(2)
            .max_writes_per_key(4),
    };
    // A hang shows only once clients have timed out several times.
    simulation.run(load.time_limit(secs(if flaw == Flaw::Hangs { 30 } else { 1 })))
}

/// A run, with the cause that Eddy must name.
#[derive(Clone, Copy, Debug)]
struct Case {
    data: Data,
    flaw: Flaw,
    network: Network,
    seed: u64,
    cause: Option<&'static str>,
}

const fn case(
    data: Data,
    flaw: Flaw,
    network: Network,
    seed: u64,
    cause: Option<&'static str>,
) -> Case {
    Case {
        data,
        flaw,
        network,
        seed,
        cause,
    }
}

/// The seeds are chosen so that the stories together contain a sentence for each rule of the audit.
#[rustfmt::skip]
const CASES: &[Case] = &[
    case(Data::Set, Flaw::KeepsWrites, Network::Fast, 1, Some("never-sent")),
    case(Data::Set, Flaw::SendsOnce, Network::Lossy, 1, Some("never-resent")),
    case(Data::Set, Flaw::SendsTwice, Network::Partitioned, 1, Some("never-resent")),
    case(Data::Set, Flaw::SkipsFirstNode, Network::Slow, 1, Some("not-forwarded")),
    case(Data::Set, Flaw::Forgets, Network::Partitioned, 1, None),
    case(Data::Set, Flaw::SendsOnce, Network::Kills, 1, Some("killed")),
    case(Data::Set, Flaw::Hangs, Network::Fast, 1, Some("silent-node")),
    case(Data::Counter, Flaw::Hangs, Network::Slow, 1, Some("silent-node")),
    case(Data::Counter, Flaw::KeepsWrites, Network::Slow, 1, Some("own-additions-only")),
    case(Data::Counter, Flaw::SendsOnce, Network::Lossy, 1, Some("additions-dropped")),
    case(Data::Counter, Flaw::SendsOnce, Network::Lossy, 2, Some("additions-dropped")),
    case(Data::Counter, Flaw::RetriesBlindly, Network::Lossy, 1, Some("counted-twice")),
    case(Data::Counter, Flaw::TrustsSeqKv, Network::Kills, 9, Some("stale-service-read")),
    case(Data::Registers, Flaw::KeepsWrites, Network::Slow, 1, Some("no-messages")),
    case(Data::Registers, Flaw::SendsOnce, Network::Slow, 1, Some("missed-update")),
    case(Data::Registers, Flaw::SendsOnce, Network::Partitioned, 1, Some("isolated-answer")),
    case(Data::Registers, Flaw::ForwardsOnOneNode, Network::Slow, 3, Some("local-answer")),
    case(Data::Logs, Flaw::GivesUpEarly, Network::Slow, 1, Some("premature-error")),
    case(Data::Logs, Flaw::SkipsFirstOffset, Network::Slow, 1, Some("polls-skip-requested-offset")),
    case(Data::Logs, Flaw::HidesMessages, Network::Fast, 1, None),
    case(Data::Logs, Flaw::CommitsToLog, Network::Fast, 7, Some("ignored-refusal")),
    case(Data::Logs, Flaw::WritesBlindly, Network::Slow, 5, Some("lost-update")),
    case(Data::Lists, Flaw::WritesBlindly, Network::Slow, 10, Some("lost-update")),
    case(Data::Lists, Flaw::WritesBlindly, Network::Slow, 12, Some("lost-update")),
    case(Data::Lists, Flaw::CommitsToLog, Network::Slow, 5, None),
    case(Data::Lists, Flaw::SendsOnce, Network::Slow, 2, Some("crossed-updates")),
];

/// Returns the record of each case. Its story is the one that replays have tested.
pub(crate) fn records() -> &'static [Record] {
    static RECORDS: LazyLock<Vec<Record>> =
        LazyLock::new(|| CASES.iter().copied().map(record).collect());
    &RECORDS
}

fn record(case: Case) -> Record {
    let mut record = Record::of(&simulate(case));
    if !matches!(case.network, Network::Fast | Network::Slow)
        && let Some(explanation) = explain(|| simulate(case))
    {
        record.results["story"] = explanation.to_json();
        // It belongs to the story that the replays replaced.
        record.results["exchange"].take();
    }
    record
}

#[test]
fn each_flaw_gets_a_true_story_with_its_cause() {
    let mut failures = Vec::new();
    for (case, record) in CASES.iter().zip(records()) {
        let story = &record.results["story"];
        let objections = objections_to(record);
        if story.is_null() || story["cause"].as_str() != case.cause || !objections.is_empty() {
            failures.push(format!("{case:?}: {objections:#?}\n{story:#}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "audits each case from many seeds: make mutants"]
fn sentences_about_small_values_are_true_on_demand() {
    let cases = CASES
        .iter()
        .flat_map(|&case| (1..=20).map(move |seed| Case { seed, ..case }));
    let failures = cases
        .map(|case| (case, objections_to(&record(case))))
        .filter(|(_, objections)| !objections.is_empty());
    let failures = Vec::from_iter(failures);
    assert!(failures.is_empty(), "{failures:#?}");
}
