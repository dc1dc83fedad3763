//! Splits a history by key, and checks each part separately. Every key identifies one *object*, such as a register or a
//! queue. A history is linearizable if and only if the history of each object is linearizable (Herlihy and Wing, 1990).

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;

use super::objects::Objects;
use super::{ObjectChecker, Settings};
use eddy_checkers::check::{Analysis, Finding, OnKey, Verdict};
use eddy_checkers::edn::Value;

/// Objects are checked in parallel only if the history has at least this many entries.
const PARALLEL_MIN_ENTRIES: usize = 20_000;

/// The maximum number of checker threads. More threads would gain little, because reading the history file already
/// takes most of the running time.
const MAX_THREADS: usize = 8;

/// The stack size of a checker thread. The stack is large because values in a history may be nested hundreds of levels
/// deep.
const STACK_BYTES: usize = 64 << 20;

type KeyAnalysis = Box<dyn Analysis + Send>;

/// Checks each object on its own, and combines the results into one analysis. The callback `on_key`, if any, receives
/// each key's verdict as soon as that key has been checked.
pub(super) fn check_each_object(
    objects: &Objects<'_>,
    checker: ObjectChecker,
    settings: &Settings,
    on_key: Option<OnKey<'_>>,
) -> Box<dyn Analysis> {
    let mut analyses = run_checker_threads(objects, checker, settings, on_key);
    if objects.len() == 1 && objects.get(0).key().is_none() {
        let (_, analysis) = analyses.remove(0);
        return analysis;
    }
    let unchecked_reason = objects.first_keyless_operation.map(|index| {
        let operation = match objects.transcript.line_of(index) {
            Some(line) => format!("the operation in line {line}"),
            None => format!("operation {index}"),
        };
        format!("{operation} has no key although other operations do, so it was not checked")
    });
    let analyses_by_key = analyses.into_iter().map(|(index, analysis)| {
        let key = objects.get(index).key();
        (key.unwrap_or_default(), analysis)
    });
    Box::new(KeyedAnalysis::new(
        analyses_by_key.collect(),
        unchecked_reason,
    ))
}

/// Runs `checker` on every object, using one or more threads. Returns pairs of an object's index and its analysis.
fn run_checker_threads(
    objects: &Objects<'_>,
    checker: ObjectChecker,
    settings: &Settings,
    on_key: Option<OnKey<'_>>,
) -> Vec<(usize, KeyAnalysis)> {
    let thread_count = if objects.transcript.entry_count() < PARALLEL_MIN_ENTRIES {
        1
    } else {
        thread::available_parallelism().map_or(1, usize::from)
    };
    let next_index = AtomicUsize::new(0);
    let (sender, results) = mpsc::channel();
    thread::scope(|scope| {
        let mut workers = Vec::new();
        for _ in 0..thread_count.min(MAX_THREADS).min(objects.len()) {
            let sender = sender.clone();
            let next_index = &next_index;
            let run_worker = move || {
                loop {
                    let index = next_index.fetch_add(1, Ordering::Relaxed);
                    if index >= objects.len() {
                        break;
                    }
                    let analysis = checker(&objects.get(index), settings);
                    // The send cannot fail, because the receiver stays open until all workers have finished.
                    let _ = sender.send((index, analysis));
                }
            };
            let builder = thread::Builder::new().stack_size(STACK_BYTES);
            let worker = builder.spawn_scoped(scope, run_worker);
            workers.push(worker.expect("spawning a checker thread succeeds"));
        }
        drop(sender);
        let mut analyses = Vec::new();
        for (index, analysis) in &results {
            if let Some(on_key) = on_key
                && let Some(key) = objects.get(index).key()
            {
                on_key(&key, analysis.verdict());
            }
            analyses.push((index, analysis));
        }
        // Dropping a handle would detach its thread. In glibc, that can crash if the thread exits at the same moment.
        for worker in workers {
            if let Err(panic) = worker.join() {
                std::panic::resume_unwind(panic);
            }
        }
        analyses
    })
}

/// The combined analysis of several objects.
#[derive(Debug)]
struct KeyedAnalysis {
    /// The key and analysis of each object, sorted by key.
    analyses_by_key: Vec<(Value, KeyAnalysis)>,
    /// If some operations were not checked, a message that tells the user why.
    unchecked_reason: Option<String>,
}

impl KeyedAnalysis {
    fn new(
        mut analyses_by_key: Vec<(Value, KeyAnalysis)>,
        unchecked_reason: Option<String>,
    ) -> KeyedAnalysis {
        analyses_by_key.sort_by(|(a, _), (b, _)| a.cmp(b));
        KeyedAnalysis {
            analyses_by_key,
            unchecked_reason,
        }
    }
}

/// Prefixes a message with the key of its object, unless the message already names the key.
fn prefix_with_key(key: &Value, text: &str) -> String {
    let name = format!("key {key}");
    if text.contains(&name) {
        text.to_owned()
    } else {
        format!("{name}: {text}")
    }
}

/// Returns the results of one object as EDN. If the object is a register, its checker wraps the results in a map, as in
/// `{:results {KEY RESULTS}}`. In that case, this function returns only the inner `RESULTS`.
fn object_results(key: &Value, analysis: &KeyAnalysis) -> Value {
    let results = analysis.to_edn();
    let nested_results = results
        .get("results")
        .and_then(|by_key| by_key.as_map()?.get(key).cloned());
    nested_results.unwrap_or(results)
}

impl Analysis for KeyedAnalysis {
    fn verdict(&self) -> Verdict {
        let verdicts = self
            .analyses_by_key
            .iter()
            .map(|(_, analysis)| analysis.verdict());
        verdicts
            .chain(self.unchecked_reason.iter().map(|_| Verdict::Unknown))
            .max()
            .unwrap_or_default()
    }

    fn proves_anomaly(&self) -> bool {
        self.analyses_by_key
            .iter()
            .any(|(_, analysis)| analysis.proves_anomaly())
    }

    fn to_edn(&self) -> Value {
        let invalid_keys = self
            .analyses_by_key
            .iter()
            .filter(|(_, analysis)| analysis.verdict() == Verdict::Invalid);
        let failures = Value::vector(invalid_keys.map(|(key, _)| key.clone()));
        let results_by_key = self
            .analyses_by_key
            .iter()
            .map(|(key, analysis)| (key.clone(), object_results(key, analysis)));
        Value::map([
            ("valid?", self.verdict().to_edn()),
            ("results", Value::Map(results_by_key.collect())),
            ("failures", failures),
        ])
    }

    fn findings(&self) -> Vec<Finding> {
        let findings_for_key = |(key, analysis): &(Value, KeyAnalysis)| {
            let mut findings = analysis.findings();
            for finding in &mut findings {
                finding.text = prefix_with_key(key, &finding.text);
            }
            findings
        };
        self.analyses_by_key
            .iter()
            .flat_map(findings_for_key)
            .collect()
    }

    fn explanation(&self) -> Option<String> {
        let explain = |(key, analysis): &(Value, KeyAnalysis)| {
            Some(prefix_with_key(key, &analysis.explanation()?))
        };
        let texts: Vec<String> = self
            .analyses_by_key
            .iter()
            .filter_map(explain)
            .chain(self.unchecked_reason.clone())
            .collect();
        (!texts.is_empty()).then(|| texts.join("\n"))
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks: Vec<String> = self
            .analyses_by_key
            .iter()
            .flat_map(|(_, analysis)| analysis.remarks())
            .collect();
        remarks.sort();
        remarks.dedup();
        remarks
    }
}
