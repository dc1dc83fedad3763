//! Detects traffic that keeps growing long after the last request, as in a retry storm.

use std::time::Duration;

use anyhow::Result;

use super::Check;
use crate::runner::WarningKind;

/// The length of the three windows in which growth is first suspected. They fit into the wait before a final phase.
const SHORT_WINDOW_S: u64 = 3;

/// The length of the three windows that confirm growth. They are long enough to average out gossip that is sent every
/// few seconds.
const LONG_WINDOW_S: u64 = 10;

/// The factor by which the traffic in each window must exceed the traffic in the previous window. Traffic that has
/// grown linearly for half a minute still grows by a tenth in a short window.
const GROWTH_MIN: f64 = 1.05;

/// The minimum number of messages per second worth reporting. At lower rates, randomized elections alone vary by more
/// than the growth factor.
const RATE_MIN: u64 = 50;

/// Counts of the messages that nodes have sent to nodes and services.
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

    /// Returns the number of messages sent in the `seconds` seconds that start at `first_second`.
    pub(super) fn count(&self, first_second: u64, seconds: u64) -> u64 {
        let from_first = self.by_second.iter().skip(first_second as usize);
        from_first.take(seconds as usize).sum()
    }

    /// Returns the node that has sent the most since the last call, which is usually the leader or the hub.
    pub(super) fn take_busiest(&mut self) -> usize {
        let nodes = (0..self.by_node.len()).rev();
        let busiest = nodes.max_by_key(|node| self.by_node[*node]);
        self.by_node.fill(0);
        busiest.unwrap_or_default()
    }

    /// Returns the messages per second in the first and the last of three windows, if traffic grew in each window.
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
    /// Reports growing traffic. A workload without a final phase has no idle period to examine, so it is checked only
    /// in runs with outages, which take extra time anyway.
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

    /// Lets three windows pass without a request, and returns their first second.
    async fn idle_for_windows(&mut self, window_s: u64) -> Result<u64> {
        let first_second = self.run.now().as_secs() + 1;
        let end = Duration::from_secs(first_second + 3 * window_s);
        self.run.idle_until(end).await?;
        Ok(first_second)
    }
}
