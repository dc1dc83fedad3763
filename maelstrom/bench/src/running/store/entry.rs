//! A run as lists show it: how it ended, and why.

use std::path::Path;

use serde_json::{Value as Json, json};

use super::{RunDirectory, RunRecord, RunState};
use crate::check::Verdict;
use crate::edn::Value;
use crate::text::cut_off;

/// The longest cause, in characters.
const CAUSE_CHARS_MAX: usize = 200;

/// What a list shows of a run, of Eddy or of upstream.
#[derive(Clone, Debug)]
pub struct RunEntry {
    /// What became of the run.
    pub state: RunState,
    /// The verdict; `None` if there is none.
    pub verdict: Option<Verdict>,
    /// Why the verdict is not `valid`, or why there is none, in one line.
    pub cause: Option<String>,
    /// The parameters of the run, if they are known.
    pub record: Option<RunRecord>,
    /// The node program and its arguments. Its path is relative to the directory that holds the store, if it is
    /// in there. Empty if it is not known.
    pub program: String,
    /// The name of the directory of the run's workload.
    pub workload: String,
    /// The results map of `results.edn`; `None` if there is none.
    pub results: Option<Value>,
}

impl RunEntry {
    /// Reads what is known about the run in a directory. What cannot be read is left out.
    pub fn read(run: &RunDirectory) -> RunEntry {
        let results = run.results_edn();
        let state = run.state();
        let verdict = results.as_ref().map(Verdict::of_results);
        let cause = match (&state, verdict) {
            (_, Some(Verdict::Valid)) => None,
            (RunState::BrokeOff(reason), _) => Some(reason.clone()),
            (_, Some(_)) => {
                let explained = run.results_json().as_ref().and_then(explanation);
                explained.or_else(|| results.as_ref().and_then(sections_at_fault))
            }
            _ => None,
        };
        let record = run.record().ok().flatten();
        let program = record.as_ref().map(|record| &record.program[..]);
        RunEntry {
            state,
            verdict,
            cause: cause.as_deref().and_then(first_line),
            workload: workload_of(run.path()),
            program: program_of(program.unwrap_or_default(), run.path()),
            record,
            results,
        }
    }

    /// Returns how the run ended, or that it has not: `valid`, `unknown`, `invalid`, `running`, `broke off`
    /// or `died`.
    pub fn status(&self) -> &'static str {
        match (self.verdict, &self.state) {
            (Some(verdict), _) => verdict.name(),
            (None, RunState::Running) => "running",
            (None, RunState::BrokeOff(_)) => "broke off",
            (None, _) => "died",
        }
    }

    /// Returns what the list shows, for programs; what is not known is `null`.
    pub fn to_json(&self) -> Json {
        let record = self.record.as_ref();
        json!({
            "verdict": self.status(),
            "cause": self.cause,
            "label": record.and_then(|record| record.label.as_ref()),
            "program": self.program,
            "workload": record.map_or(&self.workload, |record| &record.workload),
            "started": record.map(|record| &record.started),
            "seed": record.and_then(RunRecord::known_seed),
            "description": record.map(|record| &record.description),
            "operations": self.metric(&["stats", "count"]).map(|count| count as u64),
            "ok-fraction": self.metric(&["availability", "ok-fraction"]),
        })
    }

    /// Returns a number of the results, such as the one at `["stats", "count"]`.
    pub fn metric(&self, path: &[&str]) -> Option<f64> {
        value_at(self.results.as_ref()?, &path.join(" "))?.as_number()
    }
}

/// Returns the value of a results map at a path, such as `stats count`.
pub fn value_at<'a>(results: &'a Value, path: &str) -> Option<&'a Value> {
    path.split(' ')
        .try_fold(results, |value, key| value.get(key))
}

/// Returns a quantile of the stable latencies in a results map, in milliseconds.
pub fn stable_latency(results: &Value, quantile: f64) -> Option<f64> {
    let latencies = value_at(results, "workload stable-latencies")?.as_map()?;
    let mut latencies = latencies.iter();
    let (_, latency) = latencies.find(|(key, _)| key.as_number() == Some(quantile))?;
    latency.as_number()
}

/// Returns the name of the directory above that of a run.
fn workload_of(run: &Path) -> String {
    let run = run.canonicalize().unwrap_or_else(|_| run.to_owned());
    let name = run.parent().and_then(Path::file_name);
    name.unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns a command as people typed it: without the path of the directory that holds the store, and without
/// that of an interpreter.
fn program_of(command: &[String], run: &Path) -> String {
    // The run is in STORE/WORKLOAD/TIME.
    let run = run.canonicalize().unwrap_or_else(|_| run.to_owned());
    let place = run.ancestors().nth(3).unwrap_or(Path::new("/"));
    let words = command.iter().map(|word| {
        let path = Path::new(word);
        let in_place = path.strip_prefix(place).unwrap_or(path);
        match (path.parent().and_then(Path::file_name), path.file_name()) {
            (Some(parent), Some(name)) if parent == "bin" && in_place.is_absolute() => {
                name.as_ref()
            }
            _ => in_place,
        }
    });
    let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
    words.join(" ")
}

/// Returns the explanation in `results.json`.
fn explanation(results: &Json) -> Option<String> {
    results["explanation"]["text"].as_str().map(str::to_owned)
}

/// Returns the anomalies that a checker names in upstream's results.
pub(crate) fn anomalies(section: &Value) -> impl Iterator<Item = String> {
    let lists = ["anomaly-types", "bad-error-types"].into_iter();
    let names = lists.filter_map(|list| section.get(list)?.as_seq());
    let names = names.flatten().filter_map(Value::as_keyword);
    names.map(str::to_owned)
}

/// Returns the checkers that object, with the anomalies that they name: all that upstream's results say about
/// the cause.
fn sections_at_fault(results: &Value) -> Option<String> {
    let sections = results.as_map()?.iter();
    let at_fault = sections.filter(|(_, section)| Verdict::of_results(section) != Verdict::Valid);
    let named = at_fault.filter_map(|(key, section)| {
        let key = key.as_keyword().filter(|key| *key != "valid?")?;
        let lost = section.get("lost-count").and_then(Value::as_int);
        let lost = lost.filter(|count| *count > 0);
        let lost = lost.map(|count| format!("{count} values lost"));
        let anomalies: Vec<String> = anomalies(section).chain(lost).collect();
        Some(match anomalies.is_empty() {
            true => key.to_owned(),
            false => format!("{key}: {}", anomalies.join(", ")),
        })
    });
    let named: Vec<String> = named.collect();
    (!named.is_empty()).then(|| named.join("; "))
}

/// Returns the first line of a text that says what is wrong, shortened.
fn first_line(text: &str) -> Option<String> {
    let mut lines = text.lines().map(str::trim);
    let line = lines.find(|line| !line.is_empty() && !line.starts_with("workload: valid"))?;
    Some(cut_off(line, CAUSE_CHARS_MAX))
}
