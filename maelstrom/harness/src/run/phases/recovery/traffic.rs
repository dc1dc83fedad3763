//! Detects message traffic that keeps growing long after the last client request, as in a retry storm. The check
//! compares three consecutive time windows. It first uses short windows. If those show growth, it confirms the growth
//! with long windows.

use std::time::Duration;

use anyhow::Result;

use super::RecoveryCheck;
use crate::cluster::net::Role;
use crate::run::observer::{Event, Observer};
use crate::run::warning::WarningKind;

/// The window length for detecting growth, in seconds. Three such windows fit into the heal phase.
const SHORT_WINDOW_SECS: u64 = 3;

/// The window length for confirming growth, in seconds. It is long enough to average out gossip that is sent every few
/// seconds.
const LONG_WINDOW_SECS: u64 = 10;

/// Traffic counts as growing if the message count rises by at least this factor from each window to the next. The
/// factor is low enough to detect linear growth: traffic that has grown linearly for 30 s still gains 10% per short
/// window.
const MIN_GROWTH_FACTOR: f64 = 1.05;

/// Growth is reported only if the traffic reaches this many messages per second. At lower rates, the random timing of
/// elections can change the traffic by more than `MIN_GROWTH_FACTOR`.
const MIN_REPORTED_RATE: u64 = 50;

/// Counts the messages that nodes send to other nodes and to services.
pub(in crate::run::phases) struct TrafficCounts {
    /// The number of messages sent in each second of the run.
    by_second: Vec<u64>,
    /// The number of messages that each node has sent since the last call to `take_busiest_node`.
    by_node: Vec<u64>,
}

impl Observer for TrafficCounts {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Sent(sent) = event
            && matches!(sent.roles(), (Role::Node, Role::Node | Role::Service))
        {
            self.record_sent(sent.at, sent.src.id.index());
        }
    }
}

impl TrafficCounts {
    pub(crate) fn new(node_count: usize) -> TrafficCounts {
        TrafficCounts {
            by_second: Vec::new(),
            by_node: vec![0; node_count],
        }
    }

    fn record_sent(&mut self, at: Duration, node: usize) {
        let second = at.as_secs() as usize;
        if self.by_second.len() <= second {
            self.by_second.resize(second + 1, 0);
        }
        self.by_second[second] += 1;
        self.by_node[node] += 1;
    }

    /// Returns the number of messages sent in the window that starts at `start_secs` and lasts for `window_secs`.
    pub(super) fn count(&self, start_secs: u64, window_secs: u64) -> u64 {
        let counts = self.by_second.iter().skip(start_secs as usize);
        counts.take(window_secs as usize).sum()
    }

    /// Returns the node that has sent the most messages since the last call, and resets the per-node counts. That node
    /// is usually the leader, or the hub of a star topology.
    pub(super) fn take_busiest_node(&mut self) -> usize {
        // `max_by_key` returns the last maximum, so reverse the order to prefer the lowest node.
        let nodes = (0..self.by_node.len()).rev();
        let busiest = nodes.max_by_key(|node| self.by_node[*node]);
        self.by_node.fill(0);
        busiest.unwrap_or_default()
    }

    /// Compares three consecutive windows, starting at `start_secs`. If the traffic grew from each window to the
    /// next, returns the rates of the first and the last window, in messages per second. Returns `None` otherwise, or
    /// if the last rate is below `MIN_REPORTED_RATE`.
    fn rates_if_growing(&self, start_secs: u64, window_secs: u64) -> Option<[u64; 2]> {
        let [first, middle, last] =
            [0, 1, 2].map(|window| self.count(start_secs + window * window_secs, window_secs));
        let has_grown = |before: u64, after: u64| after as f64 >= MIN_GROWTH_FACTOR * before as f64;
        let is_growing = has_grown(first, middle) && has_grown(middle, last);
        let first_rate = first / window_secs;
        let last_rate = last / window_secs;
        (is_growing && last_rate >= MIN_REPORTED_RATE).then_some([first_rate, last_rate])
    }
}

impl RecoveryCheck<'_, '_> {
    /// Adds a warning if traffic keeps growing while the cluster is idle.
    ///
    /// The check normally examines the heal phase, in which the cluster is idle. A workload without final reads has
    /// no such phase, and adding one makes the run longer. The check therefore adds an idle period
    /// only if the run will be extended anyway by the recovery tests in `plan.outages`.
    pub(super) async fn check_traffic(&mut self) -> Result<()> {
        let start_secs = match self.earlier.healed_at {
            Some(started_at) => started_at.as_secs() + 1,
            None if self.plan.outages.is_empty() => return Ok(()),
            None => self.idle_for_windows(SHORT_WINDOW_SECS).await?,
        };
        if self
            .rates_if_growing(start_secs, SHORT_WINDOW_SECS)
            .is_none()
        {
            return Ok(());
        }
        let start_secs = self.idle_for_windows(LONG_WINDOW_SECS).await?;
        if let Some([first_rate, last_rate]) = self.rates_if_growing(start_secs, LONG_WINDOW_SECS) {
            let text = format!(
                "in {} s without a request or a fault, the nodes' traffic grew from {first_rate} to {last_rate} messages per second",
                3 * LONG_WINDOW_SECS
            );
            self.report(WarningKind::GrowingTraffic, 1, &text);
        }
        Ok(())
    }

    fn rates_if_growing(&self, start_secs: u64, window_secs: u64) -> Option<[u64; 2]> {
        self.earlier
            .traffic
            .borrow()
            .rates_if_growing(start_secs, window_secs)
    }

    /// Leaves the cluster idle for three windows. Returns the start time of the first window, in seconds since the run
    /// began.
    async fn idle_for_windows(&mut self, window_secs: u64) -> Result<u64> {
        let start_secs = self.runner.now().as_secs() + 1;
        let end = Duration::from_secs(start_secs + 3 * window_secs);
        self.runner.idle_until(end).await?;
        Ok(start_secs)
    }
}
