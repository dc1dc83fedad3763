//! Periodically checks the history of a running cluster, to give a provisional verdict.
//!
//! The checks use at most 5% of one core, and report only anomalies that no later event could explain.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use super::updates::now;
use crate::check::{Results, Verdict, check};
use crate::edn::Value;
use crate::history::{History, Operation};
use crate::workload::{AnyWorkload, Settings};

/// The minimum time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

/// The pause after a check lasts at least this many times as long as the check itself. This limits the CPU time spent
/// on checking.
const PAUSE_FACTOR: u32 = 20;

/// The verdict for an unfinished history in which no anomaly has been found so far.
const NO_ANOMALY_VERDICT: &str = "nothing wrong";

/// Repeatedly checks the history recorded so far, and passes each verdict to `publish`. Runs until the `operations`
/// channel is closed.
pub(super) fn check_periodically(
    workload: &AnyWorkload,
    settings: &Settings,
    operations: &Receiver<Vec<Operation>>,
    publish: impl Fn(Json),
) {
    let mut history = History::default();
    let mut next_check_at = now() + CHECK_INTERVAL;
    loop {
        match operations.recv_timeout(next_check_at.saturating_duration_since(now())) {
            Ok(batch) => {
                for operation in batch {
                    history.push(operation);
                }
            }
            Err(RecvTimeoutError::Timeout) => {
                let start_time: Instant = now();
                let mut results = check(&history, &**workload, settings, None);
                let history_end = history.end();
                // The run has not ended, so a written value that is missing from the reads may still be in flight. Mark
                // the run as interrupted, so that the results do not count such a value as lost.
                results.interrupt(history_end);
                publish(summary(&results, history_end));
                next_check_at = now() + CHECK_INTERVAL.max(start_time.elapsed() * PAUSE_FACTOR);
            }
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

fn summary(results: &Results, history_end: Duration) -> Json {
    let is_invalid = results.verdict() == Verdict::Invalid;
    let headline = results
        .diagnosis()
        .map(|diagnosis| diagnosis.headline() + "\n");
    let explanation = match results.reasons_so_far() {
        Some(reasons) if is_invalid => Some(headline.unwrap_or_default() + &reasons),
        _ => None,
    };
    // The checker reports an error if it cannot analyze the history, for example because the same element was appended
    // to a list twice. Such an error is permanent, so report "unknown" instead of `NO_ANOMALY_VERDICT`.
    let analysis = results.workload().to_edn();
    let checker_error = analysis.get("error").and_then(Value::as_str);
    let explanation = explanation.or(checker_error.map(str::to_owned));
    let verdict = if is_invalid {
        "invalid"
    } else if checker_error.is_some() {
        Verdict::Unknown.name()
    } else {
        NO_ANOMALY_VERDICT
    };
    json!({
        "verdict": verdict,
        "anomalies": results.workload_failures(),
        "explanation": explanation,
        "until": history_end.as_secs_f64(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read_edn;
    use crate::workload::Workloads;

    #[test]
    fn duplicate_append_makes_the_provisional_verdict_unknown() {
        let workload = Workloads::default().find("txn-list-append").unwrap();
        let settings = Settings::new(&*workload, vec!["n0".to_owned()]);
        let append = "{:process 0 :type :invoke :f :txn :value [[:append 1 5]]}
                      {:process 0 :type :ok :f :txn :value [[:append 1 5]]}";
        let history = read_edn(&append.repeat(2)).unwrap();
        let mut results = check(&history, &*workload, &settings, None);
        results.interrupt(Duration::ZERO);
        let summary = summary(&results, Duration::ZERO);
        assert_eq!(summary["verdict"], "unknown");
        let explanation = summary["explanation"].as_str().unwrap();
        assert!(explanation.contains("more than once"), "{explanation}");
    }
}
