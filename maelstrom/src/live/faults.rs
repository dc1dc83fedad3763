//! Formats a running cluster's faults as JSON. A web page uses the JSON to display the cluster live.

use std::time::Duration;

use eddy_harness::cluster::trace::Faults;
use serde_json::{Value as Json, json};

/// The maximum number of faults that are shown. Older faults are omitted.
const MAX_DISPLAYED_FAULTS: usize = 100;

/// Returns the most recently injected faults as a JSON array. Times are in microseconds since the start of the history.
/// A fault's end time (`to`) is `null` while the fault is active.
pub(super) fn to_json(faults: &Faults) -> Json {
    // `Duration::MAX` is a placeholder for the end time of an active fault. It does not appear in the JSON.
    let mut intervals = faults.clone().intervals(Duration::MAX);
    intervals.sort_by_key(|fault| fault.index);
    let recent_faults = &intervals[intervals.len().saturating_sub(MAX_DISPLAYED_FAULTS)..];
    let entries = recent_faults.iter().map(|fault| {
        let is_partition = !fault.blocked.is_empty();
        let mut entry = json!({
            "name": fault.name,
            "from": micros(fault.from),
            // `repair` is `None` while the fault is active.
            "to": fault.repair.map(|_| micros(fault.to)),
            // The nodes that the fault affects. For a partition, this list is empty, and "blocked" lists the links that
            // were cut.
            "nodes": if is_partition { &[][..] } else { &fault.nodes },
            // A short label that shows where the fault is. Examples are `n1, n3` for two nodes, and `n0, n1 | n2` for a
            // partition.
            "place": fault.place,
        });
        if is_partition {
            entry["blocked"] = json!(fault.blocked);
        }
        entry
    });
    entries.collect()
}

/// Returns the state of a node: `running`, `killed` or `paused`.
pub(super) fn node_status(faults: &Faults, node: &str) -> &'static str {
    let mut active_faults = faults.in_force();
    let stopping_fault = active_faults.find(|fault| {
        ["kill", "pause"].contains(&&*fault.name) && fault.nodes.iter().any(|name| name == node)
    });
    match stopping_fault.map(|fault| &*fault.name) {
        None => "running",
        Some("pause") => "paused",
        Some(_) => "killed",
    }
}

pub(super) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn fault_intervals_and_node_statuses_match_history() {
        let mut faults = Faults::default();
        // The entries are 10 ms apart, so n1 is killed at 0 ms and restarted at 30 ms.
        let entries = history(
            "nemesis info kill {\"n1\" :killed}
             nemesis info pause {\"n2\" :paused}
             nemesis info start-partition [:isolated {\"n0\" #{\"n1\"}, \"n2\" #{}}]
             nemesis info start {\"n1\" :started}",
        );
        for entry in entries.iter() {
            faults.observe(entry);
        }
        let statuses = ["n0", "n1", "n2"].map(|node| node_status(&faults, node));
        assert_eq!(statuses, ["running", "running", "paused"]);
        let faults_json = to_json(&faults);
        assert_eq!(
            [&faults_json[0]["to"], &faults_json[1]["to"]],
            [&json!(30_000), &Json::Null]
        );
        assert_eq!(faults_json[2]["blocked"], json!({ "n0": ["n1"] }));
    }
}
