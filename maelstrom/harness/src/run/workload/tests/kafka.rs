//! Tests the kafka workload by running it against a stub node that keeps its logs in memory.
//!
//! The arguments of `settings` are the number of nodes, the number of client threads, and the rate in ops/s.

use std::collections::BTreeSet;

use super::*;

/// A node with one log per key. Offsets start at 0. By default, the node behaves correctly.
#[derive(Default)]
struct StubNode {
    logs: BTreeMap<String, Vec<Json>>,
    committed: BTreeMap<String, Json>,
    /// The number of requests received, by type.
    request_counts: BTreeMap<String, usize>,
    /// Whether polls omit the last message of each key.
    withholds_last: bool,
}

impl StubNode {
    fn handle(&mut self, request: &Json) -> Json {
        let kind = request["type"].as_str().expect("a type");
        *self.request_counts.entry(kind.to_owned()).or_default() += 1;
        let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": 1 });
        match kind {
            "send" => {
                let log = self.logs.entry(string_value(&request["key"])).or_default();
                log.push(request["msg"].clone());
                reply["offset"] = json!(log.len() - 1);
            }
            "poll" => {
                let offsets = request["offsets"].as_object().expect("offsets");
                let logs = offsets.iter().filter_map(|(key, from)| {
                    let log = self.read(key, from.as_u64().expect("an offset") as usize);
                    (!log.is_empty()).then(|| (key.clone(), Json::Array(log)))
                });
                reply["msgs"] = Json::Object(logs.collect());
            }
            "commit_offsets" => {
                for (key, offset) in request["offsets"].as_object().expect("offsets") {
                    self.committed.insert(key.clone(), offset.clone());
                }
            }
            _ => {
                let keys = request["keys"]
                    .as_array()
                    .expect("keys")
                    .iter()
                    .map(string_value);
                let offsets =
                    keys.filter_map(|key| Some((key.clone(), self.committed.get(&key)?.clone())));
                reply["offsets"] = Json::Object(offsets.collect());
            }
        }
        reply
    }

    fn read(&self, key: &str, from: usize) -> Vec<Json> {
        let log = self.logs.get(key).map_or(&[][..], Vec::as_slice);
        let end = log.len() - usize::from(self.withholds_last && !log.is_empty());
        (from..end)
            .map(|offset| json!([offset, log[offset]]))
            .collect()
    }
}

fn string_value(value: &Json) -> String {
    value.as_str().expect("a string").to_owned()
}

fn assigned_keys(assign: &Operation) -> Vec<String> {
    let keys = assign.value.as_seq().expect("a list").iter();
    keys.map(|key| key.as_str().expect("keys are strings").to_owned())
        .collect()
}

fn extra_field<'a>(op: &'a Operation, name: &str) -> Option<&'a Value> {
    op.extra
        .iter()
        .find(|(key, _)| key == name)
        .map(|(_, value)| value)
}

/// Splits the invocations into those of the main phase and those of the final phase. `seconds` is the length of the
/// main phase.
fn split_phases(history: &History, seconds: u64) -> (Vec<&Operation>, Vec<&Operation>) {
    // The phases are separated by a recovery period of 10 s. Split in the middle of that period.
    let split_time = Duration::from_secs(seconds + 5);
    invocations(history).partition(|op| op.time < split_time)
}

fn run_with_correct_node(settings: Settings, seconds: u64) -> (History, StubNode) {
    let mut stub = StubNode::default();
    let history = run(&Kafka, settings, seconds, |_, request| {
        Some(stub.handle(request))
    });
    (history, stub)
}

fn count_ops(ops: &[&Operation], f: &str) -> usize {
    ops.iter().filter(|op| op.f == f).count()
}

#[test]
fn operation_mix_has_expected_ratios() {
    let (history, _) = run_with_correct_node(settings(1, 8, 1000.0), 40);
    let (main_phase, _) = split_phases(&history, 40);
    let sends = count_ops(&main_phase, "send");
    let polls = count_ops(&main_phase, "poll");
    let assigns = count_ops(&main_phase, "assign");
    assert_fraction(
        assigns,
        main_phase.len() - count_ops(&main_phase, "crash"),
        1.0 / 64.0,
    );
    // The generator samples sends and polls equally often. But each key gets at most 16 sends. When the generator
    // samples a 17th send, it discards that send and replaces the key. On average, there are therefore 17 polls for
    // every 16 sends.
    assert_fraction(polls, sends + polls, 17.0 / 33.0);
}

/// An `assign` normally names one key. A *catch-up* `assign` also names the *unseen* keys, which are the keys that
/// still have unpolled messages. The operation lists those keys in its `unseen` field.
#[test]
fn one_third_of_assign_ops_include_unpolled_keys() {
    let (history, _) = run_with_correct_node(settings(1, 4, 500.0), 100);
    let (main_phase, _) = split_phases(&history, 100);
    let assigns: Vec<_> = main_phase.iter().filter(|op| op.f == "assign").collect();
    let mut catch_up_count = 0;
    for assign in &assigns {
        let Some(unseen) = extra_field(assign, "unseen") else {
            assert_eq!(assigned_keys(assign).len(), 1);
            continue;
        };
        catch_up_count += 1;
        let key_set: BTreeSet<_> = assigned_keys(assign).into_iter().collect();
        assert_eq!(key_set.len(), assigned_keys(assign).len(), "no key twice");
        let unseen = unseen.as_map().expect("a map");
        assert!(unseen.keys().all(|key| key_set.contains(&key.to_string())));
        assert!(key_set.len() - unseen.len() <= 1);
        for offsets in unseen.values() {
            let offset = |name| {
                offsets
                    .get(name)
                    .and_then(Value::as_int)
                    .expect("an offset")
            };
            assert!(offset("polled") < offset("sent"), "{offsets}");
        }
    }
    assert_fraction(catch_up_count, assigns.len(), 1.0 / 3.0);
}

/// The messages for each key are numbered consecutively. The generator sometimes postpones a `send` to make room for an
/// `assign`. A gap in the numbers would mean that the generator forgot a postponed `send`.
#[test]
fn sent_messages_have_no_gaps() {
    let (history, _) = run_with_correct_node(settings(1, 4, 500.0), 60);
    let (main_phase, _) = split_phases(&history, 60);
    let mut last_messages = BTreeMap::<String, i64>::new();
    for op in main_phase.iter().filter(|op| op.f == "send") {
        let micro_op = op
            .value
            .as_seq()
            .and_then(|micro_ops| micro_ops[0].as_seq())
            .expect("a micro-operation");
        let key = micro_op[1].as_str().expect("a key").to_owned();
        let message = micro_op[2].as_int().expect("an integer");
        let previous = last_messages.insert(key, message).unwrap_or(0);
        assert_eq!(message, previous + 1, "messages are 1, 2, 3, … per key");
    }
}

#[test]
fn each_client_crashes_every_30_seconds_on_average() {
    let (history, _) = run_with_correct_node(settings(1, 20, 100.0), 300);
    let (main_phase, _) = split_phases(&history, 300);
    let crashes: Vec<_> = main_phase.iter().filter(|op| op.f == "crash").collect();
    // Each of the 20 clients crashes every 30 s on average, so some client crashes every 1.5 s. That makes about 200
    // crashes in 300 s. The time between two crashes is uniformly distributed in [0 s, 3 s).
    assert!(
        (170..230).contains(&crashes.len()),
        "{} crashes",
        crashes.len()
    );
    assert!(crashes[0].time < Duration::from_secs(1));
    assert!(
        crashes
            .windows(2)
            .all(|pair| pair[1].time - pair[0].time < Duration::from_millis(3200))
    );
    assert!(crashes.iter().all(|op| op.value.is_nil()));
}

#[test]
fn total_rate_matches_the_setting() {
    let (history, _) = run_with_correct_node(settings(1, 20, 100.0), 100);
    let (main_phase, _) = split_phases(&history, 100);
    assert!(
        (9_500..10_500).contains(&main_phase.len()),
        "{} operations",
        main_phase.len()
    );
}

#[test]
fn every_thread_rereads_all_logs_in_final_phase() {
    let (history, stub) = run_with_correct_node(settings(1, 4, 200.0), 10);
    let (_, final_phase) = split_phases(&history, 10);
    for thread in 0..4 {
        let thread_ops: Vec<_> = final_phase
            .iter()
            .filter(|op| thread_of(op, 4) == thread)
            .collect();
        assert_eq!(
            thread_ops
                .iter()
                .map(|op| op.f.as_ref())
                .collect::<Vec<_>>(),
            ["crash", "assign", "poll"]
        );
        let mut expected: Vec<u64> = stub
            .logs
            .keys()
            .map(|key| key.parse().expect("a number"))
            .collect();
        expected.sort_unstable();
        let assigned: Vec<u64> = assigned_keys(thread_ops[1])
            .iter()
            .map(|key| key.parse().expect("a number"))
            .collect();
        assert_eq!(assigned, expected);
        assert_eq!(
            extra_field(thread_ops[1], "seek-to-beginning?"),
            Some(&Value::Bool(true))
        );
        assert_eq!(extra_field(thread_ops[2], "poll-ms"), Some(&1000.into()));
        let polled = history
            .completion(thread_ops[2])
            .expect("polls end")
            .value
            .as_seq()
            .and_then(|micro_ops| micro_ops[0].as_seq())
            .expect("a micro-operation");
        let messages: usize = polled[1]
            .as_map()
            .expect("a map")
            .values()
            .map(|log| log.as_seq().expect("a list").len())
            .sum();
        assert_eq!(messages, stub.logs.values().map(Vec::len).sum::<usize>());
    }
}

/// The node omits each key's last message from its poll replies, so the clients never reach the end of the logs.
#[test]
fn lagging_client_keeps_polling_until_the_time_limit() {
    let mut stub = StubNode {
        withholds_last: true,
        ..StubNode::default()
    };
    let node = |_: usize, request: &Json| Some(stub.handle(request));
    let history = run(&Kafka, settings(1, 4, 200.0), 10, node);
    let (_, final_phase) = split_phases(&history, 10);
    assert_eq!(
        (
            count_ops(&final_phase, "crash"),
            count_ops(&final_phase, "assign")
        ),
        (4, 4)
    );
    let polls = count_ops(&final_phase, "poll");
    assert!(
        (150..250).contains(&polls),
        "{polls} polls of 4 threads in 10 s"
    );
    // The main phase, the recovery period and the final phase each last 10 s.
    let last = final_phase.last().expect("polls").time;
    assert!(
        last < Duration::from_secs(31) && last > Duration::from_secs(29),
        "{last:?}"
    );
}

#[test]
fn final_phase_is_empty_if_no_offsets_are_known() {
    let failing_node =
        |_: usize, _: &Json| Some(json!({ "type": "error", "code": 11, "text": "no" }));
    let history = run(&Kafka, settings(1, 4, 200.0), 5, failing_node);
    assert!(split_phases(&history, 5).1.is_empty());
}

#[test]
fn only_nonempty_polls_trigger_a_commit() {
    let (history, stub) = run_with_correct_node(settings(1, 2, 100.0), 20);
    let nonempty_polls = history.iter().filter(|op| {
        op.f == "poll" && op.kind == Kind::Ok && op.value.to_string() != "[[:poll {}]]"
    });
    assert_eq!(
        stub.request_counts["commit_offsets"],
        nonempty_polls.count()
    );
    assert_eq!(
        stub.request_counts["poll"],
        count_by_function(&history)["poll"]
    );
}
