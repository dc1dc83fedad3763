//! A node's replica of every log. Both the star and the repairs build on it.
//!
//! Each publishing node, or *origin*, numbers its values from 1, and these values form its *log*. Every node holds a
//! prefix of every log, so it can pass any value on, and one number per origin says exactly what it has.

mod keys;
mod run;
mod vector;

use std::collections::{BTreeMap, VecDeque};

use keys::Keys;
pub use run::Item;
pub(crate) use run::Run;
pub use vector::Origin;
pub(crate) use vector::Vector;

/// The maximum number of out-of-order runs that are buffered per origin. Excess runs are dropped, and must be requested
/// again.
const MAX_OUT_OF_ORDER_RUNS: usize = 64;

/// The maximum number of values per message.
pub(crate) const MAX_VALUES: usize = 1024;

/// The logs of all origins.
///
/// Every change to any log increments a counter, the *version*. A version therefore identifies one state of this node's
/// logs, and messages can refer to that state.
pub(crate) struct Logs<T: Item> {
    logs: BTreeMap<Origin, Log<T>>,
    /// Every origin, keyed by the version at which its log last changed.
    by_last_change: BTreeMap<u64, Origin>,
    /// Runs that arrived out of order, keyed by origin and by `Run::after`.
    out_of_order_runs: BTreeMap<(Origin, u64), Run<T>>,
    keys: Keys<T::Key>,
    version: u64,
}

/// The values that one origin has published.
struct Log<T> {
    /// The highest value number in the log.
    upto: u64,
    changed_version: u64,
    /// The values that are not superseded, sorted by number.
    values: VecDeque<StoredValue<T>>,
}

struct StoredValue<T> {
    number: u64,
    /// The version at which the value was added.
    version: u64,
    value: T,
}

impl<T: Item> Logs<T> {
    pub(crate) fn new() -> Self {
        Self {
            logs: BTreeMap::new(),
            by_last_change: BTreeMap::new(),
            out_of_order_runs: BTreeMap::new(),
            keys: Keys::new(),
            version: 0,
        }
    }

    /// Returns the current version, which is 0 if there are no logs yet.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Returns the highest value number of every log.
    pub(crate) fn vector(&self) -> Vector {
        let mut vector = Vector::default();
        for (&origin, log) in &self.logs {
            vector.raise(origin, log.upto);
        }
        vector
    }

    /// Returns whether the logs contain every value that `values` lists.
    pub(crate) fn holds(&self, values: &Vector) -> bool {
        values
            .entries()
            .all(|(origin, upto)| self.highest_value_number(origin) >= upto)
    }

    /// Returns the highest value number in an origin's log, or 0 if the origin has no log.
    pub(crate) fn highest_value_number(&self, origin: Origin) -> u64 {
        self.logs.get(&origin).map_or(0, |log| log.upto)
    }

    /// Returns the highest value number that an origin's log had at `version`. The result may be too low if superseded
    /// values have been dropped since then.
    pub(crate) fn highest_value_number_at(&self, origin: Origin, version: u64) -> u64 {
        let Some(log) = self.logs.get(&origin) else {
            return 0;
        };
        if log.changed_version <= version {
            return log.upto;
        }
        let count = log
            .values
            .partition_point(|stored| stored.version <= version);
        count
            .checked_sub(1)
            .map_or(0, |last| log.values[last].number)
    }

    /// Returns each origin whose log has changed since `version`, with the value number after which the change begins.
    /// The most recently changed log comes last.
    pub(crate) fn starts_since(&self, version: u64) -> impl Iterator<Item = (Origin, u64)> {
        self.by_last_change
            .range(version + 1..)
            .map(move |(_, &origin)| (origin, self.highest_value_number_at(origin, version)))
    }

    /// Returns the values of each origin in `starts` after the given number, as far as they fit into one message.
    pub(crate) fn read_runs(&self, starts: impl IntoIterator<Item = (Origin, u64)>) -> Vec<Run<T>> {
        let mut capacity = MAX_VALUES;
        starts
            .into_iter()
            .filter_map(|(origin, after)| {
                let run = self.read_run(origin, after, capacity)?;
                capacity -= run.values.len();
                Some(run)
            })
            .collect()
    }

    /// Like [`Logs::read_runs`], but returns the runs of as many messages as it takes.
    pub(crate) fn read_all_runs(
        &self,
        starts: impl IntoIterator<Item = (Origin, u64)>,
    ) -> Vec<Vec<Run<T>>> {
        let mut starts = BTreeMap::from_iter(starts);
        std::iter::from_fn(|| {
            let runs = self.read_runs(starts.clone());
            starts.extend(runs.iter().map(|run| (run.origin, run.upto)));
            (!runs.is_empty()).then_some(runs)
        })
        .collect()
    }

    /// Returns up to `limit` values from the origin's log, starting after value number `after`. Returns `None` if the log
    /// has no later values, or if `limit` is 0.
    pub(crate) fn read_run(&self, origin: Origin, after: u64, limit: usize) -> Option<Run<T>> {
        let log = self
            .logs
            .get(&origin)
            .filter(|log| log.upto > after && limit > 0)?;
        let first = log.values.partition_point(|stored| stored.number <= after);
        let values: Vec<(u64, T)> = log
            .values
            .range(first..)
            .take(limit)
            .map(|stored| (stored.number, stored.value.clone()))
            .collect();
        let upto = if first + values.len() == log.values.len() {
            log.upto
        } else {
            values.last()?.0
        };
        Some(Run {
            origin,
            after,
            upto,
            values,
            log_end: log.upto,
        })
    }

    /// Appends a value that this node has published.
    pub(crate) fn push(&mut self, origin: Origin, value: T) {
        let after = self.highest_value_number(origin);
        let run = Run {
            origin,
            after,
            upto: after + 1,
            values: vec![(after + 1, value)],
            log_end: after + 1,
        };
        self.append_run(run, &mut Vec::new());
    }

    /// Adds runs as [`Logs::merge_run`] does, and returns the new values.
    pub(crate) fn merge_runs(&mut self, runs: Vec<Run<T>>) -> Vec<(Origin, T)> {
        let mut new_values = Vec::new();
        for run in runs {
            self.merge_run(run, &mut new_values);
        }
        new_values
    }

    /// Adds a run to its origin's log, followed by any buffered runs that continue it. If the run would leave a gap in
    /// the log, buffers it instead. Appends each new value to `new_values`, once and in order.
    pub(crate) fn merge_run(&mut self, run: Run<T>, new_values: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        if run.after > self.highest_value_number(origin) {
            self.buffer_out_of_order_run(run);
            return;
        }
        self.append_run(run, new_values);
        while let Some(run) = self.take_buffered_successor(origin) {
            self.append_run(run, new_values);
        }
    }

    fn buffer_out_of_order_run(&mut self, run: Run<T>) {
        let origin = run.origin;
        self.out_of_order_runs.insert((origin, run.after), run);
        let mut runs = self
            .out_of_order_runs
            .range((origin, 0)..=(origin, u64::MAX));
        if let Some((&excess, _)) = runs.nth(MAX_OUT_OF_ORDER_RUNS) {
            self.out_of_order_runs.remove(&excess);
        }
    }

    /// Removes and returns a buffered run that can be appended to the origin's log without a gap.
    fn take_buffered_successor(&mut self, origin: Origin) -> Option<Run<T>> {
        let appendable = (origin, 0)..=(origin, self.highest_value_number(origin));
        let (&key, _) = self.out_of_order_runs.range(appendable).next()?;
        self.out_of_order_runs.remove(&key)
    }

    /// Appends a run's new values to the origin's log and to `new_values`. There must be no gap between the end of the
    /// log and the start of the run.
    fn append_run(&mut self, run: Run<T>, new_values: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        let previous_upto = self.highest_value_number(origin);
        if run.upto <= previous_upto {
            return;
        }
        self.version += 1;
        let version = self.version;
        let log = self.logs.entry(origin).or_insert_with(|| Log {
            upto: 0,
            changed_version: 0,
            // Most logs in a large cluster stay short.
            values: VecDeque::with_capacity(1),
        });
        self.by_last_change.remove(&log.changed_version);
        self.by_last_change.insert(version, origin);
        log.changed_version = version;
        log.upto = run.upto;
        for (number, value) in run.values {
            if number <= previous_upto {
                continue;
            }
            new_values.push((origin, value.clone()));
            let superseded = self.keys.insert(origin, number, value.keys());
            log.values.push_back(StoredValue {
                number,
                version,
                value,
            });
            for number in superseded {
                if let Ok(index) = log
                    .values
                    .binary_search_by_key(&number, |stored| stored.number)
                {
                    log.values.remove(index);
                }
            }
        }
    }

    /// Returns the total number of values in all logs.
    #[cfg(test)]
    pub(crate) fn value_count(&self) -> usize {
        self.logs.values().map(|log| log.values.len()).sum()
    }
}

#[cfg(test)]
mod tests;
