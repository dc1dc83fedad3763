//! Tests the example histories in `anomalies.md`. Each example must exhibit the anomaly that its heading names.
//!
//! Two commands check histories: `eddy test` checks the runs that it performs, and `eddy check` checks history files.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use eddy_bench::check::models::{self, Options};
use eddy_bench::check::{self, Analysis, Availability, Verdict};
use eddy_bench::edn::Value;
use eddy_bench::history::{History, Kind, Operation, Process};
use eddy_bench::workload::{self, Settings};
use eddy_checkers::notation;

/// Anomalies that are reported but do not make a history invalid.
const ALLOWED_ANOMALIES: [&str; 2] = ["stale", "int-send-skip"];

/// The workloads for which `eddy check` uses the same anomaly names as `eddy test`.
const EDDY_CHECK_WORKLOADS: [&str; 4] = ["kafka", "lin-kv", "txn-list-append", "txn-rw-register"];

/// The time between consecutive history entries of an example.
const ENTRY_INTERVAL: Duration = Duration::from_millis(10);

struct Example<'a> {
    /// The workloads that the anomaly applies to. An empty list means all workloads.
    workloads: Vec<&'a str>,
    anomaly: &'a str,
    lines: Vec<&'a str>,
}

fn parse_examples(markdown: &str) -> Vec<Example<'_>> {
    let mut examples: Vec<Example<'_>> = Vec::new();
    let mut workloads = Vec::new();
    for line in markdown.lines() {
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
        let has_appends = self.lines.iter().any(|line| line.contains("[:append"));
        let reads_lists = self.lines.iter().any(|line| line.contains(":x ["));
        match (self.workloads.last(), self.anomaly) {
            (Some(&"txn-rw-register"), _) if has_appends || reads_lists => "txn-list-append",
            (Some(workload), _) => workload,
            (None, "malformed-reply") => "leader-election",
            (None, _) => "g-counter",
        }
    }

    /// Returns the consistency model to check the example against, or `None` for the default model.
    fn consistency_model(&self) -> Option<&'static str> {
        let needs_sessions = self.anomaly.ends_with("-process");
        needs_sessions.then_some("strong-session-serializable")
    }

    /// Returns the example's history. If the example omits an operation's invocation, this method inserts the
    /// invocation directly before the completion.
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
                    time: ENTRY_INTERVAL * index as u32,
                    ..entry
                }),
        )
    }

    /// Returns the verdict and the anomaly names that `eddy test` reports.
    fn eddy_test_report(&self) -> (Verdict, BTreeSet<String>) {
        let workloads = workload::built_in();
        let workload = workloads
            .iter()
            .find(|candidate| candidate.name() == self.workload());
        let workload = &**workload.expect("the workload exists");
        let mut settings = Settings::new(workload, ["n0", "n1", "n2"].map(String::from).to_vec());
        if let Some(model) = self.consistency_model() {
            settings.options.set("consistency-models", model);
        }
        if self.anomaly == "availability" {
            settings.availability = Some(Availability::Total);
        }
        let results = check::check(&self.history(), workload, &settings, None);
        let mut names = anomaly_names(results.workload());
        // `terms` returns a short name, such as `never-ok`, for each problem in the results.
        names.extend(results.terms());
        (results.verdict(), names)
    }

    /// Returns the verdict and the anomaly names that `eddy check` reports. Returns `None` if `eddy check` does not use
    /// this example's anomaly name.
    fn eddy_check_report(&self) -> Option<(Verdict, BTreeSet<String>)> {
        if !EDDY_CHECK_WORKLOADS.contains(&self.workload())
            || self.anomaly == "empty-transaction-graph"
        {
            return None;
        }
        let mut options = Options::default();
        options
            .consistency
            .extend(self.consistency_model().map(String::from));
        let checker = models::find(self.workload()).expect("the workload has a checker");
        let analysis = checker.check(&self.history(), &options);
        Some((analysis.verdict(), anomaly_names(&*analysis)))
    }
}

/// Returns the node that a client process talks to.
fn node_of(process: Process) -> Value {
    Value::from(&*format!("n{process}"))
}

/// If the entry's value is a map, adds a `:node` field to it. Eddy-specific workloads record this field in their
/// histories.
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

/// Returns the names of all anomalies in an analysis. They come from both `findings()` and `to_edn()`.
fn anomaly_names(analysis: &dyn Analysis) -> BTreeSet<String> {
    let results = analysis.to_edn();
    let list_at = |key| results.get(key).and_then(Value::as_seq).unwrap_or_default();
    let types = list_at("anomaly-types")
        .iter()
        .chain(list_at("error-types"));
    let mut names: BTreeSet<String> = types
        .filter_map(Value::as_keyword)
        .map(String::from)
        .collect();
    names.extend(
        analysis
            .findings()
            .into_iter()
            .map(|finding| finding.anomaly),
    );
    if !list_at("stale").is_empty() {
        names.insert("stale".to_owned());
    }
    names
}

#[test]
fn every_example_is_reported_as_its_anomaly() {
    let markdown = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../harness/anomalies.md"
    ))
    .unwrap();
    let examples = parse_examples(&markdown);
    assert!(examples.len() > 70, "only {} examples", examples.len());
    let mut mismatches = Vec::new();
    for example in &examples {
        let reports = [
            ("eddy test", Some(example.eddy_test_report())),
            ("eddy check", example.eddy_check_report()),
        ];
        for (command, report) in reports {
            let Some((verdict, names)) = report else {
                continue;
            };
            let is_allowed = ALLOWED_ANOMALIES.contains(&example.anomaly);
            if !names.contains(example.anomaly) || (verdict == Verdict::Valid) != is_allowed {
                mismatches.push(format!(
                    "{} of {}: {command} says {verdict:?} with {names:?}",
                    example.anomaly,
                    example.workload()
                ));
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
