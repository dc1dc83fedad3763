//! Summarizes a verdict in one sentence, before its explanation is known.

use super::Results;
use crate::edn::Value;
use crate::run::check::stats::NEVER_OK;
use crate::run::check::{Analysis, Verdict};
use crate::tools::text::{counted, list};

/// An anomaly for which the checker's results record how often it occurred.
struct CountedAnomaly {
    /// The anomaly's name, as in [`Results::workload_failures`].
    name: &'static str,
    /// The key in the checker's results. Its value is the count, or a list of all occurrences.
    key: &'static str,
    /// The phrase for one occurrence.
    noun: &'static str,
}

impl CountedAnomaly {
    /// Returns a phrase such as `3 missing values`, or `None` if `results` has no count.
    fn describe(&self, results: &Value) -> Option<String> {
        let value = results.get(self.key)?;
        let count = match value.as_seq() {
            Some(occurrences) => occurrences.len(),
            None => value.as_int()? as usize,
        };
        Some(counted(count, self.noun))
    }
}

const COUNTED_ANOMALIES: [CountedAnomaly; 5] = [
    CountedAnomaly {
        name: "lost",
        key: "lost-count",
        noun: "missing value",
    },
    CountedAnomaly {
        name: "wrong-sum",
        key: "errors",
        noun: "wrong final sum",
    },
    CountedAnomaly {
        name: "duplicate-id",
        key: "duplicated-count",
        noun: "duplicate ID",
    },
    CountedAnomaly {
        name: "wrong-echo",
        key: "errors",
        noun: "wrong echo value",
    },
    CountedAnomaly {
        name: "not-linearizable",
        key: "failures",
        noun: "non-linearizable key",
    },
];

impl Results {
    /// Says why the verdict is not `valid`, with totals for the whole run. Returns `None` for a valid run.
    #[doc(hidden)]
    pub fn summary(&self) -> Option<String> {
        if self.verdict() == Verdict::Valid {
            return None;
        }
        if let Some(breach) = &self.breach {
            return Some(breach.headline.clone());
        }
        let summary = if let Some(anomalies) = self.describe_anomalies() {
            format!("The checker found {anomalies}.")
        } else if self.stats.verdict() == Verdict::Invalid {
            self.summarize_never_ok()
        } else if self.availability.verdict() == Verdict::Invalid {
            self.summarize_availability()
        } else {
            "The checkers could not reach a verdict.".to_owned()
        };
        Some(summary)
    }

    /// Names the anomalies that the workload's checker found, if any. If there is only one kind,
    /// and the checker counts it, gives the count instead.
    fn describe_anomalies(&self) -> Option<String> {
        let names = self.workload_failures();
        if names.len() > 1 {
            return Some(format!("the anomalies {}", list(names)));
        }
        let name = names.first()?;
        let occurrences = COUNTED_ANOMALIES
            .iter()
            .find(|anomaly| anomaly.name == name)
            .and_then(|anomaly| anomaly.describe(&self.workload.to_edn()));
        Some(occurrences.unwrap_or_else(|| format!("the anomaly {}", list(names))))
    }

    /// Lists the kinds of operation that never succeeded, although they can.
    fn summarize_never_ok(&self) -> String {
        let never_ok = self
            .stats
            .by_f
            .iter()
            .filter(|(function, counts)| counts.ok == 0 && !NEVER_OK.contains(&function.as_str()))
            .map(|(function, counts)| counted(counts.total(), &format!("{function} operation")));
        format!("The run had {} without a success.", list(never_ok))
    }

    fn summarize_availability(&self) -> String {
        format!(
            "{} of {} succeeded, which is below the required availability.",
            self.availability.ok_count,
            counted(self.availability.invoke_count, "operation")
        )
    }
}
