//! Computes throughput, latency and message counts over a sliding window.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::history::{Kind, quantile};

/// The window over which the operation rate is computed.
pub(super) const RATE_WINDOW: Duration = Duration::from_secs(2);

/// The window for two metrics: the latency quantiles, and the number of messages per operation.
pub(super) const LATENCY_AND_MESSAGE_WINDOW: Duration = Duration::from_secs(10);

/// Messages are counted in time buckets of this length, instead of being stored one by one.
const MESSAGE_BUCKET_LENGTH: Duration = Duration::from_millis(100);

/// Counts operations and messages.
#[derive(Default)]
pub(super) struct Metrics {
    invocation_count: u64,
    completion_counts: BTreeMap<Kind, u64>,
    message_count: u64,
    /// The times of recent invocations.
    recent_invocations: VecDeque<Duration>,
    /// The time of each recent completion, paired with the operation's latency. Only successful operations have a
    /// latency.
    recent_completions: VecDeque<(Duration, Option<Duration>)>,
    /// The start time of each recent bucket, paired with the number of messages that servers sent to each other in that
    /// bucket.
    recent_messages: VecDeque<(Duration, u64)>,
}

impl Metrics {
    pub(super) fn record_invocation(&mut self, at: Duration) {
        self.invocation_count += 1;
        self.recent_invocations.push_back(at);
    }

    pub(super) fn record_completion(&mut self, at: Duration, kind: Kind, latency: Duration) {
        *self.completion_counts.entry(kind).or_default() += 1;
        let latency = (kind == Kind::Ok).then_some(latency);
        self.recent_completions.push_back((at, latency));
    }

    /// Counts a message between servers.
    pub(super) fn record_message(&mut self, at: Duration) {
        self.message_count += 1;
        match self.recent_messages.back_mut() {
            Some((bucket_start, count)) if at < *bucket_start + MESSAGE_BUCKET_LENGTH => {
                *count += 1
            }
            _ => self.recent_messages.push_back((at, 1)),
        }
    }

    /// Returns the current metrics. `now` is the time since the start of the run.
    pub(super) fn snapshot(&mut self, now: Duration) -> Json {
        let window_start = now.saturating_sub(LATENCY_AND_MESSAGE_WINDOW);
        drop_old_entries(&mut self.recent_invocations, |at| *at < window_start);
        drop_old_entries(&mut self.recent_completions, |(at, _)| *at < window_start);
        drop_old_entries(&mut self.recent_messages, |(at, _)| *at < window_start);
        // Early in a run, the window covers only the elapsed time. Its minimum length prevents a division by zero.
        let rate_window = RATE_WINDOW.min(now).max(MESSAGE_BUCKET_LENGTH);
        let rate_window_start = now.saturating_sub(rate_window);
        let completions = self
            .recent_completions
            .iter()
            .rev()
            .take_while(|(at, _)| *at >= rate_window_start)
            .count();
        let messages: u64 = self.recent_messages.iter().map(|(_, count)| count).sum();
        let invocations = self.recent_invocations.len();
        let mut latencies: Vec<Duration> = self
            .recent_completions
            .iter()
            .filter_map(|(_, latency)| *latency)
            .collect();
        latencies.sort_unstable();
        let quantile_ms = |fraction: f64| {
            let latency = quantile(&latencies, fraction)?;
            Some(rounded(latency.as_secs_f64() * 1000.0))
        };
        let count = |kind| {
            self.completion_counts
                .get(&kind)
                .copied()
                .unwrap_or_default()
        };
        let completed_total: u64 = self.completion_counts.values().sum();
        json!({
            "operations": self.invocation_count,
            "ok": count(Kind::Ok),
            "failed": count(Kind::Fail),
            "unknown": count(Kind::Info),
            "open": self.invocation_count.saturating_sub(completed_total),
            "operations-per-second": rounded(completions as f64 / rate_window.as_secs_f64()),
            "messages-between-servers": self.message_count,
            "messages-per-operation": (invocations > 0).then(|| rounded(messages as f64 / invocations as f64)),
            "median-latency-ms": quantile_ms(0.5),
            "99th-latency-ms": quantile_ms(0.99),
        })
    }
}

/// Removes entries from the front of the queue as long as `is_old` returns true.
fn drop_old_entries<T>(queue: &mut VecDeque<T>, is_old: impl Fn(&T) -> bool) {
    while queue.front().is_some_and(&is_old) {
        queue.pop_front();
    }
}

/// Rounds to two decimal places.
fn rounded(number: f64) -> f64 {
    (number * 100.0).round() / 100.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_and_latencies_cover_only_the_recent_window() {
        let ms = Duration::from_millis;
        let mut metrics = Metrics::default();
        for i in 0..300 {
            let at = ms(100 * i);
            metrics.record_invocation(at);
            for _ in 0..3 {
                metrics.record_message(at);
            }
            // Operations in the first half of the run are slow.
            let latency = if i < 150 { ms(500) } else { ms(7) };
            let kind = if i % 10 == 0 { Kind::Info } else { Kind::Ok };
            metrics.record_completion(at + latency, kind, latency);
        }
        let snapshot = metrics.snapshot(ms(30_000));
        assert_eq!(snapshot["operations"], 300);
        assert_eq!(
            (&snapshot["unknown"], &snapshot["open"]),
            (&json!(30), &json!(0))
        );
        assert_eq!(snapshot["operations-per-second"], 10.0);
        assert_eq!(snapshot["messages-per-operation"], 3.0);
        assert_eq!(snapshot["99th-latency-ms"], 7.0);
        let later = metrics.snapshot(ms(60_000));
        assert_eq!(later["operations-per-second"], 0.0);
        assert_eq!(later["median-latency-ms"], Json::Null);
    }
}
