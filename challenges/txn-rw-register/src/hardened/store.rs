//! The registers of one node.

use std::collections::{BTreeMap, BTreeSet};

use glomers::Context;
use serde::Serialize;

use crate::hardened::integer::Integer;
use crate::hardened::timestamp::Timestamp;

/// The key that identifies a register.
pub(crate) type Key = Integer;

/// A register's key and its new value.
pub(crate) type Write = (Key, Integer);

/// The maximum number of registers that a node reports to the test harness for display.
pub(crate) const MAX_DISPLAYED_REGISTERS: usize = 12;

/// The latest value of each register, with its timestamp.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Store {
    registers: BTreeMap<Key, (Timestamp, Integer)>,
    /// The registers with the latest timestamps. They are displayed after every message, which is too often to search
    /// for them.
    most_recent: BTreeSet<(Timestamp, Key)>,
}

impl Store {
    /// Returns the value of a register, or `None` if it was never written.
    pub(crate) fn read(&self, key: Key) -> Option<Integer> {
        self.registers.get(&key).map(|(_, value)| *value)
    }

    /// Overwrites a register, whatever its timestamp.
    fn set(&mut self, key: Key, timestamp: Timestamp, value: Integer) {
        if let Some((previous, _)) = self.registers.insert(key, (timestamp, value)) {
            self.most_recent.remove(&(previous, key));
        }
        self.most_recent.insert((timestamp, key));
        if self.most_recent.len() > MAX_DISPLAYED_REGISTERS {
            self.most_recent.pop_first();
        }
    }

    fn most_recently_written(&self) -> BTreeMap<String, Integer> {
        self.most_recent
            .iter()
            .map(|(_, key)| (i128::from(*key).to_string(), self.registers[key].1))
            .collect()
    }

    /// Applies the writes of one transaction. Skips a write if its register already holds a later write.
    ///
    /// This merge is commutative, associative and idempotent, because timestamps are unique and the latest write wins.
    pub(crate) fn apply(&mut self, timestamp: Timestamp, writes: &[Write]) {
        for &(key, value) in writes {
            let stored = self.registers.get(&key);
            if stored.is_none_or(|(written_at, _)| *written_at < timestamp) {
                self.set(key, timestamp, value);
            }
        }
    }

    /// Reports the most recently written registers to the test harness, which displays them.
    pub(crate) fn report_state(&self, cx: &Context) {
        cx.show(|| DisplayState {
            registers: self.most_recently_written(),
        });
    }
}

#[derive(Serialize)]
struct DisplayState {
    registers: BTreeMap<String, Integer>,
}

#[cfg(test)]
mod tests {
    use dissemination::Origin;

    use super::*;

    fn apply(store: &mut Store, timestamp: Timestamp, writes: &[(i64, i64)]) {
        let writes = writes
            .iter()
            .map(|&(key, value)| (key.into(), value.into()));
        store.apply(timestamp, &writes.collect::<Vec<_>>());
    }

    fn timestamp(time: u64, node: usize, incarnation: u32) -> Timestamp {
        Timestamp {
            time,
            origin: Origin { node, incarnation },
        }
    }

    #[test]
    fn unwritten_register_has_no_value() {
        assert_eq!(Store::default().read(1.into()), None);
    }

    #[test]
    fn only_the_latest_writes_are_displayed() {
        let mut store = Store::default();
        for (time, key) in (1..).zip((0..100).chain([5, 5])) {
            apply(&mut store, timestamp(time, 0, 1), &[(key, 1)]);
        }
        // This write arrives last, but it is the oldest.
        apply(&mut store, timestamp(0, 1, 1), &[(200, 1)]);
        let expected: Vec<_> = [5]
            .into_iter()
            .chain(89..100)
            .map(|key| key.to_string())
            .collect();
        assert_eq!(
            Vec::from_iter(store.most_recently_written().into_keys()),
            expected
        );
    }

    /// A write set holds the writes of one transaction. Three of the write sets below have the same `time`, so the test
    /// also checks that the delivery order does not affect how ties are broken.
    #[test]
    fn reordered_and_duplicated_write_sets_yield_the_same_state() {
        let write_sets = [
            (timestamp(1, 0, 7), vec![(1, 10), (2, 10)]),
            (timestamp(2, 0, 7), vec![(1, 20), (3, 20)]),
            (timestamp(2, 1, 3), vec![(1, 30), (2, 30)]),
            (timestamp(2, 1, 4), vec![(2, 40)]),
        ];
        let orders = [[0, 1, 2, 3], [3, 2, 1, 0], [2, 0, 3, 1], [1, 3, 0, 2]];
        let states = orders.map(|order| {
            let mut store = Store::default();
            for index in order.into_iter().chain(order) {
                let (timestamp, writes) = &write_sets[index];
                apply(&mut store, *timestamp, writes);
            }
            store
        });
        assert_eq!(
            [1, 2, 3].map(|key: i64| states[0].read(key.into())),
            [30, 40, 20].map(|value: i64| Some(value.into()))
        );
        assert!(states.iter().all(|state| *state == states[0]));
    }
}
