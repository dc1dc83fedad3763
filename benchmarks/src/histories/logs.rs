//! Simulated append-only logs for the kafka workload.

use std::collections::BTreeMap;
use std::sync::Arc;

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::{KeyPool, Rng};
use super::{CLIENTS, Request, Service};

/// The maximum number of messages per key in one poll.
const POLL_LIMIT: usize = 100;

/// When a client is assigned a new key, it starts reading this many messages before the end of the key's log.
const BACKLOG: usize = 4;

/// The logs of all keys, and each client's position in them.
pub(super) struct Logs {
    pool: KeyPool,
    /// The log of each key, indexed by offset. A key's messages are the numbers 1, 2, 3, and so on.
    logs: BTreeMap<u64, Vec<u64>>,
    /// For each client, the next offset to poll for every assigned key.
    positions: Vec<BTreeMap<u64, usize>>,
    final_phase: FinalPhase,
}

/// The state of the final phase, in which client 0 reads all logs from the beginning. Each variant says what the client
/// does next.
enum FinalPhase {
    Assign,
    Poll,
    Done,
}

impl Logs {
    /// Creates empty logs.
    pub(super) fn new() -> Logs {
        Logs {
            // The pool has 4 active keys at a time, and allows 1,024 writes per key.
            pool: KeyPool::new(4, 1024),
            logs: BTreeMap::new(),
            positions: vec![BTreeMap::new(); CLIENTS],
            final_phase: FinalPhase::Assign,
        }
    }

    fn assign(&mut self, client: usize, keys: &[Value]) {
        let positions = &mut self.positions[client];
        // In the final phase, start every key at offset 0. The state is already `Poll` here, because `final_request`
        // advances the state when it creates the `assign` request.
        if let FinalPhase::Poll = self.final_phase {
            *positions = self.logs.keys().map(|&key| (key, 0)).collect();
            return;
        }
        let old_positions = std::mem::take(positions);
        for key in keys {
            let key = key_from_value(key);
            let end = self.logs.get(&key).map_or(0, Vec::len);
            let old_position = old_positions.get(&key).copied();
            positions.insert(key, old_position.unwrap_or(end.saturating_sub(BACKLOG)));
        }
    }

    fn poll(&mut self, client: usize) -> Value {
        let mut records_by_key = Vec::new();
        for (key, next_offset) in &mut self.positions[client] {
            let log = self.logs.get(key).map_or_default(Vec::as_slice);
            let end = log.len().min(*next_offset + POLL_LIMIT);
            if *next_offset < end {
                let pairs = (*next_offset..end)
                    .map(|offset| Value::Vector([offset.into(), log[offset].into()].into()));
                records_by_key.push((key_to_value(*key), Value::Vector(pairs.collect())));
                *next_offset = end;
            }
        }
        single_op_txn([
            Value::keyword("poll"),
            Value::Map(records_by_key.into_iter().collect()),
        ])
    }

    fn send(&mut self, request: &Request) -> Value {
        let micro_ops = request.argument.as_seq().unwrap_or_default();
        let Some([f, key, message]) = micro_ops.first().and_then(Value::as_seq) else {
            unreachable!("a send has a key and a message");
        };
        let log = self.logs.entry(key_from_value(key)).or_default();
        log.push(message.as_int().unwrap_or_default() as u64);
        let record = Value::Vector([(log.len() - 1).into(), message.clone()].into());
        single_op_txn([f.clone(), key.clone(), record])
    }
}

impl Service for Logs {
    fn next_request(&mut self, client: usize, rng: &mut Rng) -> Request {
        if self.positions[client].is_empty() || rng.one_in(64) {
            let key = self.pool.sample_read(rng);
            return Request::new("assign", Value::Vector([key_to_value(key)].into()));
        }
        if rng.one_in(2) {
            return Request::new("poll", single_op_txn([Value::keyword("poll")]));
        }
        let (key, message) = self.pool.sample_write(rng);
        Request::new(
            "send",
            single_op_txn([Value::keyword("send"), key_to_value(key), message.into()]),
        )
    }

    fn apply(&mut self, client: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        let value = match request.f {
            "assign" => {
                self.assign(client, request.argument.as_seq().unwrap_or_default());
                request.argument.clone()
            }
            "poll" => self.poll(client),
            _ => self.send(request),
        };
        (Kind::Ok, value)
    }

    fn ops_per_lost_response(&self) -> u64 {
        1000
    }

    fn on_client_restart(&mut self, client: usize) {
        self.positions[client].clear();
    }

    fn final_request(&mut self) -> Option<Request> {
        match self.final_phase {
            FinalPhase::Assign => {
                self.final_phase = FinalPhase::Poll;
                let keys = self.logs.keys().map(|&key| key_to_value(key));
                Some(Request::new("assign", Value::Vector(keys.collect())))
            }
            FinalPhase::Poll => {
                let is_at_end =
                    |(key, next_offset): (&u64, &usize)| self.logs[key].len() == *next_offset;
                if self.positions[0].iter().all(is_at_end) {
                    self.final_phase = FinalPhase::Done;
                }
                Some(Request::new(
                    "poll",
                    single_op_txn([Value::keyword("poll")]),
                ))
            }
            FinalPhase::Done => None,
        }
    }
}

/// Returns a transaction with a single micro-operation.
fn single_op_txn(parts: impl Into<Arc<[Value]>>) -> Value {
    Value::Vector([Value::Vector(parts.into())].into())
}

fn key_to_value(key: u64) -> Value {
    key.to_string().into()
}

fn key_from_value(key: &Value) -> u64 {
    key.as_str()
        .and_then(|key| key.parse().ok())
        .unwrap_or_default()
}
