//! Chooses the [`Tracker`] of a run. The trackers in this module serve every workload with a standard data model.

mod kv;
mod values;

use crate::workload::tracker::Tracker;
use crate::workload::{AnyWorkload, DataModel, Settings};

/// Returns the workload's own tracker, or else the tracker for its data model.
pub(super) fn for_workload(workload: &AnyWorkload, settings: &Settings) -> Box<dyn Tracker> {
    workload
        .tracker(settings)
        .unwrap_or_else(|| match workload.data_model() {
            Some(DataModel::Set) => Box::new(values::SetTracker::new(workload.clone())),
            Some(DataModel::Counter) => Box::new(values::CounterTracker::new(workload.clone())),
            Some(DataModel::Registers) => Box::new(kv::RegisterTracker::new(workload.clone())),
            _ => Box::new(NoTracker),
        })
}

/// A tracker that reports nothing.
struct NoTracker;

impl Tracker for NoTracker {}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use eddy_checkers::notation::history;

    use super::*;
    use crate::workload::Workloads;

    /// Returns the workload's tracker after `n0` has completed the operations in `text`.
    fn track(workload: &str, text: &str) -> Box<dyn Tracker> {
        let workload = Workloads::default().find(workload).unwrap();
        let settings = Settings::new(&*workload, vec!["n0".to_owned()]);
        let mut tracker = for_workload(&workload, &settings);
        for (invocation, completion) in history(text).pairs() {
            tracker.record_invocation("n0", invocation);
            tracker.record_completion("n0", invocation, completion.unwrap());
        }
        tracker
    }

    #[test]
    fn sets_and_counters_compare_the_last_read_with_acknowledged_writes() {
        let summary = |workload, result: &str| {
            let text = format!("0 invoke add 4\n0 ok add 4\n0 invoke read nil\n0 ok read {result}");
            let summary = track(workload, &text).node_summary("n0").unwrap();
            (summary.fill_fraction, summary.text)
        };
        assert_eq!(summary("g-set", "[5]"), (0.5, "1 values".to_owned()));
        assert_eq!(summary("g-counter", "1"), (0.25, "1 of 4".to_owned()));
    }

    #[test]
    fn registers_show_their_last_operation() {
        let text =
            "0 invoke write [1 4]\n0 ok write [1 4]\n0 invoke cas [2 [3 5]]\n0 ok cas [2 [3 5]]";
        let table = track("lin-kv", text).table(Duration::ZERO).unwrap();
        let answers: Vec<&str> = table.rows.iter().map(|row| &*row.cells[1]).collect();
        assert_eq!(answers, ["4 written at n0", "3 became 5 at n0"]);
    }

    #[test]
    fn workload_with_its_own_tracker_uses_it() {
        let text = "0 invoke leader nil\n0 ok leader {:leader \"n0\" :term 2}";
        let table = track("leader-election", text)
            .table(Duration::ZERO)
            .unwrap();
        assert_eq!(table.title, "n0 leads in term 2");
    }
}
