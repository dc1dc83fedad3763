//! Collects the latencies of a history's operations, so that they can be plotted.

use std::collections::BTreeMap;

use super::FaultInterval;
use crate::chart::{Chart, Group};
use crate::history::{History, Kind};

/// The timing of a completed operation.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The history index of the operation's invocation.
    pub index: usize,
    /// The time of the invocation, in seconds.
    pub start_secs: f64,
    /// The operation's latency, in milliseconds.
    pub latency_ms: f64,
    /// The type of the operation's completion: `ok`, `fail` or `info`.
    pub outcome: Kind,
}

/// Returns the timings of all completed operations, grouped by operation name (Jepsen's `:f`). Each group is in
/// invocation order.
pub fn timings(history: &History) -> BTreeMap<&str, Vec<Timing>> {
    let mut by_function: BTreeMap<&str, Vec<Timing>> = BTreeMap::new();
    for (invocation, completion) in history.pairs() {
        let Some(completion) = completion else {
            continue;
        };
        let latency = completion.time.saturating_sub(invocation.time);
        by_function.entry(&invocation.f).or_default().push(Timing {
            index: invocation.index,
            start_secs: invocation.time.as_secs_f64(),
            latency_ms: latency.as_secs_f64() * 1000.0,
            outcome: completion.kind,
        });
    }
    by_function
}

/// Returns a chart of the latencies of successful operations. The chart separates the operations that overlap a fault
/// from those that do not. If `f` is given, only operations with that name are included.
pub fn latencies(
    title: &str,
    history: &History,
    f: Option<&str>,
    faults: &[FaultInterval],
) -> Chart {
    let [mut without_faults, mut during_faults] =
        ["without faults", "during faults"].map(|name| Group {
            name: name.to_owned(),
            samples: Vec::new(),
        });
    for (invocation, completion) in history.pairs() {
        let ok_completion =
            completion.filter(|op| op.kind == Kind::Ok && f.is_none_or(|f| op.f == f));
        if let Some(ok_completion) = ok_completion {
            let from = invocation.time;
            let to = ok_completion.time;
            let overlaps_fault = faults.iter().any(|fault| fault.overlaps(from, to));
            let latency_ms = to.saturating_sub(from).as_secs_f64() * 1000.0;
            if overlaps_fault {
                during_faults.samples.push(latency_ms);
            } else {
                without_faults.samples.push(latency_ms);
            }
        }
    }
    Chart::Distribution {
        title: title.to_owned(),
        unit: "ms".to_owned(),
        groups: vec![without_faults, during_faults],
    }
}
