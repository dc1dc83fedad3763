//! Generates test histories by simulating clients of an atomic register. These histories are
//! linearizable by construction, because each operation takes effect at a random instant between
//! its invocation and its completion. To get invalid histories, set `reapply_probability` or call
//! `corrupt_one_read`.

use std::borrow::Cow;
use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};

/// The parameters of the simulated clients.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClientConfig {
    /// The number of concurrent clients.
    pub processes: u64,
    /// The total number of operations.
    pub operations: usize,
    /// The number of distinct values. Each value is sampled from `0..values`.
    pub values: i64,
    /// The fraction of operations that are never answered. Half of the unanswered operations still take effect,
    /// sometimes long after the client has timed out.
    pub unanswered_fraction: f64,
    /// The probability that a timed-out operation takes effect a second time. This simulates a bug.
    pub reapply_probability: f64,
    /// The probability of starting a new operation at each step. Otherwise the step advances a pending operation.
    pub start_probability: f64,
}

impl Default for ClientConfig {
    fn default() -> ClientConfig {
        ClientConfig {
            processes: 3,
            operations: 12,
            values: 3,
            unanswered_fraction: 0.1,
            reapply_probability: 0.0,
            start_probability: 0.5,
        }
    }
}

/// An operation in progress.
struct PendingOp {
    process: u64,
    f: &'static str,
    argument: Value,
    stage: Stage,
}

enum Stage {
    /// The operation has not taken effect yet, but it will. `will_reply` is true if the client will get a reply.
    Waiting { will_reply: bool },
    /// The operation has taken effect or failed, and the reply is in flight.
    Done(Kind, Value),
    /// The request was lost, so the operation has no effect and gets no reply.
    Lost,
    /// The client has timed out, but the operation will still take effect.
    Late,
}

/// Simulates clients that access one register, and returns their history. `key` is the register's key in the history.
pub(super) fn history(config: ClientConfig, key: i64, seed: u64) -> History {
    let mut simulation = Simulation {
        rng: ChaCha8Rng::seed_from_u64(seed),
        key,
        register: Value::Nil,
        operations: Vec::new(),
        idle_processes: (0..config.processes).collect(),
        next_process: config.processes,
        reapply_probability: config.reapply_probability,
    };
    let mut pending: Vec<PendingOp> = Vec::new();
    let mut started = 0;
    loop {
        let can_start = started < config.operations && !simulation.idle_processes.is_empty();
        if can_start && (pending.is_empty() || simulation.rng.random_bool(config.start_probability))
        {
            pending.push(simulation.invoke(config));
            started += 1;
        } else if pending.is_empty() {
            return History::new(simulation.operations);
        } else {
            let chosen_index = simulation.rng.random_range(0..pending.len());
            let next = simulation.advance(pending.swap_remove(chosen_index));
            pending.extend(next);
        }
    }
}

struct Simulation {
    rng: ChaCha8Rng,
    key: i64,
    register: Value,
    operations: Vec<Operation>,
    idle_processes: Vec<u64>,
    next_process: u64,
    reapply_probability: f64,
}

impl Simulation {
    fn invoke(&mut self, config: ClientConfig) -> PendingOp {
        let process = self
            .idle_processes
            .remove(self.rng.random_range(0..self.idle_processes.len()));
        let mut value = || Value::from(self.rng.random_range(0..config.values));
        let (f, argument) = match (value(), value()) {
            (from, to) if self.rng.random_bool(0.3) => ("cas", Value::vector([from, to])),
            (to, _) if self.rng.random_bool(0.3) => ("write", to),
            _ => ("read", Value::Nil),
        };
        let is_unanswered = self.rng.random_bool(config.unanswered_fraction);
        let stage = if is_unanswered && self.rng.random_bool(0.5) {
            Stage::Lost
        } else {
            Stage::Waiting {
                will_reply: !is_unanswered,
            }
        };
        self.record(process, Kind::Invoke, f, argument.clone());
        PendingOp {
            process,
            f,
            argument,
            stage,
        }
    }

    /// Advances an operation by one stage. Returns `None` once the operation is finished.
    fn advance(&mut self, op: PendingOp) -> Option<PendingOp> {
        let PendingOp {
            process,
            f,
            argument,
            stage,
        } = op;
        let stage = match stage {
            Stage::Waiting { will_reply: true } => {
                let (kind, value) = self.apply(f, &argument);
                Stage::Done(kind, value)
            }
            Stage::Waiting { will_reply: false } => {
                self.record_timeout(process, f, argument.clone());
                Stage::Late
            }
            Stage::Done(kind, value) => {
                self.record(process, kind, f, value);
                self.idle_processes.push(process);
                return None;
            }
            Stage::Lost => {
                self.record_timeout(process, f, argument);
                return None;
            }
            // Delay the operation again with probability 0.8, so that some operations take effect
            // much later.
            Stage::Late if self.rng.random_bool(0.8) => Stage::Late,
            Stage::Late => {
                self.apply(f, &argument);
                if !self.rng.random_bool(self.reapply_probability) {
                    return None;
                }
                Stage::Late
            }
        };
        Some(PendingOp {
            process,
            f,
            argument,
            stage,
        })
    }

    fn apply(&mut self, f: &str, argument: &Value) -> (Kind, Value) {
        match (f, argument.as_seq()) {
            ("read", _) => return (Kind::Ok, self.register.clone()),
            ("cas", Some([from, to])) if *from == self.register => self.register = to.clone(),
            ("cas", _) => return (Kind::Fail, argument.clone()),
            _ => self.register = argument.clone(),
        }
        (Kind::Ok, argument.clone())
    }

    /// Records a timeout. As in Jepsen, the client then continues under a new process ID.
    fn record_timeout(&mut self, process: u64, f: &'static str, argument: Value) {
        self.record(process, Kind::Info, f, argument);
        self.idle_processes.push(self.next_process);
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

/// Copies the history, and replaces the result of one random read with a random value from `0..value_count`. Returns
/// `None` if the history has no successful read.
pub(super) fn corrupt_one_read(history: &History, value_count: i64, seed: u64) -> Option<History> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let reads: Vec<usize> = history
        .iter()
        .filter(|op| op.kind == Kind::Ok && op.f == "read")
        .map(|op| op.index)
        .collect();
    let chosen_index = *reads.get(rng.random_range(0..reads.len().max(1)))?;
    let random_value = Value::from(rng.random_range(0..value_count));
    let mutated = history.iter().cloned().map(|mut op| {
        if op.index == chosen_index {
            let key = op.value.as_seq().and_then(|pair| pair.first().cloned());
            op.value = Value::vector([key.unwrap_or_default(), random_value.clone()]);
        }
        op
    });
    Some(History::new(mutated))
}
