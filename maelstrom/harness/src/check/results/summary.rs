//! Summarizes a verdict in one sentence, before its explanation is known.

use super::Results;
use crate::check::stats::NEVER_OK;
use crate::check::{Analysis, Verdict};
use crate::text::{counted, list};

/// An anomaly whose checker counts all occurrences.
struct Total {
    anomaly: &'static str,
    /// The key in the checker's results. Its value is the count, or a list of all occurrences.
    key: &'static str,
    noun: &'static str,
}

const TOTALS: [Total; 5] = [
    Total {
        anomaly: "lost",
        key: "lost-count",
        noun: "missing value",
    },
    Total {
        anomaly: "wrong-sum",
        key: "errors",
        noun: "wrong final sum",
    },
    Total {
        anomaly: "duplicate-id",
        key: "duplicated-count",
        noun: "duplicate ID",
    },
    Total {
        anomaly: "wrong-echo",
        key: "errors",
        noun: "wrong echo value",
    },
    Total {
        anomaly: "not-linearizable",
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
        let summary = (self.breach.as_ref().map(|breach| breach.headline.clone()))
            .or_else(|| self.summarize_anomalies())
            .or_else(|| self.summarize_failed_operations());
        Some(summary.unwrap_or_else(|| "The checkers could not reach a verdict.".to_owned()))
    }

    fn summarize_anomalies(&self) -> Option<String> {
        let names = self.workload_failures();
        let results = self.workload.to_edn();
        let total = TOTALS.iter().find_map(|total| {
            if !names.contains(total.anomaly) {
                return None;
            }
            let value = results.get(total.key)?;
            let count = match value.as_seq() {
                Some(occurrences) => occurrences.len(),
                None => value.as_int()? as usize,
            };
            Some(counted(count, total.noun))
        });
        let findings = match (names.len(), total) {
            (0, _) => return None,
            (1, Some(total)) => total,
            (1, None) => format!("the anomaly {}", list(names)),
            _ => format!("the anomalies {}", list(names)),
        };
        Some(format!("The checker found {findings}."))
    }

    fn summarize_failed_operations(&self) -> Option<String> {
        if self.stats.verdict() == Verdict::Invalid {
            let never_ok = self
                .stats
                .by_f
                .iter()
                .filter(|(f, counts)| counts.ok == 0 && !NEVER_OK.contains(&f.as_str()))
                .map(|(f, counts)| counted(counts.total(), &format!("{f} operation")));
            return Some(format!("The run had {} without a success.", list(never_ok)));
        }
        let counts = &self.availability;
        (counts.verdict() == Verdict::Invalid).then(|| {
            format!(
                "{} of {} succeeded, which is below the required availability.",
                counts.ok_count,
                counted(counts.invoke_count, "operation")
            )
        })
    }
}
