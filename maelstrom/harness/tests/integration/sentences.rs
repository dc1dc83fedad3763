//! Tests the stories of lost values and of requests without a reply, and audits their sentences.

use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::workload::{GCounter, Kafka, LinKv, TxnListAppend};
use glomers::prelude::*;
use story_audit::{Record, assert_truthful, objections_to};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flaw {
    /// A commit replaces the offsets of all keys.
    ReplacesCommits,
    /// A commit succeeds although its compare-and-set fails.
    IgnoresRefusal,
    /// A node keeps its commits to itself.
    LocalCommits,
    /// A poll returns the message at offset 1 twice.
    RepeatsMessage,
    /// An append to a list of two elements erases the second.
    ErasesElement,
    /// Each node writes its own sum to a shared key.
    WritesOwnSum,
    /// A correct proxy for lin-kv that ignores every 50th request.
    ShedsLoad,
}

/// A node for several workloads that keeps its data in lin-kv.
struct Store {
    flaw: Flaw,
    count: RefCell<i64>,
    commits: RefCell<BTreeMap<String, Value>>,
}

async fn call(cx: &Context, request: Value) -> Result<Value> {
    cx.call_within(secs(1), "lin-kv", &request).await
}

async fn read(cx: &Context, key: &str) -> Value {
    call(cx, json!({ "type": "read", "key": key }))
        .await
        .unwrap_or_default()["value"]
        .take()
}

async fn write(cx: &Context, key: &str, value: Value) -> Result<Value> {
    call(cx, json!({ "type": "write", "key": key, "value": value })).await
}

async fn list(cx: &Context, key: &str) -> Vec<Value> {
    serde_json::from_value(read(cx, &format!("log/{key}")).await).unwrap_or_default()
}

impl Store {
    async fn append(&self, cx: &Context, key: &str, element: &Value) -> Result<usize> {
        let mut log = list(cx, key).await;
        if self.flaw == Flaw::ErasesElement && log.len() == 2 {
            log[1] = Value::Null;
        }
        log.push(element.clone());
        write(cx, &format!("log/{key}"), json!(log)).await?;
        Ok(log.len() - 1)
    }

    async fn commit(&self, cx: &Context, offsets: &Value) -> Result<()> {
        match self.flaw {
            Flaw::ReplacesCommits => drop(write(cx, "done", offsets.clone()).await?),
            Flaw::IgnoresRefusal => drop(
                call(
                    cx,
                    json!({ "type": "cas", "key": "done", "from": 0, "to": offsets }),
                )
                .await,
            ),
            _ => self
                .commits
                .borrow_mut()
                .extend(offsets.as_object().unwrap().clone()),
        }
        Ok(())
    }

    async fn poll(&self, cx: &Context, offsets: &Value) -> Value {
        let mut logs = json!({});
        for (key, from) in offsets.as_object().unwrap() {
            let pairs = list(cx, key)
                .await
                .into_iter()
                .enumerate()
                .skip(from.as_u64().unwrap() as usize)
                .filter(|pair| !pair.1.is_null());
            let copies = |offset| 1 + usize::from(self.flaw == Flaw::RepeatsMessage && offset == 1);
            let pairs = Vec::from_iter(pairs.flat_map(|pair| vec![json!(pair); copies(pair.0)]));
            if !pairs.is_empty() {
                logs[key] = pairs.into();
            }
        }
        logs
    }
}

impl Node for Store {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, cx: &Context) -> Result<Value> {
        let increment = request["delta"]
            .as_i64()
            .unwrap_or((self.flaw == Flaw::ShedsLoad).into());
        let count = self.count.replace_with(|count| *count + increment) + increment;
        let kind = request["type"].as_str().unwrap().to_owned();
        let mut reply = json!({ "type": format!("{kind}_ok") });
        match (&*kind, self.flaw) {
            (_, Flaw::ShedsLoad) if count % 50 == 0 => std::future::pending().await,
            (_, Flaw::ShedsLoad) => {
                request.as_object_mut().unwrap().remove("msg_id");
                let value = call(cx, request).await?["value"].take();
                if kind == "read" {
                    reply["value"] = value;
                }
            }
            ("add", _) => drop(write(cx, "sum", count.into()).await?),
            ("read", _) => reply["value"] = read(cx, "sum").await.as_i64().unwrap_or(0).into(),
            ("send", _) => {
                reply["offset"] = self
                    .append(cx, request["key"].as_str().unwrap(), &request["msg"])
                    .await?
                    .into()
            }
            ("poll", _) => reply["msgs"] = self.poll(cx, &request["offsets"]).await,
            ("commit_offsets", _) => self.commit(cx, &request["offsets"]).await?,
            ("txn", _) => {
                for step in request["txn"].as_array_mut().unwrap() {
                    let key = step[1].to_string();
                    if step[0] == "r" {
                        step[2] = list(cx, &key)
                            .await
                            .into_iter()
                            .filter(|element| !element.is_null())
                            .collect();
                    } else {
                        self.append(cx, &key, &step[2]).await?;
                    }
                }
                reply["txn"] = request["txn"].take();
            }
            _ => {
                reply["offsets"] = match read(cx, "done").await {
                    Value::Null => json!(*self.commits.borrow()),
                    offsets => offsets,
                }
            }
        }
        cx.log(&format!("answers the {kind} of {}", cx.sender()));
        Ok(reply)
    }
}

fn simulate(flaw: Flaw, load: Load) -> Run {
    Simulation::new(1)
        .nodes(2, move |_: &Context| Store {
            flaw,
            count: RefCell::default(),
            commits: RefCell::default(),
        })
        .check_convergence()
        .record_all_messages()
        .run(load)
}

/// Returns runs that print this module's kinds of sentences.
pub(crate) fn audited_runs() -> Vec<Run> {
    let load = || Load::of(Kafka).rate(200.0).time_limit(secs(1));
    [
        Flaw::ReplacesCommits,
        Flaw::RepeatsMessage,
        Flaw::ErasesElement,
    ]
    .map(|flaw| simulate(flaw, load()))
    .into()
}

fn explain(flaw: Flaw, load: Load) -> Explanation {
    let run = simulate(flaw, load.rate(200.0).time_limit(secs(3)));
    assert_truthful(&run);
    run.explained_results()
        .diagnosis()
        .expect("the run has an explanation")
        .clone()
}

#[test]
fn overwritten_value_is_followed_through_the_service() {
    for (flaw, load) in [
        (Flaw::ReplacesCommits, Load::of(Kafka)),
        (Flaw::ErasesElement, Load::of(Kafka)),
        (Flaw::ErasesElement, Load::of(TxnListAppend)),
        (Flaw::WritesOwnSum, Load::of(GCounter)),
    ] {
        let story = explain(flaw, load);
        let accesses = story
            .events
            .iter()
            .filter(|event| event.text.ends_with("of lin-kv."));
        let verbs = Vec::from_iter(accesses.filter_map(|access| access.text.split(' ').nth(1)));
        assert!(
            story.cause_name.is_some() && verbs.ends_with(&["wrote", "wrote", "read"]),
            "{flaw:?}: {}",
            story.to_json()
        );
    }
}

#[test]
fn refused_commit_is_blamed_on_the_refusal() {
    assert_eq!(
        explain(Flaw::IgnoresRefusal, Load::of(Kafka)).cause_name,
        Some("ignored-refusal")
    );
}

/// A counter whose `add` fails to take a lock, and still counts. A shared cell stands for its background writes.
struct BufferingCounter {
    sum: Rc<Cell<i64>>,
    /// The nodes whose reads are one too low.
    wrong_nodes: &'static [&'static str],
}

impl Node for BufferingCounter {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let Some(delta) = request["delta"].as_i64() else {
            let error = i64::from(self.wrong_nodes.iter().any(|node| cx.id() == *node));
            return Ok(json!({ "type": "read_ok", "value": self.sum.get() - error }));
        };
        let lock = json!({ "type": "cas", "key": "lock", "from": 0, "to": 1 });
        assert!(call(cx, lock).await.is_err());
        self.sum.update(|sum| sum + delta);
        Ok(json!({ "type": "add_ok" }))
    }
}

#[test]
fn refusal_is_not_blamed_if_another_node_has_the_whole_sum() {
    let cause = |wrong_nodes: &'static [&'static str]| {
        let sum = Rc::new(Cell::new(0));
        let run = Simulation::new(1)
            .nodes(2, move |_: &Context| BufferingCounter {
                sum: sum.clone(),
                wrong_nodes,
            })
            .record_all_messages()
            .run_once(Load::of(GCounter).rate(20.0).time_limit(secs(2)));
        run.explained_results().diagnosis().unwrap().cause_name
    };
    assert_eq!(cause(&["n0", "n1"]), Some("ignored-refusal"));
    assert_eq!(cause(&["n1"]), None);
}

#[test]
fn commit_without_a_service_shows_both_requests() {
    let lines = explain(Flaw::LocalCommits, Load::of(Kafka)).lines();
    assert!(
        lines[0].contains("commit_offsets_ok") && lines[1].contains("list_committed_offsets_ok"),
        "{lines:#?}"
    );
}

#[test]
fn repeated_message_is_not_called_out_of_order() {
    let story = explain(Flaw::RepeatsMessage, Load::of(Kafka));
    assert!(
        story.claim.contains("repeated message") && story.lines().concat().contains("(2 times)"),
        "{}",
        story.to_json()
    );
}

#[test]
fn forwards_of_different_clients_are_not_retries() {
    let run = simulate(
        Flaw::ShedsLoad,
        Load::of(LinKv).rate(100.0).time_limit(secs(30)),
    );
    assert!(
        run.warnings()
            .iter()
            .any(|warning| warning.kind.name() == "unanswered-request")
    );
    assert_truthful(&run);
    let results = run.explained_results();
    let story = results.diagnosis().unwrap();
    assert_eq!(story.anomaly, "timeouts");
    assert_eq!(story.cause, None);
}

#[test]
fn audit_rejects_altered_sentences() {
    let mut record = Record::of(&simulate(
        Flaw::WritesOwnSum,
        Load::of(GCounter).rate(20.0).time_limit(secs(2)),
    ));
    let story = format!("{:#}", record.results["story"]);
    for (truth, lie) in [
        ("instead of ", "instead of 1"),
        (" wrote ", " wrote 1"),
        ("\"message\": ", "\"message\": 9"),
        (" read ", " never saw "),
    ] {
        record.results["story"] = story.replace(truth, lie).parse().unwrap();
        assert!(!objections_to(&record).is_empty(), "{lie}");
    }
}

#[test]
#[ignore = "audits the stored run in the directory EDDY_AUDIT"]
fn stored_run_is_truthful_on_demand() {
    let directory = std::env::var("EDDY_AUDIT").expect("EDDY_AUDIT names a stored run");
    assert_eq!(objections_to(&Record::read(directory.as_ref())), [""; 0]);
}
