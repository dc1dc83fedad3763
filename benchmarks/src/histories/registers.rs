//! Simulated registers. Each is used for a fixed number of operations and then replaced.

use std::collections::BTreeMap;

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{Request, Service};

/// The number of operations on each key.
const OPERATIONS_PER_KEY: u64 = 100;

/// A key-value store.
pub struct Registers {
    requests: u64,
    /// The value of each key before and after its latest change.
    values: BTreeMap<u64, [Value; 2]>,
    /// One in this many reads returns the previous value. 0 disables stale reads.
    stale_one_in: u64,
}

impl Registers {
    /// Creates a store.
    pub fn new(stale_one_in: u64) -> Registers {
        Registers {
            requests: 0,
            values: BTreeMap::new(),
            stale_one_in,
        }
    }
}

impl Service for Registers {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        let key = self.requests / OPERATIONS_PER_KEY;
        self.requests += 1;
        let keyed = |argument| Value::Vector([key.into(), argument].into());
        let mut value = || Value::from(rng.below(5));
        let (a, b) = (value(), value());
        match rng.below(6) {
            0 => Request::new("write", keyed(a)),
            1 | 2 => Request::new("cas", keyed(Value::Vector([a, b].into()))),
            _ => Request::new("read", keyed(Value::Nil)),
        }
    }

    fn apply(&mut self, _: usize, request: &Request, rng: &mut Rng) -> (Kind, Value) {
        let Some([key, argument]) = request.argument.as_seq() else {
            unreachable!("every request has a key and an argument");
        };
        let number = key.as_int().unwrap_or_default() as u64;
        let [previous, current] = self.values.entry(number).or_default();
        let is_stale = self.stale_one_in > 0 && rng.one_in(self.stale_one_in);
        let to = match (request.f, argument.as_seq()) {
            ("read", _) => {
                let observed = if is_stale { previous } else { current };
                return (
                    Kind::Ok,
                    Value::Vector([key.clone(), observed.clone()].into()),
                );
            }
            ("cas", Some([from, to])) if from == current => to,
            ("cas", _) => return (Kind::Fail, request.argument.clone()),
            _ => argument,
        };
        *previous = std::mem::replace(current, to.clone());
        (Kind::Ok, request.argument.clone())
    }

    fn lost_one_in(&self) -> u64 {
        200
    }
}
