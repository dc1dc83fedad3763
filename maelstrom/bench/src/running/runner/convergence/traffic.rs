//! Detects traffic that keeps growing long after the last request, as in a retry storm.

use std::time::Duration;

use anyhow::Result;

use super::Check;
use crate::runner::WarningKind;

/// The window length, in seconds, for the first test for growth. Three such windows fit into the wait before the final
/// phase.
const SHORT_WINDOW_S: u64 = 3;

/// The window length, in seconds, for confirming growth. It is long enough to average out gossip that is sent every few
/// seconds.
const LONG_WINDOW_S: u64 = 10;

/// The factor by which the traffic in each window must exceed the traffic in the previous window. After 30 s of linear
/// growth, traffic still grows by 10% per short window.
const GROWTH_MIN: f64 = 1.05;

/// The minimum number of messages per second that is reported. At lower rates, randomized elections alone can change
/// the traffic by more than `GROWTH_MIN`.
const RATE_MIN: u64 = 50;

/// Counts the messages that nodes send to other nodes and to services.
pub(in super::super) struct Activity {
    by_second: Vec<u64>,
    by_node: Vec<u64>,
}

impl Activity {
    pub fn new(node_count: usize) -> Activity {
        Activity {
            by_second: Vec::new(),
            by_node: vec![0; node_count],
        }
    }

    pub fn sent(&mut self, at: Duration, node: usize) {
        let second = at.as_secs() as usize;
        if self.by_second.len() <= second {
            self.by_second.resize(second + 1, 0);
        }
        self.by_second[second] += 1;
        self.by_node[node] += 1;
    }

    /// Returns the number of messages sent in the interval that starts at `first_second` and is `seconds` long.
    pub(super) fn count(&self, first_second: u64, seconds: u64) -> u64 {
        let from_first = self.by_second.iter().skip(first_second as usize);
        from_first.take(seconds as usize).sum()
    }

    /// Returns the node that has sent the most messages since the last call, and resets the per-node counts. That node
    /// is usually the leader, or the hub of a star topology.
    pub(super) fn take_busiest(&mut self) -> usize {
        let nodes = (0..self.by_node.len()).rev();
        let busiest = nodes.max_by_key(|node| self.by_node[*node]);
        self.by_node.fill(0);
        busiest.unwrap_or_default()
    }

    /// Compares three consecutive windows. If traffic grew from each window to the next, returns the messages per
    /// second in the first and the last window.
    fn growth(&self, first_second: u64, window_s: u64) -> Option<[u64; 2]> {
        let counts = [0, 1, 2].map(|window| self.count(first_second + window * window_s, window_s));
        let grows = counts
            .windows(2)
            .all(|pair| pair[1] as f64 >= GROWTH_MIN * pair[0] as f64);
        let [first, _, last] = counts.map(|count| count / window_s);
        (grows && last >= RATE_MIN).then_some([first, last])
    }
}

impl Check<'_, '_> {
    /// Adds a warning if traffic keeps growing while the cluster is idle. A workload without a final phase has no idle
    /// period to examine. Such a workload is checked only in runs with outages, which take extra time anyway.
    pub(super) async fn check_traffic(&mut self) -> Result<()> {
        let first_second = match self.run.final_wait_began {
            Some(began) => began.as_secs() + 1,
            None if self.run.plan.outages.is_empty() => return Ok(()),
            None => self.idle_for_windows(SHORT_WINDOW_S).await?,
        };
        if self
            .run
            .activity
            .growth(first_second, SHORT_WINDOW_S)
            .is_none()
        {
            return Ok(());
        }
        let first_second = self.idle_for_windows(LONG_WINDOW_S).await?;
        if let Some([first, last]) = self.run.activity.growth(first_second, LONG_WINDOW_S) {
            let text = format!(
                "in {} s without a request or a fault, the nodes' traffic grew from {first} to {last} messages per second",
                3 * LONG_WINDOW_S
            );
            self.report(WarningKind::GrowingTraffic, 1, &text);
        }
        Ok(())
    }

    /// Leaves the cluster idle for three windows, and returns the start of the first window in seconds.
    async fn idle_for_windows(&mut self, window_s: u64) -> Result<u64> {
        let first_second = self.run.now().as_secs() + 1;
        let end = Duration::from_secs(first_second + 3 * window_s);
        self.run.idle_until(end).await?;
        Ok(first_second)
    }
}
