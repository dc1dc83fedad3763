//! Single-node databases for testing the transaction checker. `Serial` is correct. Each of the other databases violates
//! some consistency model, and the checker must detect that violation.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use glomers::prelude::*;

use super::Function::{R, W};
use super::{Database, MicroOp, Registers, execute_buffered, last_write_per_key, random_pause};

/// Executes transactions serially, which is correct.
#[derive(Default)]
pub(super) struct Serial(RefCell<Registers>);

impl Database for Serial {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        random_pause(cx).await;
        let writes = execute_buffered(txn, |key| self.0.borrow().get(&key).copied());
        self.0.borrow_mut().extend(writes);
        random_pause(cx).await;
        Ok(())
    }
}

/// Makes writes visible before their transaction commits. On average, one in five transactions then aborts and undoes
/// its writes.
#[derive(Default)]
pub(super) struct RollsBack(RefCell<Registers>);

impl Database for RollsBack {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let original_registers = self.0.borrow().clone();
        let writes = execute_buffered(txn, |key| self.0.borrow().get(&key).copied());
        self.0.borrow_mut().extend(writes.clone());
        random_pause(cx).await;
        if cx.rng().random_bool(0.8) {
            return Ok(());
        }
        let mut registers = self.0.borrow_mut();
        for (key, value) in writes {
            if registers.get(&key) == Some(&value) {
                match original_registers.get(&key) {
                    Some(value) => registers.insert(key, *value),
                    None => registers.remove(&key),
                };
            }
        }
        Err(Error::txn_conflict("the writes were undone"))
    }
}

/// Makes each write visible immediately, so that other transactions can see a transaction's intermediate state.
#[derive(Default)]
pub(super) struct WritesInPlace(RefCell<Registers>);

impl Database for WritesInPlace {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        for (function, key, value) in txn {
            match (function, &value) {
                (W, Some(value)) => {
                    self.0.borrow_mut().insert(*key, *value);
                }
                _ => *value = self.0.borrow().get(key).copied(),
            }
            random_pause(cx).await;
        }
        Ok(())
    }
}

/// Applies all of a transaction's writes at once, and performs the reads afterward.
#[derive(Default)]
pub(super) struct WritesBeforeReading(RefCell<Registers>);

impl Database for WritesBeforeReading {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        self.0.borrow_mut().extend(last_write_per_key(txn));
        for (_, key, value) in txn.iter_mut().filter(|(function, ..)| *function == R) {
            random_pause(cx).await;
            *value = self.0.borrow().get(key).copied();
        }
        Ok(())
    }
}

/// Lets a transaction read the values that a concurrent transaction is going to write, even before the writes execute.
///
/// The checker infers the order of each register's versions, and such reads cause a cycle in that order. This cycle is
/// the only anomaly that the checker can detect under the read-uncommitted model. The reason is that reading a register
/// reveals little about the order of the writes.
#[derive(Default)]
pub(super) struct ReadsPendingWrites {
    next_txn_id: Cell<u64>,
    pending_writes: RefCell<BTreeMap<u64, Registers>>,
    registers: RefCell<Registers>,
}

impl Database for ReadsPendingWrites {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let txn_id = self.next_txn_id.replace(self.next_txn_id.get() + 1);
        self.pending_writes
            .borrow_mut()
            .insert(txn_id, last_write_per_key(txn));
        random_pause(cx).await;
        let writes = execute_buffered(txn, |key| {
            let pending_writes = self.pending_writes.borrow();
            let mut other_txns = pending_writes.iter().filter(|(other, _)| **other != txn_id);
            let other_write = other_txns.find_map(|(_, writes)| writes.get(&key).copied());
            other_write.or_else(|| self.registers.borrow().get(&key).copied())
        });
        random_pause(cx).await;
        self.pending_writes.borrow_mut().remove(&txn_id);
        self.registers.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Hides a transaction's writes from its own reads.
#[derive(Default)]
pub(super) struct IgnoresOwnWrites(RefCell<Registers>);

impl Database for IgnoresOwnWrites {
    async fn execute(&self, txn: &mut [MicroOp], _: &Context) -> Result<()> {
        let writes = last_write_per_key(txn);
        for (_, key, value) in txn.iter_mut().filter(|(function, ..)| *function == R) {
            *value = self.0.borrow().get(key).copied();
        }
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Implements read committed. A transaction reads a register's latest committed value when it first accesses the
/// register, and caches that value. It applies all its writes at the end.
#[derive(Default)]
pub(super) struct ReadCommitted(RefCell<Registers>);

impl Database for ReadCommitted {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let mut cached_reads = Registers::new();
        let mut writes = Registers::new();
        for micro_op in txn {
            random_pause(cx).await;
            let key = micro_op.1;
            let committed = self.0.borrow().get(&key).copied();
            let visible_value = writes
                .get(&key)
                .or(cached_reads.get(&key))
                .copied()
                .or(committed);
            if let Some(value) = visible_value {
                cached_reads.insert(key, value);
            }
            writes.extend(execute_buffered(std::slice::from_mut(micro_op), |_| {
                visible_value
            }));
        }
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Reads from a snapshot, and commits without checking for conflicting writes.
#[derive(Default)]
pub(super) struct NoConflictCheck(RefCell<Registers>);

impl Database for NoConflictCheck {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let snapshot = self.0.borrow().clone();
        random_pause(cx).await;
        let writes = execute_buffered(txn, |key| snapshot.get(&key).copied());
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Implements snapshot isolation. If two concurrent transactions write the same register, the first to commit wins.
#[derive(Default)]
pub(super) struct SnapshotIsolation {
    registers: RefCell<Registers>,
    /// The number of writes to each register so far.
    versions: RefCell<BTreeMap<i64, u64>>,
}

impl Database for SnapshotIsolation {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let snapshot = self.registers.borrow().clone();
        let snapshot_versions = self.versions.borrow().clone();
        random_pause(cx).await;
        let writes = execute_buffered(txn, |key| snapshot.get(&key).copied());
        let mut current_versions = self.versions.borrow_mut();
        if writes
            .keys()
            .any(|key| snapshot_versions.get(key) != current_versions.get(key))
        {
            return Err(Error::txn_conflict("another transaction committed first"));
        }
        for (key, value) in writes {
            *current_versions.entry(key).or_default() += 1;
            self.registers.borrow_mut().insert(key, value);
        }
        Ok(())
    }
}

/// Serves read-only transactions from a replica that is refreshed only once every 20 transactions.
#[derive(Default)]
pub(super) struct StaleReplica {
    registers: RefCell<Registers>,
    replica: RefCell<Registers>,
    txn_count: Cell<u64>,
}

impl Database for StaleReplica {
    async fn execute(&self, txn: &mut [MicroOp], _: &Context) -> Result<()> {
        self.txn_count.update(|count| count + 1);
        if self.txn_count.get().is_multiple_of(20) {
            self.replica.replace(self.registers.borrow().clone());
        }
        let is_read_only = last_write_per_key(txn).is_empty();
        let source = if is_read_only {
            &self.replica
        } else {
            &self.registers
        };
        let writes = execute_buffered(txn, |key| source.borrow().get(&key).copied());
        self.registers.borrow_mut().extend(writes);
        Ok(())
    }
}
