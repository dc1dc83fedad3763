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
