//! Chooses the latencies that a table shows, and defines them.

use eddy_harness::run::metrics::{Latency, Metric, Naming, Values};
use eddy_harness::workload::{Workload, Workloads};

use super::never_seen_count;

/// The latencies by which programs are compared in a test. If two results of one workload differ in this, the greater
/// variant suits both.
///
/// A node can reply at once and spread a write later, or keep reads fresh by replying late. So every variant that says how
/// stale reads are has the reply latency too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Latencies {
    /// A workload that does not measure how stale reads are.
    #[default]
    Reply,
    /// A counter, a log or registers.
    ReplyAndConnected,
    /// A counter or a log under partitions, which do not stop the clock of its connected latency. Only the healed latency
    /// tells a slow program from one that waits for the network to heal.
    ReplyConnectedAndHealed,
    /// A set without faults, whose connected latency equals its stable one.
    Stable,
    /// A set under faults, whose stable latency mostly measures how long they lasted.
    Connected,
}

impl Latencies {
    /// Returns the latencies that every run of a workload has.
    pub fn of_workload(workload: &dyn Workload, has_faults: bool) -> Latencies {
        if workload.stale_data().is_some() {
            Latencies::ReplyAndConnected
        } else if workload.sets().is_empty() {
            Latencies::Reply
        } else if has_faults {
            Latencies::Connected
        } else {
            Latencies::Stable
        }
    }

    /// Like [`of_workload`](Latencies::of_workload), for the name of a built-in workload.
    pub fn of_workload_name(name: &str, has_faults: bool) -> Latencies {
        let workload = Workloads::default().find(name);
        workload.map_or(Latencies::Reply, |workload| {
            Latencies::of_workload(&*workload, has_faults)
        })
    }

    /// Infers the latencies from the metrics of one run, whose workload or options may be unknown.
    pub fn of_run(values: &Values) -> Latencies {
        let is_set = Naming::of(values.keys()) == Naming::Set;
        let has_stopped_clock = [Latency::median, Latency::maximum].iter().any(|quantile| {
            let connected = values.get(&quantile(Latency::Connected));
            connected.is_some() && connected != values.get(&quantile(Latency::Stable))
        });
        if is_set && has_stopped_clock {
            Latencies::Connected
        } else if is_set {
            Latencies::Stable
        } else if values.contains_key(&Latency::Healed.maximum()) {
            Latencies::ReplyConnectedAndHealed
        } else if values.contains_key(&Latency::Connected.maximum())
            || values.contains_key(&never_seen_count())
        {
            Latencies::ReplyAndConnected
        } else {
            Latencies::Reply
        }
    }

    /// Returns whether the workload is a set, such as broadcast.
    pub fn is_set(self) -> bool {
        matches!(self, Latencies::Stable | Latencies::Connected)
    }

    /// Returns the names that the workload's metrics have in JSON and in suite files.
    pub fn naming(self) -> Naming {
        if self.is_set() {
            Naming::Set
        } else {
            Naming::Other
        }
    }

    /// Returns the median and the maximum of each latency.
    pub fn metrics(self) -> Vec<Metric> {
        let mut metrics: Vec<Metric> = [Latency::Reply]
            .into_iter()
            .chain(self.staleness())
            .flat_map(|latency| [latency.median(), latency.maximum()])
            .collect();
        if self == Latencies::ReplyConnectedAndHealed {
            metrics.push(Latency::Healed.maximum());
        }
        metrics
    }

    /// Returns the latency that says how stale reads are, if the test has one.
    pub fn staleness(self) -> Option<Latency> {
        match self {
            Latencies::Reply => None,
            Latencies::Stable => Some(Latency::Stable),
            Latencies::ReplyAndConnected
            | Latencies::ReplyConnectedAndHealed
            | Latencies::Connected => Some(Latency::Connected),
        }
    }

    /// Returns msgs/op, followed by the [latencies](Latencies::metrics).
    pub fn main_metrics(self) -> Vec<Metric> {
        [vec![Metric::MsgsPerOp], self.metrics()].concat()
    }

    /// Returns the latencies that sum a program up. Most messages of a log and most writes to a register are never
    /// missed, so of their connected latency only the maximum says anything. The median reply of a set hides a node that
    /// delays only its writes.
    pub fn key_metrics(self) -> Vec<Metric> {
        let omitted = if self.is_set() {
            Latency::Reply.median()
        } else {
            Latency::Connected.median()
        };
        let mut metrics = self.metrics();
        metrics.retain(|metric| *metric != omitted);
        metrics
    }

    /// Returns the two latencies that even the narrowest table shows.
    pub fn essential_metrics(self) -> Vec<Metric> {
        let mut metrics = self.key_metrics();
        if self.staleness().is_some() {
            let omitted = [Latency::Reply.maximum(), Latency::Healed.maximum()];
            metrics.retain(|metric| !omitted.contains(metric));
        }
        metrics
    }
}

/// Returns a phrase such as `reply latency: from a request to its reply`.
pub fn latency_definition(latency: Latency) -> String {
    let meaning = match latency {
        Latency::Reply => "from a request to its reply",
        Latency::Stable => "until a value is in every read",
        Latency::Connected => "how long reads stay stale while a write could reach them",
        Latency::Healed => "the connected latency without the time in partitions",
    };
    format!("{} latency: {meaning}", latency.name())
}

/// Returns each of `metrics` once, in the order of every table: the messages and their size first, and the latencies last.
pub fn in_table_order(metrics: impl IntoIterator<Item = Metric>) -> Vec<Metric> {
    let mut metrics = Vec::from_iter(metrics);
    metrics.sort();
    metrics.dedup();
    metrics.sort_by_key(|metric| match metric {
        Metric::MsgsPerOp | Metric::BytesPerOp | Metric::Lag => 0,
        Metric::Ok | Metric::Workload(_) => 1,
        Metric::Latency(..) => 2,
    });
    metrics
}
