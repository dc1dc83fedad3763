//! Simulates a store of registers, one per key. After a fixed number of operations, the clients move on to a new key.

use std::collections::BTreeMap;

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{Request, Service};

/// The number of operations on each key.
const OPERATIONS_PER_KEY: u64 = 100;

/// A key-value store that holds one register per key.
pub(super) struct Registers {
    request_count: u64,
    /// The previous value and the current value of each key.
    values: BTreeMap<u64, [Value; 2]>,
    /// On average, one read out of this many returns the previous value. Zero disables stale reads.
    reads_per_stale_read: u64,
}

impl Registers {
    /// Creates an empty store. On average, one in `reads_per_stale_read` reads is stale. Zero disables stale reads.
    pub(super) fn new(reads_per_stale_read: u64) -> Registers {
        Registers {
            request_count: 0,
            values: BTreeMap::new(),
            reads_per_stale_read,
        }
    }
}

impl Service for Registers {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        let key = self.request_count / OPERATIONS_PER_KEY;
        self.request_count += 1;
        let with_key = |argument| Value::Vector([key.into(), argument].into());
        let mut sample_value = || Value::from(rng.below(5));
        let value = sample_value();
        let new_value = sample_value();
        match rng.below(6) {
            0 => Request::new("write", with_key(value)),
            1 | 2 => Request::new("cas", with_key(Value::Vector([value, new_value].into()))),
            _ => Request::new("read", with_key(Value::Nil)),
        }
    }

    fn apply(&mut self, _: usize, request: &Request, rng: &mut Rng) -> (Kind, Value) {
        let Some([key, argument]) = request.argument.as_seq() else {
            unreachable!("every request has a key and an argument");
        };
        let key_number = key.as_int().unwrap_or_default() as u64;
        let [previous, current] = self.values.entry(key_number).or_default();
        let is_stale = self.reads_per_stale_read > 0 && rng.one_in(self.reads_per_stale_read);
        let new_value = match (request.f, argument.as_seq()) {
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
        *previous = std::mem::replace(current, new_value.clone());
        (Kind::Ok, request.argument.clone())
    }

    fn ops_per_lost_response(&self) -> u64 {
        200
    }
}
