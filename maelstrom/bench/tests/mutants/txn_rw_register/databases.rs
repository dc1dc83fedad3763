//! Single-node databases: one correct, and the others with one flaw each.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use glomers::prelude::*;

use super::Function::{R, W};
use super::{Database, MicroOp, Registers, last_writes, pause, perform};

/// Executes transactions serially, which is correct.
#[derive(Default)]
pub struct Serial(RefCell<Registers>);

impl Database for Serial {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        pause(cx).await;
        let writes = perform(txn, |key| self.0.borrow().get(&key).copied());
        self.0.borrow_mut().extend(writes);
        pause(cx).await;
        Ok(())
    }
}

/// Writes in place, and undoes the writes if the transaction fails.
#[derive(Default)]
pub struct RollsBack(RefCell<Registers>);

impl Database for RollsBack {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let before = self.0.borrow().clone();
        let writes = perform(txn, |key| self.0.borrow().get(&key).copied());
        self.0.borrow_mut().extend(writes.clone());
        pause(cx).await;
        if cx.rng().random_bool(0.8) {
            return Ok(());
        }
        let mut registers = self.0.borrow_mut();
        for (key, value) in writes {
            if registers.get(&key) == Some(&value) {
                match before.get(&key) {
                    Some(value) => registers.insert(key, *value),
                    None => registers.remove(&key),
                };
            }
        }
        Err(Error::txn_conflict("the writes were undone"))
    }
}

/// Writes in place, one micro-operation at a time.
#[derive(Default)]
pub struct StepByStep(RefCell<Registers>);

impl Database for StepByStep {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        for (function, key, value) in txn {
            match (function, &value) {
                (W, Some(value)) => {
                    self.0.borrow_mut().insert(*key, *value);
                }
                _ => *value = self.0.borrow().get(key).copied(),
            }
            pause(cx).await;
        }
        Ok(())
    }
}

/// Writes all at once, and only then reads.
#[derive(Default)]
pub struct WritesFirst(RefCell<Registers>);

impl Database for WritesFirst {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        self.0.borrow_mut().extend(last_writes(txn));
        for (_, key, value) in txn.iter_mut().filter(|(function, ..)| *function == R) {
            pause(cx).await;
            *value = self.0.borrow().get(key).copied();
        }
        Ok(())
    }
}

/// Lets transactions read values that other transactions have not written yet.
///
/// This flaw shows up as a cyclic version order. Reads reveal nothing else about the order of writes, so it is the only
/// anomaly for which this workload rejects a database at read uncommitted.
#[derive(Default)]
pub struct ReadsPendingWrites {
    next: Cell<u64>,
    pending_writes: RefCell<BTreeMap<u64, Registers>>,
    registers: RefCell<Registers>,
}

impl Database for ReadsPendingWrites {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let txn_id = self.next.replace(self.next.get() + 1);
        self.pending_writes
            .borrow_mut()
            .insert(txn_id, last_writes(txn));
        pause(cx).await;
        let writes = perform(txn, |key| {
            let pending_writes = self.pending_writes.borrow();
            let mut others = pending_writes.iter().filter(|(other, _)| **other != txn_id);
            let other_write = others.find_map(|(_, writes)| writes.get(&key).copied());
            other_write.or_else(|| self.registers.borrow().get(&key).copied())
        });
        pause(cx).await;
        self.pending_writes.borrow_mut().remove(&txn_id);
        self.registers.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Does not see its own writes.
#[derive(Default)]
pub struct IgnoresOwnWrites(RefCell<Registers>);

impl Database for IgnoresOwnWrites {
    async fn execute(&self, txn: &mut [MicroOp], _: &Context) -> Result<()> {
        let writes = last_writes(txn);
        for (_, key, value) in txn.iter_mut().filter(|(function, ..)| *function == R) {
            *value = self.0.borrow().get(key).copied();
        }
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Reads the committed value of each register when it is first accessed, and applies all writes at the end.
#[derive(Default)]
pub struct ReadsCommitted(RefCell<Registers>);

impl Database for ReadsCommitted {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let mut seen = Registers::new();
        let mut writes = Registers::new();
        for step in txn {
            pause(cx).await;
            let key = step.1;
            let committed = self.0.borrow().get(&key).copied();
            let visible_value = writes.get(&key).or(seen.get(&key)).copied().or(committed);
            if let Some(value) = visible_value {
                seen.insert(key, value);
            }
            writes.extend(perform(std::slice::from_mut(step), |_| visible_value));
        }
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Reads from a snapshot, and does not check whether others have written since.
#[derive(Default)]
pub struct NoConflictCheck(RefCell<Registers>);

impl Database for NoConflictCheck {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let snapshot = self.0.borrow().clone();
        pause(cx).await;
        let writes = perform(txn, |key| snapshot.get(&key).copied());
        self.0.borrow_mut().extend(writes);
        Ok(())
    }
}

/// Implements snapshot isolation: of two transactions that write the same register, the first to commit wins.
#[derive(Default)]
pub struct Snapshots {
    registers: RefCell<Registers>,
    /// How often each register was written.
    versions: RefCell<BTreeMap<i64, u64>>,
}

impl Database for Snapshots {
    async fn execute(&self, txn: &mut [MicroOp], cx: &Context) -> Result<()> {
        let snapshot = self.registers.borrow().clone();
        let versions = self.versions.borrow().clone();
        pause(cx).await;
        let writes = perform(txn, |key| snapshot.get(&key).copied());
        let mut current = self.versions.borrow_mut();
        if writes
            .keys()
            .any(|key| versions.get(key) != current.get(key))
        {
            return Err(Error::txn_conflict("another transaction committed first"));
        }
        for (key, value) in writes {
            *current.entry(key).or_default() += 1;
            self.registers.borrow_mut().insert(key, value);
        }
        Ok(())
    }
}

/// Serves read-only transactions from a copy that is refreshed every 20 transactions.
#[derive(Default)]
pub struct Stale {
    registers: RefCell<Registers>,
    copy: RefCell<Registers>,
    executed: Cell<u64>,
}

impl Database for Stale {
    async fn execute(&self, txn: &mut [MicroOp], _: &Context) -> Result<()> {
        self.executed.set(self.executed.get() + 1);
        if self.executed.get().is_multiple_of(20) {
            self.copy.replace(self.registers.borrow().clone());
        }
        let reads_only = last_writes(txn).is_empty();
        let source = if reads_only {
            &self.copy
        } else {
            &self.registers
        };
        let writes = perform(txn, |key| source.borrow().get(&key).copied());
        self.registers.borrow_mut().extend(writes);
        Ok(())
    }
}
