//! Stores one log of items for each *origin*. An origin is a node that publishes items. A restarted node counts as a
//! new origin. Every node holds all logs, so it can send missing items to any other node.
//!
//! The items of a log are numbered from 1. They are transferred in *runs*, which are contiguous segments of a log. A
//! run covers the item numbers from `after` (exclusive) to `upto` (inclusive).

mod table;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use crate::log::{Item, Run};
use crate::vector::{Origin, Vector};

use table::{Log, Position, StoredItem, Table};

/// The maximum number of out-of-order runs that are buffered per origin. Excess runs are dropped, and must be requested
/// again.
const MAX_OUT_OF_ORDER_RUNS: usize = 64;

/// The logs of all origins.
///
/// Every change to any log increments a counter, the *version*. A version therefore identifies one state of this node's
/// logs, and messages can refer to that state.
pub(crate) struct Logs<T: Item> {
    logs: Table<T>,
    /// For each node, the position in `logs` of its most recently added log. A node starts a new log whenever it
    /// restarts, so it can have several logs. `Log::previous_incarnation` links the logs of one node into a list.
    last_log_by_node: Vec<Option<Position>>,
    /// The position of the most recently changed log. This log is the tail of a linked list (`Log::prev` and
    /// `Log::next`) that holds all logs in the order of their last change.
    last_changed: Option<Position>,
    /// For each origin and key (see [`Item::keys`]), the number of the latest item with that key.
    latest_by_key: BTreeMap<(Origin, T::Key), u64>,
    /// For each origin and item number, how many of the item's keys are still *current*. A key is current until a later
    /// item has the same key. An item that loses its last current key is *superseded*, and is dropped.
    current_key_counts: BTreeMap<(Origin, u64), usize>,
    /// Runs that arrived out of order, keyed by origin and by `Run::after`.
    out_of_order_runs: BTreeMap<(Origin, u64), Run<T>>,
    version: u64,
}

impl<T: Item> Logs<T> {
    /// Creates empty logs for a cluster of `node_count` nodes.
    pub(crate) fn new(node_count: usize) -> Self {
        Self {
            logs: Table::new(),
            last_log_by_node: vec![None; node_count],
            last_changed: None,
            latest_by_key: BTreeMap::new(),
            current_key_counts: BTreeMap::new(),
            out_of_order_runs: BTreeMap::new(),
            version: 0,
        }
    }

    /// Returns a version vector, which maps each origin to the highest item number in its log.
    pub(crate) fn vector(&self) -> Vector {
        let mut vector = Vector::default();
        for log in self.logs.iter() {
            vector.raise(log.origin, log.upto);
        }
        vector
    }

    /// Returns the position of an origin's log, if there is one.
    fn find_position(&self, origin: Origin) -> Option<Position> {
        let mut position = self.last_log_by_node.get(origin.node).copied()??;
        while self.logs[position].origin != origin {
            position = self.logs[position].previous_incarnation?;
        }
        Some(position)
    }

    fn get(&self, origin: Origin) -> Option<&Log<T>> {
        self.find_position(origin)
            .map(|position| &self.logs[position])
    }

    /// Returns the current version, which is 0 if there are no logs yet.
    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Returns the highest item number in an origin's log, or 0 if the origin has no log.
    pub(crate) fn highest_item_number(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.upto)
    }

    /// Returns the highest item number that an origin's log had at `version`. The result may be too low if superseded
    /// items have been dropped since then.
    pub(crate) fn highest_item_number_at(&self, origin: Origin, version: u64) -> u64 {
        let Some(log) = self.get(origin).filter(|_| version > 0) else {
            return 0;
        };
        if log.changed_version <= version {
            return log.upto;
        }
        let count = log
            .items
            .partition_point(|stored| stored.version <= version);
        let last = count.checked_sub(1).map(|last| &log.items[last]);
        last.map_or(0, |stored| stored.number)
    }

    /// Returns the version at which an origin's log last changed, or 0 if the origin has no log.
    pub(crate) fn last_changed_version(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.changed_version)
    }

    /// Returns the origins whose logs have changed since `version`. The most recently changed log comes last.
    pub(crate) fn changed_since(&self, version: u64) -> impl Iterator<Item = Origin> {
        let log = |position: Position| &self.logs[position];
        let mut first = None;
        let mut position = self.last_changed;
        while let Some(current) =
            position.filter(|&position| log(position).changed_version > version)
        {
            first = position;
            position = log(current).prev;
        }
        std::iter::successors(first, move |&position| log(position).next)
            .map(move |position| log(position).origin)
    }

    /// Returns the number of the origin's last item that was sent directly, or 0 if there is none. Items normally
    /// travel through the hub, a central node that relays them. A *direct* send bypasses the hub.
    pub(crate) fn direct_upto(&self, origin: Origin) -> u64 {
        self.get(origin).map_or(0, |log| log.direct_upto)
    }

    /// Records that the origin's items up to number `upto` have been sent directly to other nodes.
    pub(crate) fn record_direct_send(&mut self, origin: Origin, upto: u64) {
        if let Some(position) = self.find_position(origin) {
            let log = &mut self.logs[position];
            log.direct_upto = upto.max(log.direct_upto);
        }
    }

    /// Returns the total number of items in all logs.
    #[cfg(test)]
    pub(crate) fn item_count(&self) -> usize {
        self.logs.iter().map(|log| log.items.len()).sum()
    }

    /// Appends an item that this node has published.
    pub(crate) fn push(&mut self, origin: Origin, item: T) {
        let after = self.highest_item_number(origin);
        let run = Run {
            origin,
            after,
            upto: after + 1,
            items: vec![(after + 1, item)],
        };
        self.append_run(run, &mut Vec::new());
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
        while !self.out_of_order_runs.is_empty() {
            let mergeable_range = (origin, 0)..=(origin, self.highest_item_number(origin));
            let Some((&key, _)) = self.out_of_order_runs.range(mergeable_range).next() else {
                return;
            };
            if let Some(run) = self.out_of_order_runs.remove(&key) {
                self.append_run(run, new_items);
            }
        }
    }

    fn buffer_out_of_order_run(&mut self, run: Run<T>) {
        let origin = run.origin;
        self.out_of_order_runs.insert((origin, run.after), run);
        let runs = self
            .out_of_order_runs
            .range((origin, 0)..=(origin, u64::MAX));
        if runs.clone().count() > MAX_OUT_OF_ORDER_RUNS
            && let Some((&last, _)) = runs.last()
        {
            self.out_of_order_runs.remove(&last);
        }
    }

    /// Appends a run's new items to the origin's log and to `new_items`. There must be no gap between the end of the
    /// log and the start of the run.
    fn append_run(&mut self, run: Run<T>, new_items: &mut Vec<(Origin, T)>) {
        let origin = run.origin;
        if run.upto == 0 {
            return;
        }
        let position = self.find_or_create(origin);
        let upto = self.logs[position].upto;
        if run.upto <= upto {
            return;
        }
        self.version += 1;
        for (number, item) in run.items {
            if number > upto {
                new_items.push((origin, item.clone()));
                self.insert_item(position, number, item);
            }
        }
        self.logs[position].upto = run.upto;
        self.mark_changed(position);
    }

    /// Records that a log has changed in the current version, and moves it to the tail of the `last_changed` list.
    fn mark_changed(&mut self, position: Position) {
        let version = self.version;
        let log = &mut self.logs[position];
        log.changed_version = version;
        if self.last_changed == Some(position) {
            return;
        }
        let (prev, next) = (log.prev.take(), log.next.take());
        if let Some(prev) = prev {
            self.logs[prev].next = next;
        }
        if let Some(next) = next {
            self.logs[next].prev = prev;
        }
        let last = self.last_changed.replace(position);
        self.logs[position].prev = last;
        if let Some(last) = last {
            self.logs[last].next = Some(position);
        }
    }

    fn insert_item(&mut self, position: Position, number: u64, item: T) {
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
            self.current_key_counts.insert((origin, number), keys.len());
        }
        for key in keys {
            if let Some(replaced_number) = self.latest_by_key.insert((origin, key), number) {
                self.release_key(position, replaced_number);
            }
        }
    }

    /// Records that one key of item `number` is no longer current. Drops the item if that was its last current key.
    fn release_key(&mut self, position: Position, number: u64) {
        let log = &mut self.logs[position];
        let Entry::Occupied(mut count) = self.current_key_counts.entry((log.origin, number)) else {
            return;
        };
        *count.get_mut() -= 1;
        if *count.get() == 0 {
            count.remove();
            log.remove(number);
        }
    }

    /// Returns the position of an origin's log, and creates the log if necessary.
    fn find_or_create(&mut self, origin: Origin) -> Position {
        if let Some(position) = self.find_position(origin) {
            return position;
        }
        let position = self.logs.push(Log {
            origin,
            upto: 0,
            changed_version: 0,
            direct_upto: 0,
            items: VecDeque::new(),
            prev: None,
            next: None,
            previous_incarnation: self.last_log_by_node[origin.node],
        });
        self.last_log_by_node[origin.node] = Some(position);
        position
    }

    /// Returns up to `limit` items from the origin's log, starting after item number `after`. Returns `None` if the log
    /// has no later items.
    pub(crate) fn read_run(&self, origin: Origin, after: u64, limit: usize) -> Option<Run<T>> {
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
