//! Measures the connected latency of a run whose results lack it: a run of Maelstrom, or of Eddy 0.2.9 or earlier.

use eddy_harness::store::{RunDirectory, RunRecord, value_at};

use crate::check::set_full::SetAnalysis;
use crate::check::{self, Analysis};
use crate::edn::Value;
use crate::history::{History, Kind};
use crate::workload::Workloads;

/// Returns the results in a run's directory, with the connected latencies if they can be measured.
pub fn results_with_connected_latencies(
    directory: &RunDirectory,
    history: &History,
) -> Option<Value> {
    let mut results = directory.results_edn()?;
    if let Ok(Some(record)) = directory.record() {
        add_connected_latencies(&mut results, &record, history);
    }
    Some(results)
}

/// Adds `connected-latencies` and `slowest-value` to the stored results of a set. Does nothing if the run's history is
/// incomplete, or does not say which nodes were connected.
fn add_connected_latencies(results: &mut Value, record: &RunRecord, history: &History) {
    let Some(measured) = measure(results, record, history) else {
        return;
    };
    if let Value::Map(sections) = results
        && let Some(Value::Map(mut stored)) = sections.get(&Value::keyword("workload")).cloned()
    {
        for key in ["connected-latencies", "slowest-value"] {
            if let Some(value) = measured.get(key) {
                stored.insert(Value::keyword(key), value.clone());
            }
        }
        sections.insert(Value::keyword("workload"), Value::Map(stored));
    }
}

/// Returns the results of the workload's checker, if they are needed and can be trusted.
fn measure(results: &Value, record: &RunRecord, history: &History) -> Option<Value> {
    let is_needed = value_at(results, "workload stable-latencies").is_some()
        && value_at(results, "workload connected-latencies").is_none();
    let completions = history.clients().filter(|entry| entry.kind != Kind::Invoke);
    let operations = value_at(results, "stats count")?.as_number()?;
    if !is_needed || (completions.count() as f64) < operations {
        return None;
    }
    let workload = Workloads::default().find(&record.workload).ok()?;
    let checked = check::check(history, &*workload, &record.settings(&*workload), None);
    Some(checked.workload_as::<SetAnalysis>()?.to_edn())
}
