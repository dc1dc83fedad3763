//! Simulated transactions over lists and registers.

use std::collections::BTreeMap;

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::{Pool, Rng};
use super::{Request, Service};

/// Generates a transaction of 1 to 4 steps. `write` is the name of the write step.
fn generate(pool: &mut Pool, write: &str, rng: &mut Rng) -> Request {
    let steps = (0..=rng.below(4)).map(|_| {
        let (f, key, value) = match rng.one_in(2) {
            true => ("r", pool.read(rng), Value::Nil),
            false => {
                let (key, value) = pool.write(rng);
                (write, key, value.into())
            }
        };
        Value::Vector([Value::keyword(f), key.into(), value].into())
    });
    Request::new("txn", Value::Vector(steps.collect()))
}

/// Executes the steps of a transaction in order. `perform` takes a key and the value to write, or
/// `nil` for a read, and returns the step's result.
fn perform(request: &Request, mut perform: impl FnMut(u64, &Value) -> Value) -> (Kind, Value) {
    let steps = request.argument.as_seq().unwrap_or_default().iter();
    let steps = steps.map(|step| {
        let Some([f, key, value]) = step.as_seq() else {
            unreachable!("a step has a function, a key and a value");
        };
        let value = perform(key.as_int().unwrap_or_default() as u64, value);
        Value::Vector([f.clone(), key.clone(), value].into())
    });
    (Kind::Ok, Value::Vector(steps.collect()))
}

/// Lists that transactions read and append to.
pub struct Lists {
    pool: Pool,
    lists: BTreeMap<u64, Vec<Value>>,
    /// One in this many reads misses up to two of the latest elements. 0 disables stale reads.
    stale_one_in: u64,
}

impl Lists {
    /// Creates empty lists.
    pub fn new(stale_one_in: u64) -> Lists {
        Lists {
            pool: Pool::new(10, 16),
            lists: BTreeMap::new(),
            stale_one_in,
        }
    }
}

impl Service for Lists {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        generate(&mut self.pool, "append", rng)
    }

    fn apply(&mut self, _: usize, request: &Request, rng: &mut Rng) -> (Kind, Value) {
        perform(request, |key, value| {
            let list = self.lists.entry(key).or_default();
            if value.is_nil() {
                let is_stale = self.stale_one_in > 0 && rng.one_in(self.stale_one_in);
                let missed = if is_stale { 1 + rng.below(2) } else { 0 };
                let visible_length = list.len().saturating_sub(missed as usize);
                return Value::Vector(list[..visible_length].into());
            }
            list.push(value.clone());
            value.clone()
        })
    }

    fn lost_one_in(&self) -> u64 {
        1000
    }
}

/// Registers that transactions read and write.
pub struct Registers {
    pool: Pool,
    values: BTreeMap<u64, Value>,
}

impl Registers {
    /// Creates empty registers.
    pub fn new() -> Registers {
        Registers {
            pool: Pool::new(10, 16),
            values: BTreeMap::new(),
        }
    }
}

impl Service for Registers {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        generate(&mut self.pool, "w", rng)
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        perform(request, |key, value| {
            let register = self.values.entry(key).or_default();
            if !value.is_nil() {
                *register = value.clone();
            }
            register.clone()
        })
    }

    fn lost_one_in(&self) -> u64 {
        1000
    }
}
