//! Two simulated services: a counter and an ID generator. The checker benchmark uses them to generate histories.

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{CLIENTS, Request, Service};

/// A correct counter that supports positive and negative deltas.
#[derive(Default)]
pub(super) struct Counter {
    sum: i64,
    final_read_count: usize,
}

impl Service for Counter {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        if rng.one_in(2) {
            Request::new("read", Value::Nil)
        } else {
            Request::new("add", rng.below(10) as i64 - 5)
        }
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        if request.f == "read" {
            return (Kind::Ok, self.sum.into());
        }
        self.sum += request.argument.as_int().unwrap_or(0);
        (Kind::Ok, request.argument.clone())
    }

    fn ops_per_lost_response(&self) -> u64 {
        200
    }

    /// Returns one final read for each client, and then `None`.
    fn final_request(&mut self) -> Option<Request> {
        self.final_read_count += 1;
        (self.final_read_count <= CLIENTS).then(|| Request::new("read", Value::Nil))
    }
}

/// A correct generator of unique IDs. The field is the number of IDs issued so far.
#[derive(Default)]
pub(super) struct IdGenerator(u64);

impl Service for IdGenerator {
    fn next_request(&mut self, _: usize, _: &mut Rng) -> Request {
        Request::new("generate", Value::Nil)
    }

    fn apply(&mut self, _: usize, _: &Request, _: &mut Rng) -> (Kind, Value) {
        self.0 += 1;
        // Scramble the IDs, because a real cluster does not issue IDs in ascending order. Multiplying by an odd number
        // creates no duplicates. The shift makes the ID fit in an `i64`. Even after the shift, the first 10^18 IDs are
        // distinct.
        let id = self.0.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 1;
        (Kind::Ok, id.into())
    }
}
