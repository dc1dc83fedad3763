//! Measures *real-time lag* in a Kafka-style system, where each key has its own log. The lag is a
//! lower bound on how long a polling process has been behind the end of a log.
//!
//! For example, suppose that a process has seen a log up to offset 5, and that some client first
//! observes offset 6 at time `t`. If a later poll by the process still returns nothing beyond
//! offset 5, the lag of that poll is its start time minus `t`.

use std::collections::BTreeMap;
use std::time::Duration;

use super::hash_order::{ARRAY_MAP_MAX, hash_order_key};
use super::parsed::{Key, ParsedHistory, Record, RecordsByKey};
use crate::edn::Value;
use crate::history::{Kind, Process};

/// The position of a process that has seen no message in a log.
const NO_POSITION: i64 = -1;

/// The lag of one poll: how long the polling process had been behind the end of a key's log.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RealtimeLag {
    /// The start time of the poll.
    pub time: Duration,
    /// The process that polled.
    pub process: Process,
    /// The key of the log.
    pub key: Value,
    /// A lower bound on the age of the oldest message that the poll missed.
    pub lag: Duration,
}

/// Like `RealtimeLag`, but with an interned key, which is cheap to copy.
#[derive(Clone, Copy)]
struct KeyLag {
    time: Duration,
    process: Process,
    key: Key,
    lag: Duration,
}

/// The lags of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Lags {
    /// The successful poll with the greatest lag. If several polls tie, this is the first of them.
    /// This is `None` if no process ever polled a key.
    pub worst: Option<RealtimeLag>,
    /// A pair `(start time, lag)` for each successful poll, sorted by start time. If a poll covers
    /// several keys, its lag is the maximum over these keys.
    pub by_poll: Vec<(Duration, Duration)>,
}

/// Measures the lag of every successful poll.
pub(super) fn measure(parsed: &ParsedHistory) -> Lags {
    let mut by_poll = Vec::new();
    let growth_by_key = log_growth(parsed);
    let mut positions_by_process: BTreeMap<Process, Positions> = BTreeMap::new();
    let mut worst: Option<KeyLag> = None;
    for op in parsed.ops.iter().filter(|op| op.kind == Kind::Ok) {
        let process = op.completion.process;
        let positions = positions_by_process.entry(process).or_default();
        if let Some(keys) = &op.assigned_keys {
            positions.assign(keys, parsed);
        } else if op.completion.f != "send" {
            positions.advance(&op.polls, parsed);
            let time = op.invocation.time;
            let mut max_poll_lag = Duration::ZERO;
            for &(key, position) in &positions.entries {
                let lag = match growth_by_key[key].first_exceeded_at(position) {
                    Some(behind_since) => time.saturating_sub(behind_since),
                    None => Duration::ZERO,
                };
                max_poll_lag = max_poll_lag.max(lag);
                if worst.is_none_or(|worst| lag > worst.lag) {
                    worst = Some(KeyLag {
                        time,
                        process,
                        key,
                        lag,
                    });
                }
            }
            by_poll.push((time, max_poll_lag));
        }
    }
    by_poll.sort();
    let worst = worst.map(|worst| RealtimeLag {
        time: worst.time,
        process: worst.process,
        key: parsed.key(worst.key).clone(),
        lag: worst.lag,
    });
    Lags { worst, by_poll }
}

/// Converts the worst lag to the EDN map `{:time t :process p :key k :lag l}`, with `t` and `l` in
/// seconds. If `worst` is `None`, the map contains only `:time` and `:lag`, and both are zero.
pub(super) fn to_edn(worst: Option<&RealtimeLag>) -> Value {
    let Some(worst) = worst else {
        return Value::map([("time", 0.0.into()), ("lag", 0.0.into())]);
    };
    // A single division rounds only once. `as_secs_f64` would round twice, which can change the
    // last digit of the result.
    let seconds = |duration: Duration| Value::from(duration.as_nanos() as f64 / 1e9);
    Value::map([
        ("time", seconds(worst.time)),
        ("process", worst.process.to_edn()),
        ("key", worst.key.clone()),
        ("lag", seconds(worst.lag)),
    ])
}

/// The growth of a log, as pairs `(offset, time)`. Each pair records when the highest observed
/// offset rose to `offset`. Both the offsets and the times are in ascending order.
#[derive(Clone, Default)]
struct LogGrowth(Vec<(i64, Duration)>);

impl LogGrowth {
    /// Records that `offset` was observed at `time`. Does nothing unless `offset` is a new maximum.
    fn record_offset(&mut self, offset: i64, time: Duration) {
        if self.0.last().is_none_or(|(highest, _)| offset > *highest) {
            self.0.push((offset, time));
        }
    }

    /// Returns the time at which an offset above `position` was first observed, or `None` if there
    /// was no such offset.
    fn first_exceeded_at(&self, position: i64) -> Option<Duration> {
        let next = self.0.partition_point(|(highest, _)| *highest <= position);
        self.0.get(next).map(|(_, time)| *time)
    }
}

/// Returns the growth of each key's log.
fn log_growth(parsed: &ParsedHistory) -> Vec<LogGrowth> {
    let mut growth_by_key = vec![LogGrowth::default(); parsed.keys.len()];
    for op in parsed.ops.iter().filter(|op| op.kind != Kind::Fail) {
        for (key, records) in op.sends.iter().chain(&op.polls) {
            if let Some(offset) = max_offset(records) {
                growth_by_key[*key].record_offset(offset, op.completion.time);
            }
        }
    }
    growth_by_key
}

fn max_offset(records: &[Record]) -> Option<i64> {
    records.iter().filter_map(|record| record.offset).max()
}

/// The positions of one process in the logs that it polls. A *position* is the highest offset that
/// the process has seen in a log, or `NO_POSITION` if it has seen none.
#[derive(Default)]
struct Positions {
    /// The position for each key. If several keys tie for the worst lag, the first one is reported.
    /// To report the same key as Maelstrom, this list mimics the iteration order of Maelstrom's
    /// Clojure map.
    entries: Vec<(Key, i64)>,
    /// The index of each key in `entries`.
    index_by_key: BTreeMap<Key, usize>,
}

impl Positions {
    /// Applies an `assign` operation, which sets the keys that the process polls. Keys that remain
    /// assigned keep their positions, new keys have `NO_POSITION`, and all other keys are removed.
    fn assign(&mut self, keys: &[Key], parsed: &ParsedHistory) {
        let previous = std::mem::take(self);
        for &key in keys {
            let position = previous
                .index_by_key
                .get(&key)
                .map_or(NO_POSITION, |&index| previous.entries[index].1);
            self.raise_position(key, position);
        }
        self.sort_like_clojure_map(parsed);
    }

    /// Advances the position of every polled key, even if no `assign` operation listed the key.
    fn advance(&mut self, polls: &RecordsByKey, parsed: &ParsedHistory) {
        let previous_len = self.entries.len();
        for (key, records) in polls {
            self.raise_position(*key, max_offset(records).unwrap_or(NO_POSITION));
        }
        if self.entries.len() > previous_len {
            self.sort_like_clojure_map(parsed);
        }
    }

    fn raise_position(&mut self, key: Key, offset: i64) {
        let index = *self.index_by_key.entry(key).or_insert(self.entries.len());
        match self.entries.get_mut(index) {
            Some((_, position)) => *position = offset.max(*position),
            None => self.entries.push((key, offset)),
        }
    }

    /// Sorts the entries by hash if there are more than `ARRAY_MAP_MAX`. A Clojure map iterates in
    /// insertion order up to that size, and in hash order above it.
    fn sort_like_clojure_map(&mut self, parsed: &ParsedHistory) {
        if self.entries.len() > ARRAY_MAP_MAX {
            self.entries
                .sort_by_cached_key(|(key, _)| hash_order_key(parsed.key(*key)));
            let keys = self.entries.iter().enumerate();
            self.index_by_key = keys.map(|(index, (key, _))| (*key, index)).collect();
        }
    }
}
