//! Chooses the latencies that a table shows, and names them.
//!
//! A [`Metric`] such as `Max` is the stable latency of a set, and the latency of the replies in any other workload. Suites
//! and scripts rely on those names, but a heading must say which latency it means.

use eddy_harness::run::metrics::Metric;
use eddy_harness::workload::{Workload, Workloads};

use super::never_seen_count;

/// What a latency measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Latency {
    /// The time from a request to its reply.
    Reply,
    /// The time until a value is in every read.
    Stable,
    /// How long reads stay stale while a write could reach them.
    Connected,
    /// The connected latency of a counter or a log, without the time in partitions. It has only a maximum.
    Healed,
}

impl Latency {
    /// Returns the word that precedes "latency", such as `reply`.
    pub fn name(self) -> &'static str {
        match self {
            Latency::Reply => "reply",
            Latency::Stable => "stable",
            Latency::Connected => "connected",
            Latency::Healed => "healed",
        }
    }

    /// Returns the title above the columns of this latency.
    fn title(self) -> String {
        match self {
            // Above a single column, the unit would make a ranking wider than 80 characters.
            Latency::Healed => self.name().to_owned(),
            _ => format!("{} ms", self.name()),
        }
    }
}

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
    pub fn of_run(value: impl Fn(&Metric) -> Option<f64>) -> Latencies {
        let is_set = value(&Metric::Workload("stable-count".to_owned())).is_some();
        let has_stopped_clock = [Metric::Median, Metric::Max].iter().any(|metric| {
            value(&connected(metric)).is_some_and(|connected| Some(connected) != value(metric))
        });
        if is_set && has_stopped_clock {
            Latencies::Connected
        } else if is_set {
            Latencies::Stable
        } else if value(&Metric::healed_max()).is_some() {
            Latencies::ReplyConnectedAndHealed
        } else if value(&connected(&Metric::Max))
            .or(value(&never_seen_count()))
            .is_some()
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

    /// Returns the median and the maximum of each latency.
    pub fn metrics(self) -> Vec<Metric> {
        let quantiles = |latency| {
            [Metric::Median, Metric::Max].map(|quantile| self.metric_of(latency, &quantile))
        };
        let latencies = [Some(Latency::Reply), self.staleness()];
        let metrics = latencies.into_iter().flatten().flat_map(quantiles);
        let healed_max = self.metric_of(Latency::Healed, &Metric::Max);
        metrics.chain([healed_max]).flatten().collect()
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

    /// Returns the metric that holds a quantile of `latency`, if the workload has that latency.
    pub fn metric_of(self, latency: Latency, quantile: &Metric) -> Option<Metric> {
        match latency {
            Latency::Reply if self.is_set() => quantile.reply(),
            Latency::Reply => Some(quantile.clone()),
            Latency::Stable => self.is_set().then(|| quantile.clone()),
            Latency::Connected => quantile.connected(),
            Latency::Healed => (self == Latencies::ReplyConnectedAndHealed
                && *quantile == Metric::Max)
                .then(Metric::healed_max),
        }
    }

    /// Returns the metric that holds the latency of the slowest reply.
    pub fn slowest_reply(self) -> Metric {
        self.metric_of(Latency::Reply, &Metric::Max)
            .expect("every workload has replies")
    }

    /// Returns msgs/op, followed by the [latencies](Latencies::metrics).
    pub fn main_metrics(self) -> Vec<Metric> {
        [vec![Metric::MsgsPerOp], self.metrics()].concat()
    }

    /// Returns the latencies that sum a program up. Most messages of a log and most writes to a register are never
    /// missed, so of their connected latency only the maximum says anything. The median reply of a set hides a node that
    /// delays only its writes.
    pub fn key_metrics(self) -> Vec<Metric> {
        let mut metrics = self.metrics();
        match self {
            Latencies::Reply => {}
            Latencies::ReplyAndConnected | Latencies::ReplyConnectedAndHealed => {
                metrics.retain(|metric| *metric != connected(&Metric::Median))
            }
            Latencies::Stable | Latencies::Connected => {
                metrics.retain(|metric| Some(metric) != Metric::Median.reply().as_ref())
            }
        }
        metrics
    }

    /// Returns the two latencies that even the narrowest table shows.
    pub fn essential_metrics(self) -> Vec<Metric> {
        let mut metrics = self.key_metrics();
        if self.staleness().is_some() {
            metrics.retain(|metric| ![self.slowest_reply(), Metric::healed_max()].contains(metric));
        }
        metrics
    }

    /// Returns the latency of which `metric` is a quantile, if it is one.
    pub fn latency_of(self, metric: &Metric) -> Option<Latency> {
        if *metric == Metric::healed_max() {
            return Some(Latency::Healed);
        }
        if metric.is_connected() {
            return Some(Latency::Connected);
        }
        if metric.is_reply_of_set() {
            return Some(Latency::Reply);
        }
        metric.connected()?;
        Some(if self.is_set() {
            Latency::Stable
        } else {
            Latency::Reply
        })
    }

    /// Returns each of `metrics` once. The latencies come last, with the quantiles of each next to each other.
    pub fn columns(self, metrics: impl IntoIterator<Item = Metric>) -> Vec<Metric> {
        let mut columns = Vec::new();
        for metric in metrics {
            if !columns.contains(&metric) {
                columns.push(metric);
            }
        }
        columns.sort_by_key(|metric| self.latency_of(metric).map(|kind| (kind, metric.plain())));
        columns
    }

    /// Returns the name of a metric that is unambiguous by itself, such as `reply max ms`.
    pub fn label(self, metric: &Metric) -> String {
        match self.latency_of(metric) {
            Some(latency) => format!("{} {}", latency.name(), metric.plain().name()),
            None => metric.name().to_owned(),
        }
    }

    /// Returns the title above the column of a metric. Only a latency has one.
    pub fn title(self, metric: &Metric) -> String {
        self.latency_of(metric).map_or_default(Latency::title)
    }

    /// Returns the heading of a metric below its [title](Latencies::title), such as `max`.
    pub fn heading(self, metric: &Metric) -> String {
        match self.latency_of(metric) {
            Some(Latency::Healed) => metric.plain().name().to_owned(),
            Some(_) => metric.plain().name().trim_end_matches(" ms").to_owned(),
            None => metric.name().to_owned(),
        }
    }

    /// Returns a phrase such as `maximum connected latency`, or the name of a metric that is no latency.
    pub fn phrase(self, metric: &Metric) -> String {
        let Some(latency) = self.latency_of(metric) else {
            return metric.name().to_owned();
        };
        let quantile = match metric.plain() {
            Metric::Max => "maximum".to_owned(),
            _ => self.heading(metric),
        };
        format!("{quantile} {} latency", latency.name())
    }

    /// Returns a phrase such as `reply latency: from a request to its reply`.
    pub fn definition(self, latency: Latency) -> String {
        let meaning = match latency {
            Latency::Reply => "from a request to its reply",
            Latency::Stable => "until a value is in every read",
            Latency::Connected if self == Latencies::ReplyConnectedAndHealed => {
                "how long reads stay stale, including the time in partitions"
            }
            Latency::Connected => "how long reads stay stale while a write could reach them",
            Latency::Healed => "how long reads stay stale, without the time in partitions",
        };
        format!("{} latency: {meaning}", latency.name())
    }

    /// Returns a sentence that defines each of the latencies.
    pub fn legend(self) -> Vec<String> {
        self.legend_where(|_| true)
    }

    /// Like [`legend`](Latencies::legend), for a table that has room for only some of the metrics.
    pub fn legend_where(self, is_shown: impl Fn(&Metric) -> bool) -> Vec<String> {
        let mut latencies: Vec<Latency> = self
            .metrics()
            .iter()
            .filter(|metric| is_shown(metric))
            .filter_map(|metric| self.latency_of(metric))
            .collect();
        latencies.dedup();
        latencies
            .into_iter()
            .map(|latency| self.definition(latency) + ".")
            .collect()
    }
}

fn connected(metric: &Metric) -> Metric {
    metric.connected().expect("the metric is a latency")
}
