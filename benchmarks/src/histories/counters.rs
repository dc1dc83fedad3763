//! Simulated counter and ID services.

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{CLIENTS, Request, Service};

/// A counter.
#[derive(Default)]
pub struct Counter {
    sum: i64,
    final_reads: usize,
}

impl Service for Counter {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        match rng.one_in(2) {
            true => Request::new("read", Value::Nil),
            false => Request::new("add", rng.below(10) as i64 - 5),
        }
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        if request.f == "read" {
            return (Kind::Ok, self.sum.into());
        }
        self.sum += request.argument.as_int().unwrap_or(0);
        (Kind::Ok, request.argument.clone())
    }

    fn lost_one_in(&self) -> u64 {
        200
    }

    fn final_request(&mut self) -> Option<Request> {
        self.final_reads += 1;
        (self.final_reads <= CLIENTS).then(|| Request::new("read", Value::Nil))
    }
}

/// A source of unique IDs.
#[derive(Default)]
pub struct Ids(u64);

impl Service for Ids {
    fn next_request(&mut self, _: usize, _: &mut Rng) -> Request {
        Request::new("generate", Value::Nil)
    }

    fn apply(&mut self, _: usize, _: &Request, _: &mut Rng) -> (Kind, Value) {
        self.0 += 1;
        // Scramble the IDs, because IDs from different nodes are unordered. Multiplying by an odd
        // number is a bijection, so it creates no duplicates.
        let id = self.0.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 1;
        (Kind::Ok, id.into())
    }
}
