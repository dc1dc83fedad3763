//! Tests of the kafka workload against in-memory logs.

use std::collections::BTreeSet;

use super::*;

/// A correct node with one log per key and offsets that start at 0.
#[derive(Default)]
struct Logs {
    logs: BTreeMap<String, Vec<Json>>,
    committed: BTreeMap<String, Json>,
    /// Requests seen, by type.
    calls: BTreeMap<String, usize>,
    /// Whether polls omit the last message of each key.
    withholds_last: bool,
}

impl Logs {
    fn answer(&mut self, request: &Json) -> Json {
        let kind = request["type"].as_str().expect("a type");
        *self.calls.entry(kind.to_owned()).or_default() += 1;
        let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": 1 });
        match kind {
            "send" => {
                let log = self.logs.entry(text(&request["key"])).or_default();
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
                let keys = request["keys"].as_array().expect("keys").iter().map(text);
                let found =
                    keys.filter_map(|key| Some((key.clone(), self.committed.get(&key)?.clone())));
                reply["offsets"] = Json::Object(found.collect());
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

fn text(value: &Json) -> String {
    value.as_str().expect("a string").to_owned()
}

fn keys(assign: &Operation) -> Vec<String> {
    let keys = assign.value.as_seq().expect("a list").iter();
    keys.map(|key| key.as_str().expect("keys are strings").to_owned())
        .collect()
}

fn extra<'a>(op: &'a Operation, name: &str) -> Option<&'a Value> {
    op.extra
        .iter()
        .find(|(key, _)| key == name)
        .map(|(_, value)| value)
}

/// Splits the invocations into the main phase, which lasts `seconds`, and the final phase.
fn split(history: &History, seconds: u64) -> (Vec<&Operation>, Vec<&Operation>) {
    let end = Duration::from_secs(seconds + 5);
    invocations(history).partition(|op| op.time < end)
}

fn run_with_correct_node(settings: Settings, seconds: u64) -> (History, Logs) {
    let mut logs = Logs::default();
    let history = run(&Kafka, settings, seconds, |_, request| {
        Some(logs.answer(request))
    });
    (history, logs)
}

fn count(ops: &[&Operation], f: &str) -> usize {
    ops.iter().filter(|op| op.f == f).count()
}

#[test]
fn one_in_64_operations_is_an_assign_and_the_rest_are_sends_and_polls() {
    let (history, _) = run_with_correct_node(settings(1, 8, 1000.0), 40);
    let (main, _) = split(&history, 40);
    let (sends, polls, assigns) = (
        count(&main, "send"),
        count(&main, "poll"),
        count(&main, "assign"),
    );
    assert_fraction(assigns, main.len() - count(&main, "crash"), 1.0 / 64.0);
    // A write to an exhausted key is resampled. With 16 writes per key, 17 of 33 operations are reads.
    assert_fraction(polls, sends + polls, 17.0 / 33.0);
}

#[test]
fn one_in_three_assigns_includes_the_unpolled_keys() {
    let (history, _) = run_with_correct_node(settings(1, 4, 500.0), 100);
    let (main, _) = split(&history, 100);
    let assigns: Vec<_> = main.iter().filter(|op| op.f == "assign").collect();
    let mut catching_up = 0;
    for assign in &assigns {
        let Some(unseen) = extra(assign, "unseen") else {
            assert_eq!(keys(assign).len(), 1);
            continue;
        };
        catching_up += 1;
        let assigned: BTreeSet<_> = keys(assign).into_iter().collect();
        assert_eq!(assigned.len(), keys(assign).len(), "no key twice");
        let unseen = unseen.as_map().expect("a map");
        assert!(unseen.keys().all(|key| assigned.contains(&key.to_string())));
        assert!(assigned.len() - unseen.len() <= 1);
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
    assert_fraction(catching_up, assigns.len(), 1.0 / 3.0);
}

#[test]
fn operation_postponed_by_an_assign_is_not_lost() {
    let (history, _) = run_with_correct_node(settings(1, 4, 500.0), 60);
    let (main, _) = split(&history, 60);
    let mut last = BTreeMap::<String, i64>::new();
    for op in main.iter().filter(|op| op.f == "send") {
        let step = op
            .value
            .as_seq()
            .and_then(|steps| steps[0].as_seq())
            .expect("a step");
        let key = step[1].as_str().expect("a key").to_owned();
        let message = step[2].as_int().expect("an integer");
        let previous = last.insert(key, message).unwrap_or(0);
        assert_eq!(message, previous + 1, "messages are 1, 2, 3, … per key");
    }
}

#[test]
fn each_client_crashes_every_30_seconds_on_average() {
    let (history, _) = run_with_correct_node(settings(1, 20, 100.0), 300);
    let (main, _) = split(&history, 300);
    let crashes: Vec<_> = main.iter().filter(|op| op.f == "crash").collect();
    // Gaps are uniform in [0, 3 s).
    assert!(
        (170..230).contains(&crashes.len()),
        "{} crashes",
        crashes.len()
    );
    assert!(crashes[0].time < Duration::from_secs(1));
    assert!(
        crashes
            .windows(2)
            .all(|two| two[1].time - two[0].time < Duration::from_millis(3200))
    );
    assert!(crashes.iter().all(|op| op.value.is_nil()));
}

#[test]
fn total_rate_matches_the_setting() {
    let (history, _) = run_with_correct_node(settings(1, 20, 100.0), 100);
    let (main, _) = split(&history, 100);
    assert!(
        (9_500..10_500).contains(&main.len()),
        "{} operations",
        main.len()
    );
}

#[test]
fn in_the_final_phase_every_thread_crashes_and_reads_all_keys_from_the_beginning() {
    let (history, logs) = run_with_correct_node(settings(1, 4, 200.0), 10);
    let (_, final_phase) = split(&history, 10);
    for thread in 0..4 {
        let thread_ops = final_phase.iter().filter(|op| thread_of(op, 4) == thread);
        let thread_ops: Vec<_> = thread_ops.collect();
        assert_eq!(
            thread_ops
                .iter()
                .map(|op| op.f.as_ref())
                .collect::<Vec<_>>(),
            ["crash", "assign", "poll"]
        );
        let mut expected: Vec<u64> = logs
            .logs
            .keys()
            .map(|key| key.parse().expect("a number"))
            .collect();
        expected.sort_unstable();
        let assigned: Vec<u64> = keys(thread_ops[1])
            .iter()
            .map(|key| key.parse().expect("a number"))
            .collect();
        assert_eq!(assigned, expected);
        assert_eq!(
            extra(thread_ops[1], "seek-to-beginning?"),
            Some(&Value::Bool(true))
        );
        assert_eq!(extra(thread_ops[2], "poll-ms"), Some(&1000.into()));
        let polled = history.completion(thread_ops[2]).expect("polls end");
        let polled = polled
            .value
            .as_seq()
            .and_then(|steps| steps[0].as_seq())
            .expect("a step");
        let messages = polled[1].as_map().expect("a map").values();
        let messages: usize = messages
            .map(|log| log.as_seq().expect("a list").len())
            .sum();
        assert_eq!(messages, logs.logs.values().map(Vec::len).sum::<usize>());
    }
}

#[test]
fn client_that_cannot_catch_up_polls_every_200_ms_until_the_time_limit() {
    let mut logs = Logs {
        withholds_last: true,
        ..Logs::default()
    };
    let answer = |_: usize, request: &Json| Some(logs.answer(request));
    let history = run(&Kafka, settings(1, 4, 200.0), 10, answer);
    let (_, final_phase) = split(&history, 10);
    assert_eq!(
        (count(&final_phase, "crash"), count(&final_phase, "assign")),
        (4, 4)
    );
    let polls = count(&final_phase, "poll");
    assert!(
        (150..250).contains(&polls),
        "{polls} polls of 4 threads in 10 s"
    );
    let last = final_phase.last().expect("polls").time;
    assert!(
        last < Duration::from_secs(31) && last > Duration::from_secs(29),
        "{last:?}"
    );
}

#[test]
fn there_is_no_final_phase_where_no_offsets_are_known() {
    let refuse = |_: usize, _: &Json| Some(json!({ "type": "error", "code": 11, "text": "no" }));
    let history = run(&Kafka, settings(1, 4, 200.0), 5, refuse);
    assert!(split(&history, 5).1.is_empty());
}

#[test]
fn only_a_poll_with_data_is_followed_by_a_commit() {
    let (history, logs) = run_with_correct_node(settings(1, 2, 100.0), 20);
    let with_data = history.iter().filter(|op| {
        op.f == "poll" && op.kind == Kind::Ok && op.value.to_string() != "[[:poll {}]]"
    });
    assert_eq!(logs.calls["commit_offsets"], with_data.count());
    assert_eq!(logs.calls["poll"], functions(&history)["poll"]);
}
