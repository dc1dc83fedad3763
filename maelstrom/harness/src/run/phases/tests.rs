//! Tests whole runs. The nodes are scripted, and time is virtual.

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::*;
use crate::cluster::host::{Event, RecentOutput};
use crate::history::Kind;
use crate::run::observer::NoopObserver;
use crate::run::warning::WarningKind;
use crate::run::workload::{AnyWorkload, Echo, Settings, UniqueIds};
use crate::tools::seed::Seed;

/// A host that runs no processes. For each message to a node, `script` receives the node's index and the message, and
/// returns the node's output lines. A line of the form `EXIT <report>` makes the node exit. The report is a description
/// of the exit.
struct ScriptedHost<F> {
    script: F,
    now: Duration,
    events: VecDeque<Event>,
    output: RecentOutput,
}

impl<F: FnMut(usize, &Json) -> Vec<String>> Host for ScriptedHost<F> {
    fn now(&self) -> Duration {
        self.now
    }

    fn start(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        let message = serde_json::from_slice(&line).expect("a line is JSON");
        let lines = (self.script)(node, &message).into_iter();
        self.events
            .extend(lines.map(|line| match line.strip_prefix("EXIT ") {
                Some(report) => Event::Exited {
                    node,
                    report: report.to_owned(),
                },
                None => Event::Line { node, line },
            }));
    }

    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        if let Some(event) = self.events.pop_front() {
            return Ok(event);
        }
        self.now = self.now.max(until.expect("the runner sets a deadline"));
        Ok(Event::TimeReached)
    }

    fn kill(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn pause(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn resume(&mut self, _: usize) -> Result<()> {
        Ok(())
    }

    fn recent_output(&self, _: usize) -> RecentOutput {
        self.output.clone()
    }
}

/// Runs a workload for one second on scripted nodes.
fn run_scripted(
    workload: AnyWorkload,
    node_count: usize,
    output: RecentOutput,
    script: impl FnMut(usize, &Json) -> Vec<String>,
) -> Outcome {
    let names = (0..node_count).map(|node| format!("n{node}")).collect();
    let settings = Settings {
        rate: 20.0,
        concurrency: node_count,
        time_limit: Duration::from_secs(1),
        ..Settings::new(&*workload, names)
    };
    let mut host = ScriptedHost {
        script,
        now: Duration::ZERO,
        events: VecDeque::new(),
        output,
    };
    let plan = Plan::new(workload, settings, Seed(1));
    run(plan, &mut host, &mut NoopObserver)
}

/// Builds the reply to a request, and merges the fields of `overrides` into the reply's body. A null value in
/// `overrides` removes that field.
fn reply_to(message: &Json, overrides: Json) -> Json {
    let request = &message["body"];
    let mut body = json!({
        "type": format!("{}_ok", request["type"].as_str().expect("a type")),
        "in_reply_to": request["msg_id"],
    });
    for (name, value) in overrides.as_object().expect("fields") {
        match value {
            Json::Null => body.as_object_mut().expect("an object").remove(name),
            value => body
                .as_object_mut()
                .expect("an object")
                .insert(name.clone(), value.clone()),
        };
    }
    json!({ "src": message["dest"], "dest": message["src"], "body": body })
}

fn is_init(message: &Json) -> bool {
    message["body"]["type"] == "init"
}

/// Runs one node, expects the run to abort, and returns the error message. `script` returns the node's output lines for
/// each message, starting with `init`.
fn init_error_message(output: RecentOutput, script: impl Fn(&Json) -> Vec<String>) -> String {
    let outcome = run_scripted(Arc::new(Echo), 1, output, |_, message| script(message));
    format!("{:#}", outcome.failure.expect("the run aborts"))
}

/// Runs the echo workload on one node. For each request, `script` returns the node's output lines. The script receives
/// the request's number (starting at 1), the request itself and the correct reply.
fn run_echo(script: impl Fn(u64, &Json, Json) -> Vec<String>) -> Outcome {
    let request_count = Cell::new(0);
    run_scripted(Arc::new(Echo), 1, RecentOutput::default(), |_, message| {
        if is_init(message) {
            return vec![reply_to(message, json!({})).to_string()];
        }
        request_count.update(|count| count + 1);
        let correct_reply = reply_to(message, json!({ "echo": message["body"]["echo"] }));
        script(request_count.get(), message, correct_reply)
    })
}

/// Returns the kinds of an outcome's warnings.
fn warning_kinds(outcome: &Outcome) -> Vec<WarningKind> {
    outcome
        .warnings
        .iter()
        .map(|warning| warning.kind)
        .collect()
}

fn count_entries(outcome: &Outcome, kind: Kind) -> usize {
    outcome
        .history
        .clients()
        .filter(|op| op.kind == kind)
        .count()
}

#[test]
fn init_reply_with_a_wrong_envelope_is_explained() {
    let no_output = RecentOutput::default;
    let wrong_dest_error = init_error_message(no_output(), |message| {
        if !is_init(message) {
            // The reply below is addressed to `n0`, so the node receives its own reply. Ignore that message.
            return Vec::new();
        }
        let mut reply = reply_to(message, json!({}));
        reply["dest"] = "n0".into();
        vec![reply.to_string()]
    });
    assert!(
        wrong_dest_error.contains("a message to n0, while c0 waits for the answer to init"),
        "{wrong_dest_error}"
    );
    let null_id_error = init_error_message(no_output(), |message| {
        let mut reply = reply_to(message, json!({}));
        reply["id"] = Json::Null;
        vec![reply.to_string()]
    });
    assert!(
        null_id_error.contains("\"id\" must be an integer"),
        "{null_id_error}"
    );
}

#[test]
fn init_timeout_error_describes_node_output() {
    let output = RecentOutput {
        unfinished: "{\"src\":\"n0\"".to_owned(),
        stderr: vec!["ready".to_owned()],
        ..RecentOutput::default()
    };
    let failure = init_error_message(output, |_| Vec::new());
    for part in [
        "n0 wrote 11 bytes without a line break: does it flush",
        "Its last lines on stderr, apart from messages and states:\n  ready",
    ] {
        assert!(failure.contains(part), "{failure}");
    }
    let failure = init_error_message(RecentOutput::default(), |_| Vec::new());
    assert!(failure.contains("n0 wrote nothing to stdout"), "{failure}");
}

#[test]
fn node_exit_is_reported_with_the_last_message_that_the_node_received() {
    let failure = init_error_message(RecentOutput::default(), |_| {
        vec!["EXIT It ended.".to_owned()]
    });
    assert!(
        failure.starts_with("It ended.\nThe last message that Eddy delivered to it, from c0:\n")
            && failure.contains("\"type\":\"init\""),
        "{failure}"
    );
}

#[test]
fn exit_is_blamed_on_a_line_of_64_kib() {
    let report_after = |padding_bytes: usize| {
        let outcome = run_scripted(
            Arc::new(Echo),
            2,
            RecentOutput::default(),
            |node, message| {
                if is_init(message) {
                    vec![reply_to(message, json!({})).to_string()]
                } else if message["src"] == "n0" {
                    vec!["EXIT Node n1 exited.".to_owned()]
                } else if node == 0 {
                    let body = json!({ "type": "gossip", "padding": "x".repeat(padding_bytes) });
                    vec![json!({ "src": "n0", "dest": "n1", "body": body }).to_string()]
                } else {
                    Vec::new()
                }
            },
        );
        outcome.failure.expect("the run aborts").to_string()
    };
    let report = report_after(65_536);
    let headline = report.lines().next().unwrap();
    assert!(
        headline.contains("bytes from n0. Maelstrom's Go library"),
        "{report}"
    );
    assert!(report_after(65_000).starts_with("Node n1 exited.\n"));
}

#[test]
fn duplicate_and_stray_replies_are_counted() {
    let outcome = run_echo(|request_number, message, correct_reply| {
        let stray_reply = reply_to(message, json!({ "in_reply_to": null }));
        match request_number {
            2 => vec![correct_reply.to_string(), correct_reply.to_string()],
            4 => vec![stray_reply.to_string(), correct_reply.to_string()],
            _ => vec![correct_reply.to_string()],
        }
    });
    assert!(outcome.failure.is_none());
    assert_eq!(count_entries(&outcome, Kind::Ok), outcome.operations());
    // `NoReply` means "not a reply". The stray message gets this warning because it lacks `in_reply_to`.
    assert_eq!(
        warning_kinds(&outcome),
        [WarningKind::NoReply, WarningKind::DuplicateReply]
    );
    assert_eq!(outcome.protocol_violations(), 0);
}

#[test]
fn text_after_message_is_ignored_with_warning() {
    let outcome = run_echo(|request_number, _, correct_reply| match request_number {
        1 => vec![format!("{correct_reply}{correct_reply}")],
        2 => vec![format!("{correct_reply} // done")],
        3 => vec!["listening".to_owned(), correct_reply.to_string()],
        _ => vec![correct_reply.to_string()],
    });
    assert_eq!(count_entries(&outcome, Kind::Ok), outcome.operations());
    assert_eq!(
        warning_kinds(&outcome),
        [WarningKind::MalformedLine, WarningKind::TextAfterMessage]
    );
    // All three faulty lines violate the protocol.
    assert_eq!(outcome.protocol_violations(), 3);
}

#[test]
fn second_init_ok_has_its_own_warning() {
    let warnings_for = |init_replies: &[Json]| {
        let outcome = run_scripted(Arc::new(Echo), 1, RecentOutput::default(), |_, message| {
            let echo = [json!({ "echo": message["body"]["echo"] })];
            let replies = if is_init(message) {
                init_replies
            } else {
                &echo
            };
            replies
                .iter()
                .map(|fields| reply_to(message, fields.clone()).to_string())
                .collect()
        });
        assert!(outcome.failure.is_none(), "{:?}", outcome.failure);
        warning_kinds(&outcome)
    };
    assert_eq!(warnings_for(&[json!({})]), []);
    assert_eq!(
        warnings_for(&[json!({}), json!({})]),
        [WarningKind::RepeatedInitOk]
    );
    assert_eq!(
        warnings_for(&[json!({ "in_reply_to": null }), json!({})]),
        [WarningKind::NoReply, WarningKind::RepeatedInitOk]
    );
}

#[test]
fn history_describes_malformed_error_replies() {
    let outcome = run_echo(|request_number, message, correct_reply| {
        let overrides = match request_number {
            1 => json!({ "type": "error", "code": "11", "text": "busy" }),
            2 => json!({ "type": "error", "code": 11, "text": { "a": [1] } }),
            _ => return vec![correct_reply.to_string()],
        };
        vec![reply_to(message, overrides).to_string()]
    });
    let errors: Vec<String> = outcome
        .history
        .clients()
        .filter_map(|op| op.error.as_ref().map(ToString::to_string))
        .collect();
    assert!(
        errors[0].contains("code must be an integer, not \\\"11\\\""),
        "{errors:?}"
    );
    assert!(errors[1].contains(r#"{\"a\":[1]}"#), "{errors:?}");
    assert_eq!(
        warning_kinds(&outcome),
        [WarningKind::MalformedReply, WarningKind::UnansweredEcho]
    );
}

#[test]
fn big_integers_are_preserved_exactly() {
    // Each ID starts with the decimal digits of 2^80, so no ID fits into 64 bits.
    let mut ids = (1_u64..).map(|n| format!("1208925819614629174706176{n}"));
    let outcome = run_scripted(
        Arc::new(UniqueIds),
        1,
        RecentOutput::default(),
        |_, message| {
            if is_init(message) {
                return vec![reply_to(message, json!({})).to_string()];
            }
            // `Json` cannot hold such large integers. Use 0 and 9 as placeholders, and replace them after serializing.
            let reply = reply_to(message, json!({ "id": 0, "msg_id": 9 })).to_string();
            let id = ids.next().expect("the sequence is infinite");
            let reply = reply.replace("\"id\":0", &format!("\"id\":{id}"));
            vec![reply.replace("\"msg_id\":9", &format!("\"msg_id\":{id}"))]
        },
    );
    assert!(outcome.warnings.is_empty(), "{:?}", outcome.warnings);
    let values: Vec<String> = outcome
        .history
        .clients()
        .filter(|op| op.kind == Kind::Ok)
        .map(|op| op.value.to_string())
        .collect();
    assert!(!values.is_empty());
    for (n, value) in (1..).zip(&values) {
        // In EDN, the suffix `N` marks a big integer.
        assert_eq!(*value, format!("1208925819614629174706176{n}N"));
    }
}
