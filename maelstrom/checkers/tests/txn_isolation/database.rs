//! A small database with a selectable isolation level.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use eddy_checkers::edn::Value;
use eddy_checkers::history::{History, Kind, Operation, Process};

/// The isolation level of a database.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Isolation {
    /// Each transaction executes atomically.
    Serial,
    /// Like `Serial`, but read-only transactions see a state that is several commits old.
    Stale,
    /// Each transaction reads from a snapshot taken when it began. If two concurrent transactions write the same key,
    /// the first to commit wins, and the other aborts.
    Snapshot,
    /// Each read sees the latest committed values. Writes take effect at commit.
    ReadCommitted,
    /// Each micro-operation takes effect immediately, and is visible to all transactions.
    Unisolated,
}

/// The type of the value stored under each key.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum DataType {
    Lists,
    Registers,
}

/// A micro-operation of a transaction, as `(is_read, key)`.
pub(crate) type MicroOp = (bool, u64);

/// The stored data. Each key maps to all its writes in order, as `(commit number, value)` pairs. Reading a list returns
/// all of these values, and reading a register returns only the last.
#[derive(Default)]
struct State {
    keys: BTreeMap<u64, Vec<(u64, u64)>>,
    /// The number of commits so far, which is also the number of the latest commit.
    commit_count: u64,
}

impl State {
    fn write(&mut self, key: u64, value: u64) {
        self.keys
            .entry(key)
            .or_default()
            .push((self.commit_count, value));
    }

    /// Returns the values written to a key up to and including the commit `commit_number`, in order.
    fn read(&self, key: u64, commit_number: u64) -> Vec<u64> {
        let writes = self.keys.get(&key).into_iter().flatten();
        writes
            .filter(|(commit, _)| *commit <= commit_number)
            .map(|(_, value)| *value)
            .collect()
    }

    /// Returns whether the key was written after the commit `commit_number`.
    fn was_written_after(&self, key: u64, commit_number: u64) -> bool {
        let last = self.keys.get(&key).and_then(|writes| writes.last());
        last.is_some_and(|(commit, _)| *commit > commit_number)
    }
}

/// A client and its current transaction.
struct Client {
    process: u64,
    /// The micro-operations of the current transaction, as `(is_read, key, value)`. Reads ignore `value`. The list is
    /// empty if no transaction is in progress.
    txn: Vec<(bool, u64, u64)>,
    /// The transaction's snapshot, identified by the number of the last commit before the transaction began.
    snapshot: u64,
    /// The results of the transaction's reads so far.
    reads: Vec<Value>,
    next_op_index: usize,
}

struct Database {
    isolation: Isolation,
    data_type: DataType,
    state: State,
    history: History,
    /// The number of writes to each key, including writes that have been invoked but not yet applied.
    write_counts: BTreeMap<u64, u64>,
    clients: Vec<Client>,
}

const CLIENTS: u64 = 5;

/// Runs the transactions, and returns the history.
///
/// Each byte of `schedule` makes one client take one step, and `byte % CLIENTS` selects that client. If the step
/// commits a transaction and the quotient `byte / CLIENTS` is 0, the history records the outcome as unknown.
pub(crate) fn run(
    isolation: Isolation,
    data_type: DataType,
    txns: &[Vec<MicroOp>],
    schedule: &[u8],
) -> History {
    let idle_client = |process| Client {
        process,
        txn: vec![],
        snapshot: 0,
        reads: vec![],
        next_op_index: 0,
    };
    let mut database = Database {
        isolation,
        data_type,
        state: State::default(),
        history: History::default(),
        write_counts: BTreeMap::new(),
        clients: (0..CLIENTS).map(idle_client).collect(),
    };
    let mut txns = txns.iter();
    for &byte in schedule {
        let client = usize::from(byte) % CLIENTS as usize;
        if !database.clients[client].txn.is_empty() {
            database.advance_txn(client, byte / CLIENTS as u8);
        } else if let Some(txn) = txns.next() {
            database.begin_txn(client, txn);
        }
    }
    database.history
}

impl Database {
    /// Returns whether a transaction's writes are buffered until it commits.
    fn are_writes_buffered(&self) -> bool {
        matches!(
            self.isolation,
            Isolation::Snapshot | Isolation::ReadCommitted
        )
    }

    fn begin_txn(&mut self, client: usize, micro_ops: &[MicroOp]) {
        let txn = micro_ops.iter().map(|&(is_read, key)| {
            let count = self.write_counts.entry(key).or_default();
            *count += u64::from(!is_read);
            // After every 16 writes, replace the key with a fresh one: key k becomes k + 10, then k + 20, and so on.
            let generation = count.saturating_sub(1) / 16;
            let value = *count;
            (is_read, key + 10 * generation, value)
        });
        let txn: Vec<_> = txn.collect();
        self.record_entry(self.clients[client].process, Kind::Invoke, &txn, &[]);
        let client_state = &mut self.clients[client];
        client_state.txn = txn;
        client_state.snapshot = self.state.commit_count;
    }

    /// Executes the next micro-operation of a client's transaction, or finishes the transaction if no micro-operations
    /// remain. At the isolation levels `Serial` and `Stale`, a single call executes and finishes the whole transaction.
    fn advance_txn(&mut self, client: usize, outcome_selector: u8) {
        let is_atomic = matches!(self.isolation, Isolation::Serial | Isolation::Stale);
        if is_atomic && self.clients[client].next_op_index == 0 {
            self.state.commit_count += 1;
        }
        while let Some(&micro_op) = self.clients[client]
            .txn
            .get(self.clients[client].next_op_index)
        {
            self.execute_micro_op(client, micro_op);
            if !is_atomic {
                return;
            }
        }
        self.finish_txn(client, outcome_selector);
    }

    fn execute_micro_op(&mut self, client: usize, (is_read, key, value): (bool, u64, u64)) {
        let are_writes_buffered = self.are_writes_buffered();
        let client_state = &mut self.clients[client];
        client_state.next_op_index += 1;
        if !is_read {
            if !are_writes_buffered {
                self.state.write(key, value);
            }
            return;
        }
        let is_read_only = client_state.txn.iter().all(|(is_read, ..)| *is_read);
        let mut elements = self.state.read(
            key,
            match self.isolation {
                Isolation::Snapshot => client_state.snapshot,
                Isolation::Stale if is_read_only => self.state.commit_count.saturating_sub(5),
                _ => u64::MAX,
            },
        );
        if self.isolation == Isolation::Snapshot {
            let own_writes = client_state.txn[..client_state.next_op_index]
                .iter()
                .filter(|(is_read, written_key, _)| !*is_read && *written_key == key);
            elements.extend(own_writes.map(|(.., value)| *value));
        }
        client_state.reads.push(match self.data_type {
            DataType::Lists if elements.is_empty() => Value::Nil,
            DataType::Lists => Value::vector(elements),
            DataType::Registers => elements.last().copied().into(),
        });
    }

    /// Commits or aborts a client's transaction. If the transaction commits and `outcome_selector` is 0, the history
    /// records the outcome as unknown.
    fn finish_txn(&mut self, client: usize, outcome_selector: u8) {
        let client_state = &mut self.clients[client];
        let txn = std::mem::take(&mut client_state.txn);
        let reads = std::mem::take(&mut client_state.reads);
        let process = client_state.process;
        let snapshot = client_state.snapshot;
        client_state.next_op_index = 0;
        let writes = || txn.iter().filter(|(is_read, ..)| !*is_read);
        let has_conflict = self.isolation == Isolation::Snapshot
            && writes().any(|(_, key, _)| self.state.was_written_after(*key, snapshot));
        if self.are_writes_buffered() && !has_conflict {
            self.state.commit_count += 1;
            for &(_, key, value) in writes() {
                self.state.write(key, value);
            }
        }
        let (kind, reads) = match outcome_selector {
            _ if has_conflict => (Kind::Fail, vec![]),
            0 => (Kind::Info, vec![]),
            _ => (Kind::Ok, reads),
        };
        self.record_entry(process, kind, &txn, &reads);
        // As in Jepsen, a client continues under a new process ID after an unknown outcome.
        if kind == Kind::Info {
            self.clients[client].process += CLIENTS;
        }
    }

    fn record_entry(
        &mut self,
        process: u64,
        kind: Kind,
        txn: &[(bool, u64, u64)],
        reads: &[Value],
    ) {
        let write_name = if self.data_type == DataType::Lists {
            "append"
        } else {
            "w"
        };
        let mut reads = reads.iter();
        let micro_ops = txn.iter().map(|&(is_read, key, value)| {
            let (f, value) = if is_read {
                ("r", reads.next().cloned().unwrap_or_default())
            } else {
                (write_name, value.into())
            };
            Value::vector([Value::keyword(f), key.into(), value])
        });
        self.history.push(Operation {
            index: 0,
            time: Duration::from_millis(self.history.len() as u64),
            kind,
            process: Process::Client(process),
            f: Cow::Borrowed("txn"),
            value: Value::vector(micro_ops),
            error: None,
            exception: None,
            extra: Vec::new(),
        });
    }
}
