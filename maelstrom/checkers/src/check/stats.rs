//! Counts operations by function and outcome.
//!
//! An operation's *function* is its `f` field, such as `read`. A function counts as untested if
//! none of its operations succeeded. An untested function makes the run invalid, even if the
//! workload's own checker found no anomaly.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Analysis, Verdict};
use crate::edn::Value;
use crate::history::{History, Kind};

/// The functions that are not expected to succeed. `crash` deliberately crashes a client, and
/// `debug-topic-partitions` is only informational.
#[doc(hidden)]
pub const NEVER_OK: [&str; 2] = ["crash", "debug-topic-partitions"];

/// The number of completed operations with each outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counts {
    /// The number of operations that succeeded.
    pub ok: usize,
    /// The number of operations that definitely failed.
    pub fail: usize,
    /// The number of operations with an unknown outcome.
    pub info: usize,
}

impl Counts {
    /// Returns the total number of operations.
    pub fn total(&self) -> usize {
        self.ok + self.fail + self.info
    }

    /// Counts one completion.
    pub fn add(&mut self, kind: Kind) {
        match kind {
            Kind::Ok => self.ok += 1,
            Kind::Fail => self.fail += 1,
            Kind::Info => self.info += 1,
            Kind::Invoke => {}
        }
    }

    /// Returns `verdict` and the counts as entries of a results map.
    fn entries(&self, verdict: Verdict) -> Vec<(&'static str, Value)> {
        vec![
            ("valid?", verdict.to_edn()),
            ("count", self.total().into()),
            ("ok-count", self.ok.into()),
            ("fail-count", self.fail.into()),
            ("info-count", self.info.into()),
        ]
    }
}

/// The operation counts of a run. Operations without a completion are not counted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StatsAnalysis {
    /// The counts of all client operations.
    pub overall: Counts,
    /// The counts for each function.
    pub by_f: BTreeMap<String, Counts>,
    /// For each function, the first error that one of its operations returned.
    first_errors: BTreeMap<String, Value>,
    /// If true, the run is valid as soon as one operation succeeds. If false, each function needs a
    /// successful operation.
    accepts_any_success: bool,
}

/// Counts the completed client operations in `history`.
pub fn check(history: &History) -> StatsAnalysis {
    let mut stats = StatsAnalysis::default();
    for op in history.clients().filter(|op| op.kind != Kind::Invoke) {
        stats.overall.add(op.kind);
        match stats.by_f.get_mut(&*op.f) {
            Some(counts) => counts.add(op.kind),
            None => stats.by_f.entry(op.f.to_string()).or_default().add(op.kind),
        }
        if let Some(error) = &op.error
            && !stats.first_errors.contains_key(&*op.f)
        {
            stats
                .first_errors
                .insert(op.f.to_string(), (**error).clone());
        }
    }
    stats
}

impl StatsAnalysis {
    /// Relaxes the check, so that one successful operation in the whole run is enough. Use this
    /// method if the injected faults make even a correct cluster unavailable most of the time.
    #[doc(hidden)]
    pub fn accepting_any_success(self) -> StatsAnalysis {
        StatsAnalysis {
            accepts_any_success: true,
            ..self
        }
    }

    /// Returns the functions that were required to succeed at least once but never did.
    fn functions_without_success(&self) -> impl Iterator<Item = (&str, &Counts)> {
        let is_exempt = self.accepts_any_success && self.overall.ok > 0;
        self.by_f
            .iter()
            .filter(move |_| !is_exempt)
            .map(|(f, counts)| (f.as_str(), counts))
            .filter(|(f, counts)| counts.ok == 0 && !NEVER_OK.contains(f))
    }
}

impl Analysis for StatsAnalysis {
    fn verdict(&self) -> Verdict {
        Verdict::from_valid(self.functions_without_success().next().is_none())
    }

    fn to_edn(&self) -> Value {
        let by_f = self.by_f.iter().map(|(f, counts)| {
            // A function without a successful operation is always marked invalid in `by-f`.
            // `NEVER_OK` and `accepts_any_success` affect only the overall verdict.
            let verdict = Verdict::from_valid(counts.ok > 0);
            (Value::keyword(f), Value::map(counts.entries(verdict)))
        });
        let mut entries = self.overall.entries(self.verdict());
        entries.push(("by-f", Value::Map(by_f.collect())));
        Value::map(entries)
    }

    fn explanation(&self) -> Option<String> {
        // The first line becomes the headline, so it is about the most frequent function.
        let mut functions = Vec::from_iter(self.functions_without_success());
        functions.sort_by_key(|(_, counts)| Reverse(counts.total()));
        let lines: Vec<_> = functions
            .into_iter()
            .map(|(f, Counts { fail, info, .. })| {
                let error = match self.first_errors.get(f) {
                    Some(error) => format!(". The first error: {}", describe_error(error)),
                    None => String::new(),
                };
                format!("no {f} succeeded ({fail} failed, {info} with unknown outcome){error}")
            })
            .collect();
        (!lines.is_empty()).then(|| lines.join("\n"))
    }
}

/// Formats an operation's error in plain words, without Jepsen's terms `net-timeout` and
/// `indeterminate`.
pub(super) fn describe_error(error: &Value) -> String {
    match &*error.to_prose() {
        "net-timeout" => "timed out waiting for a reply".to_owned(),
        text => text.trim_start_matches("indeterminate: ").to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::tests::{history, value};

    #[test]
    fn relaxed_check_requires_one_success() {
        let failed_cas = "0 invoke cas [1 2]\n0 fail cas [1 2]";
        let verdict = |text: &str| check(&history(text)).accepting_any_success().verdict();
        assert_eq!(verdict(failed_cas), Verdict::Invalid);
        let with_read = format!("{failed_cas}\n0 invoke read nil\n0 ok read 1");
        assert_eq!(verdict(&with_read), Verdict::Valid);
    }

    #[test]
    fn one_success_per_function_is_valid() {
        let stats = check(&history(
            "0 invoke read nil
             0 fail read nil
             0 invoke read nil
             0 ok read 1
             1 invoke write 2
             1 info write 2
             2 invoke write 3
             2 ok write 3
             3 invoke cas [1 2]
             nemesis info start-partition nil",
        ));
        assert_eq!(stats.verdict(), Verdict::Valid);
        assert_eq!(
            stats.to_edn(),
            value(
                "{:valid? true, :count 4, :ok-count 2, :fail-count 1, :info-count 1,
                  :by-f {:read {:valid? true, :count 2, :ok-count 1, :fail-count 1, :info-count 0},
                         :write {:valid? true, :count 2, :ok-count 1, :fail-count 0,
                                 :info-count 1}}}"
            )
        );
    }

    #[test]
    fn function_without_success_is_invalid_unless_exempt() {
        let run = |f: &str| {
            check(&history(&format!(
                "0 invoke read 1\n0 ok read 1\n1 invoke {f} 1\n1 info {f} 1"
            )))
        };
        let invalid = run("cas");
        assert_eq!(invalid.verdict(), Verdict::Invalid);
        assert!(
            invalid
                .explanation()
                .unwrap()
                .starts_with("no cas succeeded (0 failed, 1 with unknown outcome)")
        );

        let valid = run("crash");
        assert_eq!(valid.verdict(), Verdict::Valid);
        assert_eq!(valid.explanation(), None);
        let results = valid.to_edn();
        let crash = results.get("by-f").and_then(|by_f| by_f.get("crash"));
        assert_eq!(crash.unwrap().get("valid?"), Some(&Value::Bool(false)));
    }

    #[test]
    fn most_frequent_function_without_success_comes_first() {
        let failure = |f: &str| format!("0 invoke {f} 1\n0 fail {f} 1\n");
        let stats = check(&history(&["cas", "write", "write"].map(failure).concat()));
        assert!(stats.explanation().unwrap().starts_with("no write"));
    }

    #[test]
    fn empty_history_is_valid() {
        assert_eq!(check(&history("")).verdict(), Verdict::Valid);
    }
}
