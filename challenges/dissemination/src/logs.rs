//! Layer 1a: a node's replica of every log.
//!
//! Each publishing node, or *origin*, numbers its items from 1, and these items form its *log*. Every node holds a
//! prefix of every log, so it can pass any item on, and one number per origin says exactly what it has.

mod keys;
mod run;
mod vector;

use std::collections::{BTreeMap, VecDeque};

use keys::Keys;
pub use run::{Item, Run};
pub use vector::{Origin, Vector};

/// The maximum number of out-of-order runs that are buffered per origin. Excess runs are dropped, and must be requested
/// again.
const MAX_OUT_OF_ORDER_RUNS: usize = 64;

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

/// The items that one origin has published.
struct Log<T> {
    /// The highest item number in the log.
    upto: u64,
    changed_version: u64,
    /// The items that are not superseded, sorted by number.
    items: VecDeque<StoredItem<T>>,
}

struct StoredItem<T> {
    number: u64,
    /// The version at which the item was added.
    version: u64,
    item: T,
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

    /// Returns the highest item number of every log.
    pub(crate) fn vector(&self) -> Vector {
        let mut vector = Vector::default();
        for (&origin, log) in &self.logs {
            vector.raise(origin, log.upto);
        }
        vector
    }

    /// Returns whether the logs contain every item that `items` lists.
    pub(crate) fn holds(&self, items: &Vector) -> bool {
        items
            .entries()
            .all(|(origin, upto)| self.highest_item_number(origin) >= upto)
    }

    /// Returns the highest item number in an origin's log, or 0 if the origin has no log.
    pub(crate) fn highest_item_number(&self, origin: Origin) -> u64 {
        self.logs.get(&origin).map_or(0, |log| log.upto)
    }

    /// Returns the highest item number that an origin's log had at `version`. The result may be too low if superseded
    /// items have been dropped since then.
    pub(crate) fn highest_item_number_at(&self, origin: Origin, version: u64) -> u64 {
        let Some(log) = self.logs.get(&origin) else {
            return 0;
        };
        if log.changed_version <= version {
            return log.upto;
        }
        let count = log
            .items
            .partition_point(|stored| stored.version <= version);
        count
            .checked_sub(1)
            .map_or(0, |last| log.items[last].number)
    }

    /// Returns the origins whose logs have changed since `version`. The most recently changed log comes last.
    pub(crate) fn changed_since(&self, version: u64) -> impl Iterator<Item = Origin> {
        self.by_last_change
            .range(version + 1..)
            .map(|(_, &origin)| origin)
    }

    /// Returns up to `limit` items from the origin's log, starting after item number `after`. Returns `None` if the log
    /// has no later items, or if `limit` is 0.
    pub(crate) fn read_run(&self, origin: Origin, after: u64, limit: usize) -> Option<Run<T>> {
        let log = self
            .logs
            .get(&origin)
            .filter(|log| log.upto > after && limit > 0)?;
        let first = log.items.partition_point(|stored| stored.number <= after);
        let items: Vec<(u64, T)> = log
            .items
            .range(first..)
            .take(limit)
            .map(|stored| (stored.number, stored.item.clone()))
            .collect();
        let upto = if first + items.len() == log.items.len() {
            log.upto
        } else {
            items.last()?.0
        };
        Some(Run {
            origin,
            after,
            upto,
            items,
            log_end: log.upto,
        })
    }

    /// Appends an item that this node has published.
    pub(crate) fn push(&mut self, origin: Origin, item: T) {
        let after = self.highest_item_number(origin);
        let run = Run {
            origin,
            after,
            upto: after + 1,
            items: vec![(after + 1, item)],
            log_end: after + 1,
        };
        self.append_run(run, &mut Vec::new());
    }

    /// Adds runs as [`Logs::merge_run`] does, and returns the new items.
    pub(crate) fn merge_runs(&mut self, runs: Vec<Run<T>>) -> Vec<(Origin, T)> {
        let mut new_items = Vec::new();
        for run in runs {
            self.merge_run(run, &mut new_items);
        }
        new_items
    }

    /// Adds a run to its origin's log, followed by any buffered runs that continue it. If the run would leave a gap in
    /// the log, buffers it instead. Appends each new item to `new_items`, once and in order.
    pub(crate) fn merge_run(&mut self, run: Run<T>, new_items: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        if run.after > self.highest_item_number(origin) {
            self.buffer_out_of_order_run(run);
            return;
        }
        self.append_run(run, new_items);
        while let Some(run) = self.take_buffered_successor(origin) {
            self.append_run(run, new_items);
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
        let appendable = (origin, 0)..=(origin, self.highest_item_number(origin));
        let (&key, _) = self.out_of_order_runs.range(appendable).next()?;
        self.out_of_order_runs.remove(&key)
    }

    /// Appends a run's new items to the origin's log and to `new_items`. There must be no gap between the end of the
    /// log and the start of the run.
    fn append_run(&mut self, run: Run<T>, new_items: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        let previous_upto = self.highest_item_number(origin);
        if run.upto <= previous_upto {
            return;
        }
        self.version += 1;
        let version = self.version;
        let log = self.logs.entry(origin).or_insert_with(|| Log {
            upto: 0,
            changed_version: 0,
            // Most logs in a large cluster stay short.
            items: VecDeque::with_capacity(1),
        });
        self.by_last_change.remove(&log.changed_version);
        self.by_last_change.insert(version, origin);
        log.changed_version = version;
        log.upto = run.upto;
        for (number, item) in run.items {
            if number <= previous_upto {
                continue;
            }
            new_items.push((origin, item.clone()));
            let superseded = self.keys.insert(origin, number, item.keys());
            log.items.push_back(StoredItem {
                number,
                version,
                item,
            });
            for number in superseded {
                if let Ok(index) = log
                    .items
                    .binary_search_by_key(&number, |stored| stored.number)
                {
                    log.items.remove(index);
                }
            }
        }
    }

    /// Returns the total number of items in all logs.
    #[cfg(test)]
    pub(crate) fn item_count(&self) -> usize {
        self.logs.values().map(|log| log.items.len()).sum()
    }
}

#[cfg(test)]
mod tests;
