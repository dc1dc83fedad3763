//! The registers of one node.

use std::collections::BTreeMap;

use glomers::Context;
use serde::Serialize;

use crate::hardened::timestamp::Timestamp;
use crate::{Integer, Key, Write};

/// The maximum number of registers that a node reports to the test harness for display.
pub(crate) const MAX_DISPLAYED_REGISTERS: usize = 12;

/// The latest value of each register, with its timestamp.
#[derive(Debug, Default, PartialEq)]
pub struct Store(pub(crate) BTreeMap<Key, (Timestamp, Integer)>);

impl Store {
    /// Returns the value of a register, or `None` if it was never written.
    pub(crate) fn read(&self, key: Key) -> Option<Integer> {
        self.0.get(&key).map(|(_, value)| *value)
    }

    /// Returns the `count` most recently written registers.
    fn most_recently_written(&self, count: usize) -> BTreeMap<String, Integer> {
        let mut registers: Vec<_> = self.0.iter().collect();
        registers.sort_unstable_by_key(|(_, (timestamp, _))| std::cmp::Reverse(*timestamp));
        registers
            .into_iter()
            .take(count)
            .map(|(key, (_, value))| (i128::from(*key).to_string(), *value))
            .collect()
    }

    /// Applies the writes of one transaction. Skips a write if its register already holds a later write.
    ///
    /// This merge is commutative, associative and idempotent, because timestamps are unique and the latest write wins.
    pub(crate) fn apply(&mut self, timestamp: Timestamp, writes: &[Write]) {
        for &(key, value) in writes {
            let stored = self.0.entry(key).or_insert((timestamp, value));
            if stored.0 < timestamp {
                *stored = (timestamp, value);
            }
        }
    }

    /// Reports the most recently written registers to the test harness, which displays them.
    pub(crate) fn report_state(&self, cx: &Context) {
        cx.show(|| DisplayState {
            registers: self.most_recently_written(MAX_DISPLAYED_REGISTERS),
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
