//! Checks linearizability for any object that you can describe with a sequential model.
//!
//! A [`Model`] specifies an object by its initial state and a step function. The step function
//! takes a state and an operation (a request with its response), and returns the possible next
//! states. A test records its clients' requests and responses in a [`Recorder`]. The recorder then
//! searches for an order of all operations that explains every response:
//!
//! ```
//! # use eddy_checkers as eddy_judge;
//! use std::collections::VecDeque;
//! use std::sync::Mutex;
//!
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Request { Push(u32), Pop }
//!
//! /// A queue. An operation is a request and its response, which is `None` if no response arrived.
//! /// The inner `Option` is the item that was popped, if any.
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
//!         // A request without a response may have had any result.
//!         if response.is_none_or(|response| response == popped) { vec![next] } else { vec![] }
//!     }
//! }
//!
//! let queue = Mutex::new(VecDeque::new());
//! let history = Recorder::new();
//! std::thread::scope(|threads| {
//!     for process in 0..4 {
//!         let queue = &queue;
//!         let history = &history;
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
//! [`complete`](Recorder::complete) when it receives the reply. If the request times out, the
//! client does not call `complete`. The checker then assumes that the request may take effect at
//! any later time, or never.
//!
//! ```
//! # use eddy_checkers as eddy_judge;
//! use eddy_judge::check::Verdict;
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Request { Get(&'static str), Put(&'static str, u32) }
//!
//! /// The value of one key in a key-value store.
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
//! // In this example, `send` is a stub that loses every write, so the history is invalid.
//! assert_eq!(judgement.verdict(), Verdict::Invalid);
//! println!("{judgement}");
//! ```
//!
//! If you recorded the operations without a `Recorder`, pass them to the function [`judge`]. It
//! also lets you choose when the search gives up.
//!
//! The `lin-kv` workload does not use this module. It uses [`linearizable`](super::linearizable),
//! which has a faster search that supports only registers.

mod answer;
mod call_index;
mod effects;
mod judgement;
mod recorder;
mod search;

#[cfg(test)]
mod tests;

pub use answer::minimize;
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

    /// Returns the possible states after applying `op` to `state`. The vector is empty if the
    /// result recorded in `op` is impossible in `state`. The vector has several elements if `op`
    /// can lead to several different states.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Vec<Self::State>;

    /// Returns whether `op` is read-only. Identifying read-only operations makes the search much
    /// faster.
    fn is_read(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Returns whether `unanswered`, an operation that never got a response, could have influenced
    /// the result of `op`. The search ignores an unanswered operation that cannot have influenced
    /// any result. An example is an unanswered enqueue whose item was never dequeued.
    fn may_explain(&self, _unanswered: &Self::Op, _op: &Self::Op) -> bool {
        true
    }
}

/// An operation with its invocation and return times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<Op> {
    /// The operation with its result.
    pub op: Op,
    /// The invocation time. This can be a logical time, such as an index in the history.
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
    /// The calls are not linearizable. The field is the index of the call at which the search got
    /// stuck: the earliest-returning call that cannot be linearized.
    Stuck(usize),
    /// The search reached its limit on visited states before it found a verdict.
    Undecided,
}

/// Decides whether the calls are linearizable. Each call must take effect between its invocation
/// and its return, and the resulting order must produce all recorded results. `budget` is the
/// maximum number of search states to visit.
///
/// [`judge`] gives more detail: it returns the linearization or a small counterexample. It is also
/// faster when many calls are unanswered, because it treats calls with equal operations as
/// interchangeable.
pub fn linearize<M: Model>(model: &M, calls: &[Call<M::Op>], budget: usize) -> Outcome {
    let calls: Vec<Call<&M::Op>> = calls.iter().map(Call::as_ref).collect();
    // The third argument tests two operations for equality. It always returns `false` here, because
    // `M::Op` is not required to implement `PartialEq`.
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
