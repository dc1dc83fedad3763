//! A small database with a selectable isolation level.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use eddy_judge::edn::Value;
use eddy_judge::history::{History, Kind, Operation, Process};

/// The isolation level of a database.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Isolation {
    /// Each transaction executes atomically.
    Serial,
    /// Like `Serial`, but read-only transactions see a state that is several commits old.
    Stale,
    /// Each transaction reads from a snapshot taken when it began. It commits only if no other transaction has since
    /// written any of the keys that it writes.
    Snapshot,
    /// Each read sees the values committed at that time. Writes take effect at commit.
    ReadCommitted,
    /// Each micro-operation takes effect immediately, and is visible to all transactions.
    Unisolated,
}

/// The type of the value stored under each key.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Data {
    Lists,
    Registers,
}

/// A micro-operation of a transaction, as `(is_read, key)`.
pub type Step = (bool, u64);

/// The stored data. Each key maps to all its writes in order, as `(commit number, value)`. The value of a register is
/// its last write.
#[derive(Default)]
struct State {
    keys: BTreeMap<u64, Vec<(u64, u64)>>,
    commits: u64,
}

impl State {
    fn write(&mut self, key: u64, value: u64) {
        self.keys
            .entry(key)
            .or_default()
            .push((self.commits, value));
    }

    /// Returns the elements of a key as of commit number `commits`.
    fn read(&self, key: u64, commits: u64) -> Vec<u64> {
        let all = self.keys.get(&key).into_iter().flatten();
        all.filter(|(commit, _)| *commit <= commits)
            .map(|(_, value)| *value)
            .collect()
    }

    /// Returns whether the key was written after commit number `commits`.
    fn was_written_after(&self, key: u64, commits: u64) -> bool {
        let last = self.keys.get(&key).and_then(|all| all.last());
        last.is_some_and(|(commit, _)| *commit > commits)
    }
}

/// A client and its current transaction.
struct Client {
    process: u64,
    /// The micro-operations, as `(is_read, key, value)`. Empty if no transaction is in progress.
    txn: Vec<(bool, u64, u64)>,
    /// The number of commits before the transaction began.
    snapshot: u64,
    reads: Vec<Value>,
    step: usize,
}

struct Database {
    isolation: Isolation,
    data: Data,
    state: State,
    history: History,
    /// The number of writes to each key, including writes that have been invoked but not yet applied.
    written: BTreeMap<u64, u64>,
    clients: Vec<Client>,
}

const CLIENTS: u64 = 5;

/// Runs the transactions, and returns the history. Each byte of `schedule` selects the client that takes the next step,
/// and determines whether a finishing transaction has an unknown outcome.
pub fn run(isolation: Isolation, data: Data, txns: &[Vec<Step>], schedule: &[u8]) -> History {
    let idle = |process| Client {
        process,
        txn: vec![],
        snapshot: 0,
        reads: vec![],
        step: 0,
    };
    let mut database = Database {
        isolation,
        data,
        state: State::default(),
        history: History::default(),
        written: BTreeMap::new(),
        clients: (0..CLIENTS).map(idle).collect(),
    };
    let mut txns = txns.iter();
    for &choice in schedule {
        let client = usize::from(choice) % CLIENTS as usize;
        if !database.clients[client].txn.is_empty() {
            database.advance(client, choice / CLIENTS as u8);
        } else if let Some(txn) = txns.next() {
            database.begin(client, txn);
        }
    }
    database.history
}

impl Database {
    /// Returns whether a transaction's writes are buffered until it commits.
    fn is_buffered(&self) -> bool {
        matches!(
            self.isolation,
            Isolation::Snapshot | Isolation::ReadCommitted
        )
    }

    fn begin(&mut self, client: usize, steps: &[Step]) {
        let txn = steps.iter().map(|&(is_read, key)| {
            let count = self.written.entry(key).or_default();
            *count += u64::from(!is_read);
            // Switch to a fresh key after every 16 writes.
            let (generation, value) = (count.saturating_sub(1) / 16, *count);
            (is_read, key + 10 * generation, value)
        });
        let txn: Vec<_> = txn.collect();
        self.record(self.clients[client].process, Kind::Invoke, &txn, &[]);
        let client_state = &mut self.clients[client];
        (client_state.txn, client_state.snapshot) = (txn, self.state.commits);
    }

    /// Executes the next micro-operation of a client's transaction, or finishes the transaction if none remain.
    fn advance(&mut self, client: usize, outcome_sample: u8) {
        let is_atomic = matches!(self.isolation, Isolation::Serial | Isolation::Stale);
        if is_atomic && self.clients[client].step == 0 {
            self.state.commits += 1;
        }
        while let Some(&step) = self.clients[client].txn.get(self.clients[client].step) {
            self.step(client, step);
            if !is_atomic {
                return;
            }
        }
        self.end(client, outcome_sample);
    }

    fn step(&mut self, client: usize, (is_read, key, value): (bool, u64, u64)) {
        let buffered = self.is_buffered();
        let client_state = &mut self.clients[client];
        client_state.step += 1;
        if !is_read {
            if !buffered {
                self.state.write(key, value);
            }
            return;
        }
        let read_only = client_state.txn.iter().all(|step| step.0);
        let mut elements = self.state.read(
            key,
            match self.isolation {
                Isolation::Snapshot => client_state.snapshot,
                Isolation::Stale if read_only => self.state.commits.saturating_sub(5),
                _ => u64::MAX,
            },
        );
        if self.isolation == Isolation::Snapshot {
            let own = client_state.txn[..client_state.step]
                .iter()
                .filter(|step| !step.0 && step.1 == key);
            elements.extend(own.map(|step| step.2));
        }
        client_state.reads.push(match self.data {
            Data::Lists if elements.is_empty() => Value::Nil,
            Data::Lists => Value::vector(elements),
            Data::Registers => elements.last().copied().into(),
        });
    }

    fn end(&mut self, client: usize, outcome_sample: u8) {
        let client_state = &mut self.clients[client];
        let (txn, reads) = (
            std::mem::take(&mut client_state.txn),
            std::mem::take(&mut client_state.reads),
        );
        let (process, snapshot) = (client_state.process, client_state.snapshot);
        client_state.step = 0;
        let writes = || txn.iter().filter(|step| !step.0);
        let conflict = self.isolation == Isolation::Snapshot
            && writes().any(|step| self.state.was_written_after(step.1, snapshot));
        if self.is_buffered() && !conflict {
            self.state.commits += 1;
            writes().for_each(|&(_, key, value)| self.state.write(key, value));
        }
        let (kind, reads) = match outcome_sample {
            _ if conflict => (Kind::Fail, vec![]),
            0 => (Kind::Info, vec![]),
            _ => (Kind::Ok, reads),
        };
        self.record(process, kind, &txn, &reads);
        if kind == Kind::Info {
            self.clients[client].process += CLIENTS;
        }
    }

    fn record(&mut self, process: u64, kind: Kind, txn: &[(bool, u64, u64)], reads: &[Value]) {
        let write = if self.data == Data::Lists {
            "append"
        } else {
            "w"
        };
        let mut reads = reads.iter();
        let steps = txn.iter().map(|&(is_read, key, value)| {
            let (f, value) = match is_read {
                true => ("r", reads.next().cloned().unwrap_or_default()),
                false => (write, value.into()),
            };
            Value::vector([Value::keyword(f), key.into(), value])
        });
        self.history.push(Operation {
            index: 0,
            time: Duration::from_millis(self.history.len() as u64),
            kind,
            process: Process::Client(process),
            f: Cow::Borrowed("txn"),
            value: Value::vector(steps),
            error: None,
            exception: None,
            extra: Vec::new(),
        });
    }
}
