//! Checks linearizability for any object that you can describe with a sequential model.
//!
//! A [`Model`] specifies an object by its initial state and a step function. Given a state and an
//! operation with its result, the step function returns the possible next states. A test records
//! its clients' requests and responses in a [`Recorder`], which then searches for an order of all
//! operations that explains every response:
//!
//! ```
//! use std::collections::VecDeque;
//! use std::sync::Mutex;
//!
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Request { Push(u32), Pop }
//!
//! /// A queue. An operation is a request with its response, if there is one.
//! struct Queue;
//!
//! impl Model for Queue {
//!     type State = VecDeque<u32>;
//!     type Op = (Request, Option<Option<u32>>);
//!
//!     fn initial(&self) -> VecDeque<u32> {
//!         VecDeque::new()
//!     }
//!
//!     fn step(&self, state: &VecDeque<u32>, (request, response): &Self::Op) -> Vec<VecDeque<u32>> {
//!         let mut next = state.clone();
//!         let popped = match request {
//!             Request::Push(item) => { next.push_back(*item); None }
//!             Request::Pop => next.pop_front(),
//!         };
//!         // An unanswered call may have had any result.
//!         if response.is_none_or(|response| response == popped) { vec![next] } else { vec![] }
//!     }
//! }
//!
//! let queue = Mutex::new(VecDeque::new());
//! let history = Recorder::new();
//! std::thread::scope(|threads| {
//!     for process in 0..4 {
//!         let (queue, history) = (&queue, &history);
//!         threads.spawn(move || for item in 0..50 {
//!             history.invoke(process, Request::Push(item));
//!             queue.lock().unwrap().push_back(item);
//!             history.complete(process, None);
//!             history.invoke(process, Request::Pop);
//!             let popped = queue.lock().unwrap().pop_front();
//!             history.complete(process, popped);
//!         });
//!     }
//! });
//! history.check(&Queue).assert_valid();
//! ```
//!
//! The recorder needs neither threads nor a clock, so it also works in a simulator. Each simulated
//! client calls [`invoke`](Recorder::invoke) before it sends a request, and
//! [`complete`](Recorder::complete) when it receives the reply. A client that times out records
//! nothing more, and its request may take effect at any later time, or never.
//!
//! ```
//! use eddy_judge::check::Verdict;
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Request { Get(&'static str), Put(&'static str, u32) }
//!
//! /// One key of a store.
//! struct Register;
//!
//! impl Model for Register {
//!     type State = Option<u32>;
//!     type Op = (Request, Option<Option<u32>>);
//!
//!     fn initial(&self) -> Option<u32> {
//!         None
//!     }
//!
//!     fn step(&self, state: &Option<u32>, (request, response): &Self::Op) -> Vec<Option<u32>> {
//!         match request {
//!             Request::Put(_, value) => vec![Some(*value)],
//!             Request::Get(_) if response.is_none_or(|seen| seen == *state) => vec![*state],
//!             Request::Get(_) => vec![],
//!         }
//!     }
//!
//!     fn is_read(&self, (request, _): &Self::Op) -> bool {
//!         matches!(request, Request::Get(_))
//!     }
//! }
//!
//! # async fn send(_: &Request) -> Result<Option<u32>, std::io::Error> { Ok(None) }
//! /// A client, running under `turmoil`, `madsim` or any other simulator.
//! async fn client(process: u64, requests: Vec<Request>, history: &Recorder<Request, Option<u32>>) {
//!     for request in requests {
//!         history.invoke(process, request.clone());
//!         if let Ok(reply) = send(&request).await {
//!             history.complete(process, reply);
//!         }
//!     }
//! }
//!
//! let history = Recorder::new();
//! # let run = async {
//! client(0, vec![Request::Put("x", 1), Request::Get("x")], &history).await;
//! # };
//! # let mut run = std::pin::pin!(run);
//! # let _ = run.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop()));
//! # use std::future::Future;
//! // Each key is a separate object.
//! let judgement = history.check_by_key(&Register, |request| match request {
//!     Request::Get(key) | Request::Put(key, _) => *key,
//! });
//! // The mock store loses every write.
//! assert_eq!(judgement.verdict(), Verdict::Invalid);
//! println!("{judgement}");
//! ```
//!
//! The function [`judge`] checks calls that were recorded without a `Recorder`, and lets you choose
//! when the search gives up. The `lin-kv` workload uses module
//! [`linearizable`](super::linearizable) instead, whose search is specialized for registers and
//! faster.

mod answer;
mod call_index;
mod effects;
mod judgement;
mod recorder;
mod search;

#[cfg(test)]
mod tests;

pub(crate) use answer::minimize;
pub use answer::{Answer, judge};
pub use judgement::Judgement;
pub use recorder::{Event, Recorder};

use search::{SearchResult, search};

/// The sequential specification of an object.
pub trait Model {
    /// A state of the object.
    type State: Clone + Ord;
    /// An operation together with its result, if the result is known.
    type Op;

    /// Returns the state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the possible states after applying `op` to `state`. The vector is empty if `op`
    /// cannot have this result in `state`. It has several elements if the operation and its result
    /// do not determine the next state.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Vec<Self::State>;

    /// Returns whether `op` never changes the state. Identifying read-only operations makes the
    /// search much faster.
    fn is_read(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Returns whether `unanswered`, a call that never got a response, could have influenced the
    /// result of `op`. The search ignores an unanswered call if it could not have influenced any
    /// result. In a queue, for example, the search can ignore an enqueue whose item was never
    /// dequeued.
    fn may_explain(&self, _unanswered: &Self::Op, _op: &Self::Op) -> bool {
        true
    }
}

/// An operation with its invocation and return times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<Op> {
    /// The operation with its result.
    pub op: Op,
    /// The invocation time, such as an index in the history.
    pub invoked: usize,
    /// The return time, or `None` if the call never returned. Such an *unanswered* call may take
    /// effect at any time after its invocation, or never.
    pub returned: Option<usize>,
}

/// The outcome of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The calls are linearizable.
    Linearizable,
    /// The calls are not linearizable. Contains the index of the first call, in return order, that
    /// cannot be linearized.
    Stuck(usize),
    /// The budget ran out before the search reached a verdict.
    Undecided,
}

/// Decides whether the calls can be ordered so that each has its recorded result and takes effect
/// between its invocation and its return. `budget` limits the number of visited configurations
/// (search states).
///
/// Unlike this function, [`judge`] returns the linearization or a small counterexample. `judge`
/// also detects equal operations, so it is faster when many calls are unanswered.
pub fn linearize<M: Model>(model: &M, calls: &[Call<M::Op>], budget: usize) -> Outcome {
    let calls: Vec<Call<&M::Op>> = calls.iter().map(Call::as_ref).collect();
    match search(model, &calls, &|_, _| false, &mut |visited| {
        visited < budget
    }) {
        SearchResult::Order(_) => Outcome::Linearizable,
        SearchResult::Stuck { call, .. } => Outcome::Stuck(call),
        SearchResult::Stopped { .. } => Outcome::Undecided,
    }
}

impl<Op> Call<Op> {
    fn as_ref(&self) -> Call<&Op> {
        Call {
            op: &self.op,
            invoked: self.invoked,
            returned: self.returned,
        }
    }
}
