//! Generates test histories by simulating clients of an atomic register. These histories are
//! linearizable by construction, because each operation takes effect at a random instant between
//! its invocation and its completion. Faults can be injected to make them invalid.

use std::borrow::Cow;
use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};

/// The parameters of the simulated clients.
#[derive(Clone, Copy, Debug)]
pub(super) struct Clients {
    /// The number of concurrent clients.
    pub processes: u64,
    /// The total number of operations.
    pub operations: usize,
    /// Values are sampled from `0..values`.
    pub values: i64,
    /// The fraction of operations that are never answered. Half of them take effect, some much
    /// later.
    pub unanswered: f64,
    /// The probability that a late operation takes effect again, which is a fault.
    pub reapply_probability: f64,
    /// The probability that the next step starts an operation instead of advancing a pending one.
    pub start_probability: f64,
}

impl Default for Clients {
    fn default() -> Clients {
        Clients {
            processes: 3,
            operations: 12,
            values: 3,
            unanswered: 0.1,
            reapply_probability: 0.0,
            start_probability: 0.5,
        }
    }
}

/// An operation in progress.
struct Pending {
    process: u64,
    f: &'static str,
    argument: Value,
    stage: Stage,
}

enum Stage {
    /// The operation will take effect. `answered` is whether the client will get a reply.
    Waiting { answered: bool },
    /// The operation has taken effect or failed, and the reply is in flight.
    Done(Kind, Value),
    /// The operation will never take effect or be answered.
    Lost,
    /// The operation will take effect although the client has given up.
    Late,
}

/// Simulates `clients` on one register, and returns a history for `key`.
pub(super) fn history(clients: Clients, key: i64, seed: u64) -> History {
    let mut run = Run {
        rng: ChaCha8Rng::seed_from_u64(seed),
        key,
        register: Value::Nil,
        operations: Vec::new(),
        idle: (0..clients.processes).collect(),
        next_process: clients.processes,
        reapply_probability: clients.reapply_probability,
    };
    let mut pending: Vec<Pending> = Vec::new();
    let mut started = 0;
    loop {
        let may_begin = started < clients.operations && !run.idle.is_empty();
        if may_begin && (pending.is_empty() || run.rng.random_bool(clients.start_probability)) {
            pending.push(run.invoke(clients));
            started += 1;
        } else if pending.is_empty() {
            return History::new(run.operations);
        } else {
            let chosen = run.rng.random_range(0..pending.len());
            let next = run.advance(pending.swap_remove(chosen));
            pending.extend(next);
        }
    }
}

struct Run {
    rng: ChaCha8Rng,
    key: i64,
    register: Value,
    operations: Vec<Operation>,
    idle: Vec<u64>,
    next_process: u64,
    reapply_probability: f64,
}

impl Run {
    fn invoke(&mut self, clients: Clients) -> Pending {
        let process = self.idle.remove(self.rng.random_range(0..self.idle.len()));
        let mut value = || Value::from(self.rng.random_range(0..clients.values));
        let (f, argument) = match (value(), value()) {
            (from, to) if self.rng.random_bool(0.3) => ("cas", Value::vector([from, to])),
            (to, _) if self.rng.random_bool(0.3) => ("write", to),
            _ => ("read", Value::Nil),
        };
        let stage = match self.rng.random_bool(clients.unanswered) {
            true if self.rng.random_bool(0.5) => Stage::Lost,
            unanswered => Stage::Waiting {
                answered: !unanswered,
            },
        };
        self.record(process, Kind::Invoke, f, argument.clone());
        Pending {
            process,
            f,
            argument,
            stage,
        }
    }

    /// Advances an operation by one stage. Returns `None` once the operation is finished.
    fn advance(&mut self, op: Pending) -> Option<Pending> {
        let Pending {
            process,
            f,
            argument,
            stage,
        } = op;
        let stage = match stage {
            Stage::Waiting { answered: true } => {
                let (kind, value) = self.take_effect(f, &argument);
                Stage::Done(kind, value)
            }
            Stage::Waiting { answered: false } => {
                self.give_up(process, f, argument.clone());
                Stage::Late
            }
            Stage::Done(kind, value) => {
                self.record(process, kind, f, value);
                self.idle.push(process);
                return None;
            }
            Stage::Lost => {
                self.give_up(process, f, argument);
                return None;
            }
            // Usually keep waiting, so that some operations take effect much later.
            Stage::Late if self.rng.random_bool(0.8) => Stage::Late,
            Stage::Late => {
                self.take_effect(f, &argument);
                if !self.rng.random_bool(self.reapply_probability) {
                    return None;
                }
                Stage::Late
            }
        };
        Some(Pending {
            process,
            f,
            argument,
            stage,
        })
    }

    fn take_effect(&mut self, f: &str, argument: &Value) -> (Kind, Value) {
        match (f, argument.as_seq()) {
            ("read", _) => return (Kind::Ok, self.register.clone()),
            ("cas", Some([from, to])) if *from == self.register => self.register = to.clone(),
            ("cas", _) => return (Kind::Fail, argument.clone()),
            _ => self.register = argument.clone(),
        }
        (Kind::Ok, argument.clone())
    }

    /// Records a timeout. The client continues as a new process.
    fn give_up(&mut self, process: u64, f: &'static str, argument: Value) {
        self.record(process, Kind::Info, f, argument);
        self.idle.push(self.next_process);
        self.next_process += 1;
    }

    fn record(&mut self, process: u64, kind: Kind, f: &'static str, argument: Value) {
        self.operations.push(Operation {
            index: 0,
            time: Duration::from_millis(self.operations.len() as u64),
            kind,
            process: Process::Client(process),
            f: Cow::Borrowed(f),
            value: Value::Vector([Value::from(self.key), argument].into()),
            error: None,
            exception: None,
            extra: Vec::new(),
        });
    }
}

/// Returns a copy of the history in which a random read returns a random value below `values`.
/// Returns `None` if the history has no successful read.
pub(super) fn misread(history: &History, values: i64, seed: u64) -> Option<History> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let reads: Vec<usize> = history
        .iter()
        .filter(|op| op.kind == Kind::Ok && op.f == "read")
        .map(|op| op.index)
        .collect();
    let chosen = *reads.get(rng.random_range(0..reads.len().max(1)))?;
    let invalid = Value::from(rng.random_range(0..values));
    let mutated = history.iter().cloned().map(|mut op| {
        if op.index == chosen {
            let key = op.value.as_seq().and_then(|pair| pair.first().cloned());
            op.value = Value::vector([key.unwrap_or_default(), invalid.clone()]);
        }
        op
    });
    Some(History::new(mutated))
}
