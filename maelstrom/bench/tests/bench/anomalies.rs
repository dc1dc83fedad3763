//! Every example in `docs/anomalies.md` shows the anomaly that it is listed under.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use eddy_bench::check::{self, Analysis, Availability, Verdict};
use eddy_bench::edn::Value;
use eddy_bench::history::{History, Kind, Operation, Process};
use eddy_bench::workload::{self, Settings};
use eddy_judge::check::models::{self, Options};
use eddy_judge::notation;

/// Anomalies that are reported, but do not make a history invalid.
const ALLOWED: [&str; 2] = ["stale", "int-send-skip"];

/// The workloads whose anomalies `eddy check` reports under the same names.
const CHECKED: [&str; 4] = ["kafka", "lin-kv", "txn-list-append", "txn-rw-register"];

/// The time between two entries of an example.
const STEP: Duration = Duration::from_millis(10);

struct Example<'a> {
    /// The workloads of the anomaly's group; empty for the anomalies of every workload.
    workloads: Vec<&'a str>,
    anomaly: &'a str,
    lines: Vec<&'a str>,
}

fn examples(reference: &str) -> Vec<Example<'_>> {
    let mut examples: Vec<Example<'_>> = Vec::new();
    let mut workloads = Vec::new();
    for line in reference.lines() {
        if let Some(heading) = line.strip_prefix("# ") {
            let list = heading.trim_end_matches(']').split_once(" [");
            workloads = list.map_or(Vec::new(), |(_, list)| list.split(", ").collect());
        } else if let Some(heading) = line.strip_prefix("## ") {
            examples.push(Example {
                workloads: workloads.clone(),
                anomaly: heading.split(' ').next().unwrap(),
                lines: Vec::new(),
            });
        } else if let Some(entry) = line.strip_prefix("    ") {
            let without_comment = entry.split(';').next().unwrap();
            examples.last_mut().unwrap().lines.push(without_comment);
        }
    }
    examples
}

impl Example<'_> {
    /// Returns the workload whose operations the example uses.
    fn workload(&self) -> &str {
        let appends = self.lines.iter().any(|line| line.contains("[:append"));
        let reads_lists = self.lines.iter().any(|line| line.contains(":x ["));
        match (self.workloads.last(), self.anomaly) {
            (Some(&"txn-rw-register"), _) if appends || reads_lists => "txn-list-append",
            (Some(workload), _) => workload,
            (None, "malformed-reply") => "leader-election",
            (None, _) => "g-counter",
        }
    }

    /// Returns the consistency model that the anomaly needs, if it is not the default.
    fn consistency(&self) -> Option<&'static str> {
        let needs_sessions = self.anomaly.ends_with("-process");
        needs_sessions.then_some("strong-session-serializable")
    }

    /// Returns the history, with an invocation directly before each completion that has none.
    fn history(&self) -> History {
        let mut pending_processes = Vec::new();
        let mut entries = Vec::new();
        for line in &self.lines {
            let entry = with_node(notation::operation(line));
            if entry.kind == Kind::Invoke {
                pending_processes.push(entry.process);
            } else if pending_processes.contains(&entry.process) {
                pending_processes.retain(|process| *process != entry.process);
            } else {
                entries.push(invocation_of(&entry));
            }
            entries.push(entry);
        }
        History::new(
            entries
                .into_iter()
                .enumerate()
                .map(|(index, entry)| Operation {
                    index,
                    time: STEP * index as u32,
                    ..entry
                }),
        )
    }

    /// Returns what the checkers of `eddy test` report.
    fn reported_by_test(&self) -> (Verdict, BTreeSet<String>) {
        let workloads = workload::built_in();
        let workload = workloads.iter().find(|it| it.name() == self.workload());
        let workload = &**workload.expect("the workload exists");
        let mut settings = Settings::new(workload, ["n0", "n1", "n2"].map(String::from).to_vec());
        if let Some(model) = self.consistency() {
            settings.options.set("consistency-models", model);
        }
        if self.anomaly == "availability" {
            settings.availability = Some(Availability::Total);
        }
        let results = check::check(&self.history(), workload, &settings, None);
        let mut names = names(results.workload());
        names.extend(results.terms());
        (results.verdict(), names)
    }

    /// Returns what `eddy check` reports, if it can report the anomaly.
    fn reported_by_check(&self) -> Option<(Verdict, BTreeSet<String>)> {
        if !CHECKED.contains(&self.workload()) || self.anomaly == "empty-transaction-graph" {
            return None;
        }
        let mut options = Options::default();
        options
            .consistency
            .extend(self.consistency().map(String::from));
        let model = models::find(self.workload()).expect("the model exists");
        let analysis = model.check(&self.history(), &options);
        Some((analysis.verdict(), names(&*analysis)))
    }
}

/// Returns the node that a client process talks to.
fn node_of(process: Process) -> Value {
    Value::from(&*format!("n{process}"))
}

/// Adds the node that Eddy's own workloads record in each value.
fn with_node(mut entry: Operation) -> Operation {
    if let Value::Map(fields) = &mut entry.value {
        fields.insert(Value::keyword("node"), node_of(entry.process));
    }
    entry
}

fn invocation_of(completion: &Operation) -> Operation {
    let value = match &*completion.f {
        "leader" => node_of(completion.process),
        _ => completion.value.clone(),
    };
    Operation {
        kind: Kind::Invoke,
        value,
        error: None,
        exception: None,
        ..completion.clone()
    }
}

/// Returns the anomalies in a checker's findings and in its results.
fn names(analysis: &dyn Analysis) -> BTreeSet<String> {
    let results = analysis.to_edn();
    let listed = |key| results.get(key).and_then(Value::as_seq).unwrap_or_default();
    let types = listed("anomaly-types").iter().chain(listed("error-types"));
    let mut names: BTreeSet<String> = types
        .filter_map(Value::as_keyword)
        .map(String::from)
        .collect();
    names.extend(analysis.findings().into_iter().map(|found| found.anomaly));
    if !listed("stale").is_empty() {
        names.insert("stale".to_owned());
    }
    names
}

#[test]
fn every_example_is_reported_as_its_anomaly() {
    let reference =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/anomalies.md")).unwrap();
    let examples = examples(&reference);
    assert!(examples.len() > 70, "only {} examples", examples.len());
    let mut mistakes = Vec::new();
    for example in &examples {
        let reports = [
            ("eddy test", Some(example.reported_by_test())),
            ("eddy check", example.reported_by_check()),
        ];
        for (command, report) in reports {
            let Some((verdict, names)) = report else {
                continue;
            };
            let is_allowed = ALLOWED.contains(&example.anomaly);
            if !names.contains(example.anomaly) || (verdict == Verdict::Valid) != is_allowed {
                mistakes.push(format!(
                    "{} of {}: {command} says {verdict:?} with {names:?}",
                    example.anomaly,
                    example.workload()
                ));
            }
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}
