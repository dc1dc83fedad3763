//! Measures real-time lag: a lower bound on how long a polling process had been behind the end of a
//! log.
//!
//! A process that has seen a log up to some offset is up to date until a later offset is known to
//! exist. If a poll begins after that time and still returns no later offset, its lag is the
//! difference between the two times.

use std::collections::BTreeMap;
use std::time::Duration;

use super::iteration::{ARRAY_MAP_MAX, rank};
use super::parsed::{Key, Logs, ParsedHistory, Record};
use crate::edn::Value;
use crate::history::{Kind, Process};

/// How far a process was behind the end of a key's log in one of its polls.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct RealtimeLag {
    /// When the poll began.
    pub time: Duration,
    /// The process that polled.
    pub process: Process,
    /// The key of the log.
    pub key: Value,
    /// A lower bound on the age of the oldest message that the poll missed.
    pub lag: Duration,
}

/// The lags of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Lags {
    /// The first ok poll with the greatest lag, or `None` if no process ever polled a key.
    pub worst: Option<RealtimeLag>,
    /// The time at which each ok poll began, and its greatest lag over all keys, in order of time.
    pub by_poll: Vec<(Duration, Duration)>,
}

/// Measures the lag of every ok poll.
pub(super) fn measure(parsed: &ParsedHistory) -> Lags {
    let mut by_poll = Vec::new();
    let ends = log_ends(parsed);
    let mut processes: BTreeMap<Process, Positions> = BTreeMap::new();
    let mut worst: Option<(Duration, Duration, Process, Key)> = None;
    for op in parsed.ops.iter().filter(|op| op.kind == Kind::Ok) {
        let process = op.completion.process;
        let positions = processes.entry(process).or_default();
        if let Some(keys) = &op.assigned {
            positions.assign(keys, parsed);
        } else if op.completion.f != "send" {
            positions.advance(&op.polls, parsed);
            let time = op.invocation.time;
            let mut max_poll_lag = Duration::ZERO;
            for &(key, position) in &positions.in_order {
                let lag = match ends[key].first_exceeded_at(position) {
                    Some(since) => time.saturating_sub(since),
                    None => Duration::ZERO,
                };
                max_poll_lag = max_poll_lag.max(lag);
                if worst.is_none_or(|(greatest, ..)| lag > greatest) {
                    worst = Some((lag, time, process, key));
                }
            }
            by_poll.push((time, max_poll_lag));
        }
    }
    by_poll.sort();
    let worst = worst.map(|(lag, time, process, key)| RealtimeLag {
        time,
        process,
        key: parsed.key(key).clone(),
        lag,
    });
    Lags { worst, by_poll }
}

/// Returns `{:time s :process p :key k :lag s}`, or a zero time and lag if no key was polled.
pub(super) fn to_edn(worst: Option<&RealtimeLag>) -> Value {
    let Some(worst) = worst else {
        return Value::map([("time", 0.0.into()), ("lag", 0.0.into())]);
    };
    // Divide the nanoseconds instead of calling `as_secs_f64`, which rounds twice.
    let seconds = |duration: Duration| Value::from(duration.as_nanos() as f64 / 1e9);
    Value::map([
        ("time", seconds(worst.time)),
        ("process", worst.process.to_edn()),
        ("key", worst.key.clone()),
        ("lag", seconds(worst.lag)),
    ])
}

/// Each offset that extended a log, with the time at which it was first observed. Both the offsets
/// and the times are in ascending order.
#[derive(Clone, Default)]
struct LogEnd(Vec<(i64, Duration)>);

impl LogEnd {
    fn extend(&mut self, offset: i64, time: Duration) {
        if self.0.last().is_none_or(|(end, _)| offset > *end) {
            self.0.push((offset, time));
        }
    }

    /// Returns when an offset above `position` was first known to exist.
    fn first_exceeded_at(&self, position: i64) -> Option<Duration> {
        let next = self.0.partition_point(|(end, _)| *end <= position);
        self.0.get(next).map(|(_, time)| *time)
    }
}

fn log_ends(parsed: &ParsedHistory) -> Vec<LogEnd> {
    let mut ends = vec![LogEnd::default(); parsed.keys.len()];
    for op in parsed.ops.iter().filter(|op| op.kind != Kind::Fail) {
        for (key, records) in op.sends.iter().chain(&op.polls) {
            if let Some(offset) = max_offset(records) {
                ends[*key].extend(offset, op.completion.time);
            }
        }
    }
    ends
}

fn max_offset(records: &[Record]) -> Option<i64> {
    records.iter().filter_map(|record| record.offset).max()
}

/// The highest offset that a process has seen for each of its keys, or -1 if it has seen none.
#[derive(Default)]
struct Positions {
    /// The positions in Maelstrom's iteration order, which breaks ties between equal lags.
    in_order: Vec<(Key, i64)>,
    at: BTreeMap<Key, usize>,
}

impl Positions {
    /// Keeps the positions of the keys that remain assigned. New keys start before their first
    /// message.
    fn assign(&mut self, keys: &[Key], parsed: &ParsedHistory) {
        let previous = std::mem::take(self);
        for &key in keys {
            let position = previous
                .at
                .get(&key)
                .map_or(-1, |&at| previous.in_order[at].1);
            self.raise(key, position);
        }
        self.reorder(parsed);
    }

    /// Advances the positions past the messages of a poll, including keys that are not assigned.
    fn advance(&mut self, polls: &Logs, parsed: &ParsedHistory) {
        let keys = self.in_order.len();
        for (key, records) in polls {
            self.raise(*key, max_offset(records).unwrap_or(-1));
        }
        if self.in_order.len() > keys {
            self.reorder(parsed);
        }
    }

    fn raise(&mut self, key: Key, offset: i64) {
        let at = *self.at.entry(key).or_insert(self.in_order.len());
        match self.in_order.get_mut(at) {
            Some((_, position)) => *position = offset.max(*position),
            None => self.in_order.push((key, offset)),
        }
    }

    /// Switches from insertion order to hash order once the map is large, as Clojure does.
    fn reorder(&mut self, parsed: &ParsedHistory) {
        if self.in_order.len() > ARRAY_MAP_MAX {
            self.in_order
                .sort_by_cached_key(|(key, _)| rank(parsed.key(*key)));
            let keys = self.in_order.iter().enumerate();
            self.at = keys.map(|(at, (key, _))| (*key, at)).collect();
        }
    }
}
