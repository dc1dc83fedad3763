//! The logs of all origins. Every node holds all of them, so any node can serve any other.

mod table;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use crate::log::{Item, Run};
use crate::vector::{Origin, Vector};

use table::{Log, Position, StoredItem, Table};

/// The maximum number of out-of-order runs buffered per origin. Further runs are dropped and requested again.
const MAX_EARLY_RUNS: usize = 64;

/// The logs of all origins.
///
/// Every change to a log increments the *version*, a number that identifies the state of this node's logs in messages.
pub(crate) struct Logs<T: Item> {
    logs: Table<T>,
    /// For each node, the position of one of its logs. The node's other logs are linked from there.
    by_node: Vec<Option<Position>>,
    /// The position of the most recently changed log. The logs form a linked list, ordered by last change.
    last_changed: Option<Position>,
    /// For each key, the number of the latest item that has it.
    latest_by_key: BTreeMap<(Origin, T::Key), u64>,
    /// The number of keys that still belong to each item that has keys.
    key_counts: BTreeMap<(Origin, u64), usize>,
    /// Runs that arrived out of order, keyed by origin and by the number after which they begin.
    early: BTreeMap<(Origin, u64), Run<T>>,
    version: u64,
}

impl<T: Item> Logs<T> {
    /// Creates empty logs for a cluster of `node_count` nodes.
    pub(crate) fn new(node_count: usize) -> Self {
        Self {
            logs: Table::new(),
            by_node: vec![None; node_count],
            last_changed: None,
            latest_by_key: BTreeMap::new(),
            key_counts: BTreeMap::new(),
            early: BTreeMap::new(),
            version: 0,
        }
    }

    /// Returns the version vector of the logs.
    pub(crate) fn vector(&self) -> Vector {
        let mut vector = Vector::default();
        for log in self.logs.iter() {
            vector.raise(log.origin, log.upto);
        }
        vector
    }

    /// Returns the position of an origin's log, if there is one.
    fn find(&self, origin: Origin) -> Option<Position> {
        let mut position = self.by_node.get(origin.node).copied()??;
        while self.logs[position].origin != origin {
            position = self.logs[position].other_incarnation?;
        }
        Some(position)
    }

    fn get(&self, origin: Origin) -> Option<&Log<T>> {
        self.find(origin).map(|position| &self.logs[position])
    }

    /// Returns the current version; 0 if nothing is held.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Returns the highest item number held for an origin, or 0 if there is none.
    pub(crate) fn upto(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.upto)
    }

    /// Returns the highest item number that was held for an origin at `version`. The result is only a lower bound if
    /// items have been replaced since.
    pub(crate) fn upto_at(&self, origin: Origin, version: u64) -> u64 {
        let Some(log) = self.get(origin).filter(|_| version > 0) else {
            return 0;
        };
        if log.changed <= version {
            return log.upto;
        }
        let count = log
            .items
            .partition_point(|stored| stored.version <= version);
        let last = count.checked_sub(1).map(|last| &log.items[last]);
        last.map_or(0, |stored| stored.number)
    }

    /// Returns the version of an origin's last change; 0 if nothing is held.
    pub(crate) fn changed_at(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.changed)
    }

    /// Returns the origins whose logs have changed since a version, ordered by last change.
    pub(crate) fn changed_since(&self, version: u64) -> impl Iterator<Item = Origin> {
        let log = |position: Position| &self.logs[position];
        let mut first = None;
        let mut position = self.last_changed;
        while let Some(changed) = position.filter(|&position| log(position).changed > version) {
            first = position;
            position = log(changed).before;
        }
        std::iter::successors(first, move |&position| log(position).after)
            .map(move |position| log(position).origin)
    }

    /// Returns the highest item number that an origin has sent directly to all nodes.
    pub(crate) fn direct(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.direct)
    }

    /// Records that an origin has sent its items up to a number directly to all nodes.
    pub(crate) fn note_direct(&mut self, origin: Origin, upto: u64) {
        if let Some(position) = self.find(origin) {
            let log = &mut self.logs[position];
            log.direct = upto.max(log.direct);
        }
    }

    /// Returns the number of items that are held.
    #[cfg(test)]
    pub(crate) fn count(&self) -> usize {
        self.logs.iter().map(|log| log.items.len()).sum()
    }

    /// Adds this node's own next item.
    pub(crate) fn push(&mut self, origin: Origin, item: T) {
        let after = self.upto(origin);
        let run = Run {
            origin,
            after,
            upto: after + 1,
            items: vec![(after + 1, item)],
        };
        self.append(run, &mut Vec::new());
    }

    /// Adds a run and any buffered runs that continue it. Appends each new item once, in order, to `new_items`.
    pub(crate) fn learn(&mut self, run: Run<T>, new_items: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        if run.after > self.upto(origin) {
            self.buffer_early_run(run);
            return;
        }
        self.append(run, new_items);
        while !self.early.is_empty() {
            let adjacent_keys = (origin, 0)..=(origin, self.upto(origin));
            let Some((&key, _)) = self.early.range(adjacent_keys).next() else {
                return;
            };
            if let Some(run) = self.early.remove(&key) {
                self.append(run, new_items);
            }
        }
    }

    fn buffer_early_run(&mut self, run: Run<T>) {
        let origin = run.origin;
        self.early.insert((origin, run.after), run);
        let runs = self.early.range((origin, 0)..=(origin, u64::MAX));
        if runs.clone().count() > MAX_EARLY_RUNS
            && let Some((&last, _)) = runs.last()
        {
            self.early.remove(&last);
        }
    }

    fn append(&mut self, run: Run<T>, new_items: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        if run.upto == 0 {
            return;
        }
        let position = self.position(origin);
        let upto = self.logs[position].upto;
        if run.upto <= upto {
            return;
        }
        self.version += 1;
        for (number, item) in run.items {
            if number > upto {
                new_items.push((origin, item.clone()));
                self.insert(position, number, item);
            }
        }
        self.logs[position].upto = run.upto;
        self.note_change(position);
    }

    /// Moves a log to the end of the list of changes.
    fn note_change(&mut self, position: Position) {
        let version = self.version;
        let log = &mut self.logs[position];
        log.changed = version;
        if self.last_changed == Some(position) {
            return;
        }
        let (before, after) = (log.before.take(), log.after.take());
        if let Some(before) = before {
            self.logs[before].after = after;
        }
        if let Some(after) = after {
            self.logs[after].before = before;
        }
        let last = self.last_changed.replace(position);
        self.logs[position].before = last;
        if let Some(last) = last {
            self.logs[last].after = Some(position);
        }
    }

    fn insert(&mut self, position: Position, number: u64, item: T) {
        let keys = item.keys();
        let version = self.version;
        let log = &mut self.logs[position];
        let origin = log.origin;
        log.push(StoredItem {
            number,
            version,
            item,
        });
        if !keys.is_empty() {
            self.key_counts.insert((origin, number), keys.len());
        }
        for key in keys {
            if let Some(replaced_number) = self.latest_by_key.insert((origin, key), number) {
                self.release(position, replaced_number);
            }
        }
    }

    /// Removes one key from an item, and drops the item if it has no keys left.
    fn release(&mut self, position: Position, number: u64) {
        let log = &mut self.logs[position];
        let Entry::Occupied(mut count) = self.key_counts.entry((log.origin, number)) else {
            return;
        };
        *count.get_mut() -= 1;
        if *count.get() == 0 {
            count.remove();
            log.remove(number);
        }
    }

    /// Returns the position of an origin's log, and creates the log if necessary.
    fn position(&mut self, origin: Origin) -> Position {
        if let Some(position) = self.find(origin) {
            return position;
        }
        let position = self.logs.push(Log {
            origin,
            upto: 0,
            changed: 0,
            direct: 0,
            items: VecDeque::new(),
            before: None,
            after: None,
            other_incarnation: self.by_node[origin.node],
        });
        self.by_node[origin.node] = Some(position);
        position
    }

    /// Returns the part of one origin's log after a number, up to `limit` items.
    pub(crate) fn run(&self, origin: Origin, after: u64, limit: usize) -> Option<Run<T>> {
        let log = self.get(origin).filter(|log| log.upto > after)?;
        let first = log.items.partition_point(|stored| stored.number <= after);
        let stored_items = log.items.range(first..).take(limit);
        let items: Vec<(u64, T)> = stored_items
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
        })
    }
}

#[cfg(test)]
mod tests;
