//! Computes throughput, latency and message counts over a sliding window.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::history::{Kind, quantile};

/// The window over which the operation rate is computed.
const RATE_WINDOW: Duration = Duration::from_secs(2);

/// The window over which latencies and messages per operation are computed.
const WINDOW: Duration = Duration::from_secs(10);

/// The length of the intervals in which messages are counted.
const MESSAGE_INTERVAL: Duration = Duration::from_millis(100);

/// Counts operations and messages.
#[derive(Default)]
pub(super) struct Metrics {
    invoked: u64,
    completed: BTreeMap<Kind, u64>,
    messages: u64,
    /// The times of recent invocations.
    recent_invocations: VecDeque<Duration>,
    /// The times of recent completions, with the latency if the operation succeeded.
    recent_completions: VecDeque<(Duration, Option<Duration>)>,
    /// The number of recent messages between servers, per interval.
    recent_messages: VecDeque<(Duration, u64)>,
}

impl Metrics {
    pub fn begin(&mut self, at: Duration) {
        self.invoked += 1;
        self.recent_invocations.push_back(at);
    }

    pub fn end(&mut self, at: Duration, kind: Kind, latency: Duration) {
        *self.completed.entry(kind).or_default() += 1;
        let latency = (kind == Kind::Ok).then_some(latency);
        self.recent_completions.push_back((at, latency));
    }

    /// Counts a message between servers.
    pub fn message(&mut self, at: Duration) {
        self.messages += 1;
        match self.recent_messages.back_mut() {
            Some((since, count)) if at < *since + MESSAGE_INTERVAL => *count += 1,
            _ => self.recent_messages.push_back((at, 1)),
        }
    }

    /// Returns all metrics as of `now`, the elapsed time of the run.
    pub fn at(&mut self, now: Duration) -> Json {
        let window_start = now.saturating_sub(WINDOW);
        drop_old(&mut self.recent_invocations, |at| *at < window_start);
        drop_old(&mut self.recent_completions, |(at, _)| *at < window_start);
        drop_old(&mut self.recent_messages, |(at, _)| *at < window_start);
        let rate_window = RATE_WINDOW.min(now).max(MESSAGE_INTERVAL);
        let from = now.saturating_sub(rate_window);
        let completed = self.recent_completions.iter().rev();
        let completed = completed.take_while(|(at, _)| *at >= from).count();
        let messages: u64 = self.recent_messages.iter().map(|(_, count)| count).sum();
        let invoked = self.recent_invocations.len();
        let latencies = self
            .recent_completions
            .iter()
            .filter_map(|(_, latency)| *latency);
        let mut latencies: Vec<Duration> = latencies.collect();
        latencies.sort_unstable();
        let quantile = |share: f64| {
            let latency = quantile(&latencies, share)?;
            Some(rounded(latency.as_secs_f64() * 1000.0))
        };
        let count = |kind| self.completed.get(&kind).copied().unwrap_or_default();
        let completed_total: u64 = self.completed.values().sum();
        json!({
            "operations": self.invoked,
            "ok": count(Kind::Ok),
            "failed": count(Kind::Fail),
            "unknown": count(Kind::Info),
            "open": self.invoked.saturating_sub(completed_total),
            "operations-per-second": rounded(completed as f64 / rate_window.as_secs_f64()),
            "messages-between-servers": self.messages,
            "messages-per-operation": (invoked > 0).then(|| rounded(messages as f64 / invoked as f64)),
            "median-latency-ms": quantile(0.5),
            "99th-latency-ms": quantile(0.99),
        })
    }
}

/// Removes entries from the front while `is_old` accepts them.
pub(super) fn drop_old<T>(recent: &mut VecDeque<T>, is_old: impl Fn(&T) -> bool) {
    while recent.front().is_some_and(&is_old) {
        recent.pop_front();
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
            metrics.begin(at);
            (0..3).for_each(|_| metrics.message(at));
            // The first half is slow.
            let latency = if i < 150 { ms(500) } else { ms(7) };
            let kind = if i % 10 == 0 { Kind::Info } else { Kind::Ok };
            metrics.end(at + latency, kind, latency);
        }
        let found = metrics.at(ms(30_000));
        assert_eq!(found["operations"], 300);
        assert_eq!((&found["unknown"], &found["open"]), (&json!(30), &json!(0)));
        assert_eq!(found["operations-per-second"], 10.0);
        assert_eq!(found["messages-per-operation"], 3.0);
        assert_eq!(found["99th-latency-ms"], 7.0);
        let later = metrics.at(ms(60_000));
        assert_eq!(later["operations-per-second"], 0.0);
        assert_eq!(later["median-latency-ms"], Json::Null);
    }
}
