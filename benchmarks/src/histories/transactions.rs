//! Simulated transactions over lists and registers.

use std::collections::BTreeMap;

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::{KeyPool, Rng};
use super::{Request, Service};

const KEY_COUNT: u64 = 10;
const MAX_WRITES_PER_KEY: u64 = 16;

/// Generates a transaction of 1 to 4 micro-operations. `write_function` is the name of the write micro-operation, such
/// as `append`.
fn generate_txn(pool: &mut KeyPool, write_function: &str, rng: &mut Rng) -> Request {
    let micro_ops = (0..=rng.below(4)).map(|_| {
        let (f, key, value) = if rng.one_in(2) {
            ("r", pool.sample_read(rng), Value::Nil)
        } else {
            let (key, value) = pool.sample_write(rng);
            (write_function, key, value.into())
        };
        Value::Vector([Value::keyword(f), key.into(), value].into())
    });
    Request::new("txn", Value::Vector(micro_ops.collect()))
}

/// Executes the micro-operations of a transaction in order. `apply_op(key, value)` executes one micro-operation and
/// returns the result. `value` is the value to write, or `nil` for a read.
fn execute_txn(request: &Request, mut apply_op: impl FnMut(u64, &Value) -> Value) -> (Kind, Value) {
    let micro_ops = request
        .argument
        .as_seq()
        .unwrap_or_default()
        .iter()
        .map(|micro_op| {
            let Some([f, key, value]) = micro_op.as_seq() else {
                unreachable!("a micro-operation has a function, a key and a value");
            };
            let value = apply_op(key.as_int().unwrap_or_default() as u64, value);
            Value::Vector([f.clone(), key.clone(), value].into())
        });
    (Kind::Ok, Value::Vector(micro_ops.collect()))
}

/// A transactional store of append-only lists.
pub(super) struct Lists {
    pool: KeyPool,
    lists: BTreeMap<u64, Vec<Value>>,
    /// On average, one in this many reads is stale: it omits the last one or two elements of the list. Zero disables
    /// stale reads.
    reads_per_stale_read: u64,
}

impl Lists {
    /// Creates an empty store. On average, one in `reads_per_stale_read` reads is stale. Zero disables stale reads.
    pub(super) fn new(reads_per_stale_read: u64) -> Lists {
        Lists {
            pool: KeyPool::new(KEY_COUNT, MAX_WRITES_PER_KEY),
            lists: BTreeMap::new(),
            reads_per_stale_read,
        }
    }
}

impl Service for Lists {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        generate_txn(&mut self.pool, "append", rng)
    }

    fn apply(&mut self, _: usize, request: &Request, rng: &mut Rng) -> (Kind, Value) {
        execute_txn(request, |key, value| {
            let list = self.lists.entry(key).or_default();
            if value.is_nil() {
                let is_stale =
                    self.reads_per_stale_read > 0 && rng.one_in(self.reads_per_stale_read);
                let omitted_count = if is_stale { 1 + rng.below(2) } else { 0 };
                let visible_length = list.len().saturating_sub(omitted_count as usize);
                return Value::Vector(list[..visible_length].into());
            }
            list.push(value.clone());
            value.clone()
        })
    }

    fn ops_per_lost_response(&self) -> u64 {
        1000
    }
}

/// A transactional store of read-write registers.
pub(super) struct Registers {
    pool: KeyPool,
    values: BTreeMap<u64, Value>,
}

impl Registers {
    /// Creates empty registers.
    pub(super) fn new() -> Registers {
        Registers {
            pool: KeyPool::new(KEY_COUNT, MAX_WRITES_PER_KEY),
            values: BTreeMap::new(),
        }
    }
}

impl Service for Registers {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        generate_txn(&mut self.pool, "w", rng)
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        execute_txn(request, |key, value| {
            let register = self.values.entry(key).or_default();
            if !value.is_nil() {
                *register = value.clone();
            }
            register.clone()
        })
    }

    fn ops_per_lost_response(&self) -> u64 {
        1000
    }
}
