//! End-to-end tests of the storage workloads (sets, counters, transactions, logs and registers). Each test runs a
//! workload's generator and checker against small nodes that are correct by construction. A failure therefore indicates
//! a bug in the test harness.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use eddy_harness::check::Verdict;
use eddy_harness::history::Kind;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::workload::{self, AnyWorkload};
use glomers::prelude::*;
use serde_json::json;

/// A node that computes each reply with a stateful closure.
struct ClosureNode<F>(RefCell<F>);

impl<F: FnMut(&Value) -> Value + 'static> Node for ClosureNode<F> {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, _: &Context) -> Result<Value> {
        let mut reply = (self.0.borrow_mut())(&request);
        if reply.get("type").is_none() {
            reply["type"] = json!(format!("{}_ok", request_type(&request)));
        }
        Ok(reply)
    }
}

fn request_type(request: &Value) -> &str {
    request["type"].as_str().expect("a request has a type")
}

/// Runs a workload against a single node. `make_handler` creates the closure that answers the node's requests.
fn run_single_node<F>(load: Load, seed: eddy_harness::seed::Seed, make_handler: fn() -> F) -> Run
where
    F: FnMut(&Value) -> Value + 'static,
{
    let run = Simulation::new(seed)
        .nodes(1, move |_: &Context| {
            ClosureNode(RefCell::new(make_handler()))
        })
        .run(load);
    assert!(run.failure().is_none(), "{:?}", run.failure());
    assert_eq!(run.protocol_violations(), 0);
    run
}

/// Asserts that all operations succeeded and that the verdict is not invalid. Operations whose `:f` is in `exceptions`
/// need not succeed.
fn assert_ok_except(run: &Run, exceptions: &[&str]) {
    for operation in run.history().clients() {
        let is_exempt = exceptions.contains(&operation.f.as_ref());
        let is_invoke_or_ok = matches!(operation.kind, Kind::Invoke | Kind::Ok);
        assert!(is_invoke_or_ok || is_exempt, "{operation:?}");
    }
    assert_ne!(run.verdict(), Verdict::Invalid);
}

#[test]
fn g_set_workload_accepts_a_correct_set() {
    let make_handler = || {
        let mut elements = BTreeSet::new();
        move |request: &Value| match request_type(request) {
            "add" => {
                elements.insert(request["element"].as_u64());
                json!({})
            }
            _ => json!({ "value": elements }),
        }
    };
    for_seeds(5, |seed| {
        let run = run_single_node(Load::of(workload::GSet).rate(50.0), seed, make_handler);
        assert_ok_except(&run, &[]);
        run.assert_valid();
    });
}

#[test]
fn counter_workloads_accept_a_correct_counter() {
    let make_handler = || {
        let mut sum = 0;
        move |request: &Value| match request_type(request) {
            "add" => {
                sum += request["delta"].as_i64().expect("an integer");
                json!({})
            }
            _ => json!({ "value": sum }),
        }
    };
    let workloads: [AnyWorkload; 2] = [Arc::new(workload::GCounter), Arc::new(workload::PnCounter)];
    for workload in workloads {
        for_seeds(5, |seed| {
            let run = run_single_node(
                Load::of_any(workload.clone()).rate(50.0),
                seed,
                make_handler,
            );
            assert_ok_except(&run, &[]);
            run.assert_valid();
        });
    }
}

#[test]
fn serial_transactions_are_accepted() {
    let make_handler = || {
        let mut store = BTreeMap::<String, Value>::new();
        move |request: &Value| {
            let micro_ops = request["txn"].as_array().expect("a list").iter();
            let results = micro_ops.map(|micro_op| {
                let value = store.entry(micro_op[1].to_string()).or_default();
                match micro_op[0].as_str() {
                    Some("r") => return json!(["r", micro_op[1], value]),
                    Some("w") => *value = micro_op[2].clone(),
                    _ if value.is_null() => *value = json!([micro_op[2]]),
                    _ => value
                        .as_array_mut()
                        .expect("a list")
                        .push(micro_op[2].clone()),
                }
                micro_op.clone()
            });
            json!({ "txn": results.collect::<Vec<_>>() })
        }
    };
    let workloads: [AnyWorkload; 2] = [
        Arc::new(workload::TxnListAppend),
        Arc::new(workload::TxnRwRegister),
    ];
    for workload in workloads {
        for_seeds(5, |seed| {
            let run = run_single_node(
                Load::of_any(workload.clone()).rate(100.0).concurrency(4),
                seed,
                make_handler,
            );
            assert_ok_except(&run, &[]);
        });
    }
}

#[test]
fn kafka_workload_polls_every_message_and_accepts_correct_logs() {
    let make_handler = || {
        let mut logs = BTreeMap::<String, Vec<Value>>::new();
        let mut committed_offsets = BTreeMap::<String, Value>::new();
        move |request: &Value| match request_type(request) {
            "send" => {
                let key = request["key"].as_str().expect("a key").to_owned();
                let log = logs.entry(key).or_default();
                log.push(json!([log.len(), request["msg"]]));
                json!({ "offset": log.len() - 1 })
            }
            "poll" => {
                let offsets = request["offsets"].as_object().expect("an object");
                let polled_messages = offsets.iter().filter_map(|(key, start_offset)| {
                    let start_offset = start_offset.as_u64().expect("an offset") as usize;
                    let messages = logs
                        .get(key)?
                        .get(start_offset..)
                        .filter(|tail| !tail.is_empty())?;
                    Some((key, messages))
                });
                json!({ "msgs": polled_messages.collect::<BTreeMap<_, _>>() })
            }
            "commit_offsets" => {
                let offsets = request["offsets"].as_object().expect("an object");
                committed_offsets.extend(offsets.clone());
                json!({})
            }
            _ => json!({ "offsets": committed_offsets }),
        }
    };
    for_seeds(5, |seed| {
        let load = Load::of(workload::Kafka).rate(200.0).concurrency(4);
        let run = run_single_node(load, seed, make_handler);
        assert_ok_except(&run, &["crash"]);
        run.assert_valid();
        // The final phase starts after 20 s (a 10 s main phase and 10 s for recovery). It should end within a second,
        // as soon as every client has polled every message.
        let last_entry = run.history().iter().last().expect("operations");
        assert_eq!((last_entry.f.as_ref(), last_entry.kind), ("poll", Kind::Ok));
        assert!(last_entry.time < secs(21), "{last_entry:?}");
    });
}

/// A node that forwards every request to the `lin-kv` service.
struct Proxy;

impl Node for Proxy {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, mut request: Value, cx: &Context) -> Result<Value> {
        if let Some(request) = request.as_object_mut() {
            request.remove("msg_id");
        }
        let mut reply: Value = cx.call("lin-kv", &request).await?;
        if let Some(reply) = reply.as_object_mut() {
            reply.remove("in_reply_to");
        }
        Ok(reply)
    }
}

#[test]
fn lin_kv_workload_accepts_nodes_that_forward_to_the_service() {
    for_seeds(5, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, |_: &Context| Proxy)
            .latency(Latency::exponential(ms(5)))
            .run(Load::of(workload::LinKv).rate(100.0).concurrency(12));
        assert!(run.failure().is_none(), "{:?}", run.failure());
        assert_eq!(run.protocol_violations(), 0);
        // A compare-and-set fails if the key has a different value, and a read fails if the key does not exist.
        assert_ok_except(&run, &["cas", "read"]);
        let errors = run.history().clients().filter_map(|op| op.error.as_ref());
        for error in errors {
            let name = error.as_seq().and_then(|error| error[0].as_keyword());
            assert!(
                matches!(name, Some("precondition-failed" | "key-does-not-exist")),
                "{error}"
            );
        }
        // Each operation needs two server messages: the node's request to `lin-kv`, and the service's reply.
        assert!((1.8..2.2).contains(&run.messages_per_op()));
    });
}
