//! Tests that a failure shows the exchange behind its request, although no detector knows the bug.

use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{GCounter, GSet};
use glomers::prelude::*;
use story_audit::{Record, assert_truthful, objections_to};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Flaw {
    /// The handler of the tenth addition gets an error from a service, logs it, and never replies.
    GivesUp,
    /// The tenth addition waits for a service, and is then acknowledged without being counted.
    Forgets,
    /// The tenth read returns an impossible sum, which only a warning notices.
    Exaggerates,
}

struct Counter {
    flaw: Flaw,
    sum: RefCell<i64>,
    count: RefCell<u32>,
}

impl Counter {
    fn is_tenth(&self) -> bool {
        self.count.replace_with(|count| *count + 1) == 9
    }
}

impl Node for Counter {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let Some(delta) = request["delta"].as_i64() else {
            let is_wrong = self.flaw == Flaw::Exaggerates && self.is_tenth();
            let value = if is_wrong { 9999 } else { *self.sum.borrow() };
            return Ok(json!({ "type": "read_ok", "value": value }));
        };
        cx.log(&format!("adding {delta}"));
        if delta != 0 && self.flaw != Flaw::Exaggerates && self.is_tenth() {
            let read = json!({ "type": "read", "key": "missing" });
            let result = cx.call_within::<Value>(secs(1), "lin-kv", &read).await;
            if result.is_err() && self.flaw == Flaw::GivesUp {
                cx.log("giving up");
                std::future::pending::<()>().await;
            }
        } else {
            *self.sum.borrow_mut() += delta;
        }
        Ok(json!({ "type": "add_ok" }))
    }
}

fn cluster(flaw: Flaw, node_count: usize) -> Simulation {
    Simulation::new(1)
        .nodes(node_count, move |_: &Context| Counter {
            flaw,
            sum: RefCell::default(),
            count: RefCell::default(),
        })
        .latency(Latency::constant(ms(5)))
        .record_all_messages()
}

fn run(cluster: Simulation) -> Run {
    cluster.run(Load::of(GCounter).rate(50.0).time_limit(secs(8)))
}

/// Asserts that the exchange is true and short, and has lines with these parts in this order.
pub(crate) fn assert_shows(run: &Run, parts: &[&str]) {
    assert_truthful(run);
    let lines = run.explained_results().exchange().lines();
    let events = lines.iter().filter(|line| !line.ends_with(" more"));
    assert!(events.count() <= 14, "{lines:#?}");
    assert!(
        lines.iter().all(|line| line.chars().count() <= 100),
        "{lines:#?}"
    );
    let mut rest = lines.iter();
    for part in parts {
        assert!(rest.any(|line| line.contains(part)), "{part}: {lines:#?}");
    }
}

#[test]
fn unanswered_request_shows_the_error_and_the_log_line_that_followed_it() {
    let parts = ["← no reply", "code=20", "n0 logged: giving up"];
    assert_shows(&run(cluster(Flaw::GivesUp, 1)), &parts);
}

#[test]
fn wrong_sum_shows_the_addition_after_which_no_read_matched() {
    let parts = [" add ", "code=20", "add_ok", "read_ok"];
    assert_shows(&run(cluster(Flaw::Forgets, 1)), &parts);
}

#[test]
fn warning_that_proves_a_bug_shows_its_operation() {
    assert_shows(&run(cluster(Flaw::Exaggerates, 1)), &["value=9999"]);
}

#[test]
fn fault_on_a_shown_node_appears_although_it_is_not_blamed() {
    let partition = Partition::halves().between(ms(10), secs(8));
    assert_shows(
        &run(cluster(Flaw::Forgets, 2).nemesis(partition)),
        &["A partition began"],
    );
}

/// A set whose node n0 passes every element on to n1, except for the fifth.
#[derive(Default)]
struct Skipper {
    elements: RefCell<Vec<Value>>,
    add_count: RefCell<u32>,
}

impl Node for Skipper {
    type Request = Value;
    type Reply = Value;

    async fn handle(&self, request: Value, cx: &Context) -> Result<Value> {
        let kind = request["type"].as_str().unwrap();
        if kind == "read" {
            return Ok(json!({ "type": "read_ok", "value": *self.elements.borrow() }));
        }
        self.elements.borrow_mut().push(request["element"].clone());
        if kind == "add" {
            *self.add_count.borrow_mut() += 1;
            let peer = if cx.id() == "n0" { "n1" } else { "n0" };
            if peer == "n0" || *self.add_count.borrow() != 5 {
                let copy = json!({ "type": "copy", "element": request["element"] });
                cx.call_within::<Value>(secs(1), peer, &copy).await?;
            }
        }
        Ok(json!({ "type": format!("{kind}_ok") }))
    }
}

fn skipped_element() -> Run {
    Simulation::new(1)
        .nodes(2, |_: &Context| Skipper::default())
        .latency(Latency::constant(ms(5)))
        .record_all_messages()
        .run(Load::of(GSet).rate(20.0).time_limit(secs(8)))
}

#[test]
fn blamed_link_shows_both_ends_and_counts_the_rest() {
    let run = skipped_element();
    let parts = [
        "about value",
        " add ",
        "n0 → n1",
        "more",
        "n0 → n1",
        "read_ok",
    ];
    assert_shows(&run, &parts);
    let lines = run.explained_results().event_lines();
    assert!(
        !lines.iter().any(|line| line.contains("n1 → n0")),
        "{lines:#?}"
    );

    let record = Record::of(&run);
    let events = record.results["exchange"].as_array().unwrap();
    let is_shown = |id: &u64| events.iter().any(|event| event["message"] == *id);
    let since_us = record.results["subject"]["from-ms"].as_f64().unwrap() * 1e3;
    let hidden_copies = record
        .messages
        .values()
        .filter(|message| message.goes("n0", "n1") && message.is("copy"))
        .filter(|message| message.sent as f64 > since_us && !is_shown(&message.id));
    let omitted: u64 = events
        .iter()
        .filter_map(|event| event["omitted"].as_u64())
        .sum();
    assert_eq!(omitted, hidden_copies.count() as u64, "{lines:#?}");
}

/// Returns the audit's objections to a run whose exchange is altered.
fn objections_after(run: &Run, alter: impl FnOnce(&mut Vec<Value>, &Record)) -> String {
    let mut record = Record::of(run);
    let mut events = record.results["exchange"].as_array().unwrap().clone();
    alter(&mut events, &record);
    record.results["exchange"] = events.into();
    objections_to(&record).join("\n")
}

#[test]
fn audit_rejects_a_false_line() {
    let run = run(cluster(Flaw::Forgets, 1));
    for (old, new) in [
        ("→ lin-kv", "→ seq-kv"),
        ("missing", "other"),
        (" ← error", " ← no reply"),
        (r#""time-ms":"#, r#""time-ms":1"#),
    ] {
        let objections = objections_after(&run, |events, _| {
            for event in events {
                *event = event.to_string().replace(old, new).parse().unwrap();
            }
        });
        assert!(objections.contains("false: "), "{old}: {objections}");
    }
}

#[test]
fn audit_rejects_an_exchange_that_misses_its_subject() {
    let run = skipped_element();
    let is_copy = |event: &Value| event["text"].as_str().unwrap().contains("copy");

    let objections = objections_after(&run, |events, _| events.retain(|event| !is_copy(event)));
    assert!(
        objections.contains("does not show the blamed link"),
        "{objections}"
    );

    let objections = objections_after(&run, |events, _| events.retain(is_copy));
    assert!(objections.contains("lacks message"), "{objections}");

    let objections = objections_after(&run, |events, _| events.swap(1, 2));
    assert!(
        objections.contains("does not keep the order"),
        "{objections}"
    );

    let objections = objections_after(&run, |events, record| {
        let first = record
            .messages
            .values()
            .find(|message| message.goes("n1", "n0") && message.is("copy"))
            .unwrap();
        let time_ms = first.received.unwrap() as f64 / 1e3;
        events.insert(
            0,
            json!({ "time-ms": time_ms, "text": "n1 → n0  copy", "message": first.id }),
        );
    });
    assert!(objections.contains("not about"), "{objections}");
}
