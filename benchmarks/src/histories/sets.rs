//! Simulated grow-only sets.

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{Request, Service};

/// A correct set. Reads are rare, because each returns all elements.
pub struct Complete {
    add: &'static str,
    requests: usize,
    operations_per_read: usize,
    elements: Vec<Value>,
    has_final_read: bool,
}

impl Complete {
    /// Creates a set whose insert function is named `add`. Five reads are spread over the operations.
    pub fn new(add: &'static str, operations: usize) -> Complete {
        Complete {
            add,
            requests: 0,
            operations_per_read: operations.div_ceil(5),
            elements: Vec::new(),
            has_final_read: false,
        }
    }
}

impl Service for Complete {
    fn next_request(&mut self, _: usize, _: &mut Rng) -> Request {
        self.requests += 1;
        match self.requests.is_multiple_of(self.operations_per_read) {
            true => Request::new("read", Value::Nil),
            false => Request::new(self.add, self.requests),
        }
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        if request.f == "read" {
            return (Kind::Ok, Value::Vector(self.elements.as_slice().into()));
        }
        self.elements.push(request.argument.clone());
        (Kind::Ok, request.argument.clone())
    }

    fn final_request(&mut self) -> Option<Request> {
        let has_final_read = std::mem::replace(&mut self.has_final_read, true);
        (!has_final_read).then(|| Request::new("read", Value::Nil))
    }
}

/// A set that keeps only its four latest elements.
#[derive(Default)]
pub struct Forgetful {
    requests: usize,
    elements: Vec<Value>,
}

impl Service for Forgetful {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        self.requests += 1;
        match rng.one_in(2) {
            true => Request::new("read", Value::Nil),
            false => Request::new("add", self.requests),
        }
    }

    fn apply(&mut self, _: usize, request: &Request, _: &mut Rng) -> (Kind, Value) {
        if request.f == "read" {
            return (Kind::Ok, Value::Vector(self.elements.as_slice().into()));
        }
        if self.elements.len() == 4 {
            self.elements.remove(0);
        }
        self.elements.push(request.argument.clone());
        (Kind::Ok, request.argument.clone())
    }
}
