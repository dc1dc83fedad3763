//! Tracks the writes of the run and of the recovery check itself, so that the check can read them back.

use std::collections::BTreeMap;

use crate::cluster::generator::Access;
use crate::history::{Kind, Operation};
use crate::run::workload::read_back::{KeyWrites, Write};
use crate::run::workload::{DataModel, Effect, EffectKind};

/// The ledger does not know which keys and values a run used if its data model is [`DataModel::Other`]. The check's own
/// keys and values then start at this number.
const FALLBACK_FIRST_KEY: u64 = 1_000_000;

/// The writes that have been made so far.
pub(super) struct Ledger {
    model: DataModel,
    keys: BTreeMap<i64, KeyWrites>,
    next_key: u64,
    next_value: u64,
}

impl Ledger {
    pub(super) fn new(model: DataModel) -> Ledger {
        let first_key = if model == DataModel::Other {
            FALLBACK_FIRST_KEY
        } else {
            0
        };
        let mut ledger = Ledger {
            model,
            keys: BTreeMap::new(),
            next_key: first_key,
            next_value: first_key,
        };
        // A set or a counter is read even if nothing was written.
        if !model.has_keys() {
            ledger.writes_to(0);
        }
        ledger
    }

    fn writes_to(&mut self, key: i64) -> &mut Vec<Write> {
        let new_key = || KeyWrites {
            key,
            writes: Vec::new(),
        };
        &mut self.keys.entry(key).or_insert_with(new_key).writes
    }

    /// Records the writes among the `effects` of an operation that was sent to `node`.
    pub(super) fn record(&mut self, node: usize, operation: &Operation, effects: &[Effect<'_>]) {
        // A compare-and-set never creates a key, so it adds nothing that a read must show.
        if effects
            .iter()
            .any(|effect| effect.kind == EffectKind::Compare)
        {
            return;
        }
        for write in effects.iter().filter(|effect| effect.is_write()) {
            let Some((key, value)) = write.key_number().zip(write.value.as_int()) else {
                continue;
            };
            // The deltas of a counter may repeat.
            if self.model != DataModel::Counter {
                self.next_key = self.next_key.max(key.unsigned_abs() + 1);
                self.next_value = self.next_value.max(value.unsigned_abs() + 1);
            }
            self.writes_to(key).push(Write {
                node,
                value,
                offset: write.offset,
                outcome: operation.kind,
            });
        }
    }

    /// Discards all recorded writes. Call this if the cluster was allowed to lose the writes. For example, some
    /// workloads allow that when a node is killed.
    pub(super) fn clear_writes(&mut self) {
        self.keys.clear();
    }

    /// Returns whether a counter has additions with unknown outcomes. A read can then return an acceptable sum although it
    /// lacks an acknowledged addition.
    pub(super) fn has_ambiguous_sum(&self) -> bool {
        let mut writes = self.keys.values().flat_map(|key| &key.writes);
        self.model == DataModel::Counter
            && writes.any(|write| matches!(write.outcome, Kind::Info | Kind::Invoke))
    }

    /// Returns whether `node` has acknowledged one of the recorded writes.
    pub(super) fn has_accepted_write(&self, node: usize) -> bool {
        self.keys
            .values()
            .flat_map(|key| &key.writes)
            .any(|write| write.node == node && write.is_acknowledged())
    }

    /// Returns the key that `reserve_key` will reserve next. It is higher than every key used so far.
    pub(super) fn next_key(&self) -> u64 {
        self.next_key
    }

    /// Reserves a key that has never been written.
    pub(super) fn reserve_key(&mut self) -> u64 {
        self.next_key += 1;
        self.next_key - 1
    }

    /// Creates a write of a fresh value to `key`. The value is as small as possible, because a node may store a set as
    /// a bitmap, in which a large element would take a lot of memory.
    pub(super) fn new_write(&mut self, key: u64) -> Access {
        self.next_value += 1;
        Access::Write(key, self.next_value - 1)
    }

    /// Returns the keys from `first_key` on that have an acknowledged write. A set or a counter is always returned.
    pub(super) fn keys_from(&self, first_key: u64) -> Vec<&KeyWrites> {
        if !self.model.has_keys() {
            return self.keys.values().collect();
        }
        self.keys
            .range(first_key as i64..)
            .map(|(_, key)| key)
            .filter(|key| key.writes.iter().any(Write::is_acknowledged))
            .collect()
    }
}
