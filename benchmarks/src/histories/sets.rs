//! Simulated grow-only sets.

use eddy::edn::Value;
use eddy::history::Kind;

use super::pool::Rng;
use super::{Request, Service};

/// A correct set. Its clients rarely read it, because each read returns all elements.
pub(super) struct CorrectSet {
    add_function: &'static str,
    request_count: usize,
    operations_per_read: usize,
    elements: Vec<Value>,
    is_final_read_sent: bool,
}

impl CorrectSet {
    /// Creates an empty set. `add_function` is the name of the add operation in the history. The history will have
    /// `operation_count` operations, including about five evenly spaced reads.
    pub(super) fn new(add_function: &'static str, operation_count: usize) -> CorrectSet {
        CorrectSet {
            add_function,
            request_count: 0,
            operations_per_read: operation_count.div_ceil(5),
            elements: Vec::new(),
            is_final_read_sent: false,
        }
    }
}

impl Service for CorrectSet {
    fn next_request(&mut self, _: usize, _: &mut Rng) -> Request {
        self.request_count += 1;
        if self.request_count.is_multiple_of(self.operations_per_read) {
            Request::new("read", Value::Nil)
        } else {
            Request::new(self.add_function, self.request_count)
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
        let was_sent = std::mem::replace(&mut self.is_final_read_sent, true);
        (!was_sent).then(|| Request::new("read", Value::Nil))
    }
}

/// A set that keeps only the four most recently added elements.
#[derive(Default)]
pub(super) struct LossySet {
    request_count: usize,
    elements: Vec<Value>,
}

impl Service for LossySet {
    fn next_request(&mut self, _: usize, rng: &mut Rng) -> Request {
        self.request_count += 1;
        if rng.one_in(2) {
            Request::new("read", Value::Nil)
        } else {
            Request::new("add", self.request_count)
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
