//! Linearizability of any object that you can describe as a sequential model.
//!
//! An object is a [`Model`]: the state that it begins in, and the states that an operation with its result can
//! lead to. A test records what its clients asked and what they were answered, in a [`Recorder`], which then
//! looks for one order of all operations that explains every answer:
//!
//! ```
//! use std::collections::VecDeque;
//! use std::sync::Mutex;
//!
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Ask { Push(u32), Pop }
//!
//! /// A queue; an operation is what was asked, with the answer if there is one.
//! struct Queue;
//!
//! impl Model for Queue {
//!     type State = VecDeque<u32>;
//!     type Op = (Ask, Option<Option<u32>>);
//!
//!     fn initial(&self) -> VecDeque<u32> {
//!         VecDeque::new()
//!     }
//!
//!     fn step(&self, state: &VecDeque<u32>, (ask, answer): &Self::Op) -> Vec<VecDeque<u32>> {
//!         let mut next = state.clone();
//!         let popped = match ask {
//!             Ask::Push(item) => { next.push_back(*item); None }
//!             Ask::Pop => next.pop_front(),
//!         };
//!         // Without an answer, any will do.
//!         if answer.is_none_or(|answer| answer == popped) { vec![next] } else { vec![] }
//!     }
//! }
//!
//! let queue = Mutex::new(VecDeque::new());
//! let history = Recorder::new();
//! std::thread::scope(|threads| {
//!     for process in 0..4 {
//!         let (queue, history) = (&queue, &history);
//!         threads.spawn(move || for item in 0..50 {
//!             history.invoke(process, Ask::Push(item));
//!             queue.lock().unwrap().push_back(item);
//!             history.complete(process, None);
//!             history.invoke(process, Ask::Pop);
//!             let popped = queue.lock().unwrap().pop_front();
//!             history.complete(process, popped);
//!         });
//!     }
//! });
//! history.check(&Queue).assert_valid();
//! ```
//!
//! Nothing here needs threads or a clock, so a test in a simulator does the same: each simulated client calls
//! [`invoke`](Recorder::invoke) before it sends a request, and [`complete`](Recorder::complete) when it has the
//! reply. A client that gives up says nothing: its request may take effect at any later time, or never.
//!
//! ```
//! use eddy_judge::check::Verdict;
//! use eddy_judge::check::object::{Model, Recorder};
//!
//! #[derive(Clone, Debug, PartialEq)]
//! enum Ask { Get(&'static str), Put(&'static str, u32) }
//!
//! /// One key of a store.
//! struct Register;
//!
//! impl Model for Register {
//!     type State = Option<u32>;
//!     type Op = (Ask, Option<Option<u32>>);
//!
//!     fn initial(&self) -> Option<u32> {
//!         None
//!     }
//!
//!     fn step(&self, state: &Option<u32>, (ask, answer): &Self::Op) -> Vec<Option<u32>> {
//!         match ask {
//!             Ask::Put(_, value) => vec![Some(*value)],
//!             Ask::Get(_) if answer.is_none_or(|seen| seen == *state) => vec![*state],
//!             Ask::Get(_) => vec![],
//!         }
//!     }
//!
//!     fn is_read(&self, (ask, _): &Self::Op) -> bool {
//!         matches!(ask, Ask::Get(_))
//!     }
//! }
//!
//! # async fn request(_: &Ask) -> Result<Option<u32>, std::io::Error> { Ok(None) }
//! /// What each client does, under `turmoil`, `madsim` or any other simulator.
//! async fn client(process: u64, asks: Vec<Ask>, history: &Recorder<Ask, Option<u32>>) {
//!     for ask in asks {
//!         history.invoke(process, ask.clone());
//!         if let Ok(reply) = request(&ask).await {
//!             history.complete(process, reply);
//!         }
//!     }
//! }
//!
//! let history = Recorder::new();
//! # let run = async {
//! client(0, vec![Ask::Put("x", 1), Ask::Get("x")], &history).await;
//! # };
//! # let mut run = std::pin::pin!(run);
//! # let _ = run.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop()));
//! # use std::future::Future;
//! // Each key is an object of its own.
//! let judgement = history.check_by_key(&Register, |ask| match ask {
//!     Ask::Get(key) | Ask::Put(key, _) => *key,
//! });
//! // The stand-in for the store forgets what it was given.
//! assert_eq!(judgement.verdict(), Verdict::Invalid);
//! println!("{judgement}");
//! ```
//!
//! [`judge`] is the same for calls from elsewhere, with a limit of your own. The lin-kv workload has a faster
//! search, specialised on registers, in [`linearizable`](super::linearizable).

mod answer;
mod effects;
mod judgement;
mod layout;
mod recorder;
mod search;

#[cfg(test)]
mod tests;

pub(crate) use answer::without_needless;
pub use answer::{Answer, judge};
pub use judgement::Judgement;
pub use recorder::{Event, Recorder};

use search::{Found, search};

/// An object as a sequential specification.
pub trait Model {
    /// A state of the object.
    type State: Clone + Ord;
    /// An operation together with its result, or without one if it is unknown.
    type Op;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// The states in which `op` may leave the object, given its result. None if `op` cannot have
    /// this result in `state`; several if the result does not determine the state.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Vec<Self::State>;

    /// Whether `op` leaves every state as it is. The search is much faster if it knows which operations
    /// only read.
    fn is_read(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Whether `op` may have its result only because `unanswered`, a call without an answer, took effect
    /// before it. The search leaves out unanswered calls that explain nothing: in a queue, those that added
    /// what no call took out.
    fn may_explain(&self, _unanswered: &Self::Op, _op: &Self::Op) -> bool {
        true
    }
}

/// A call of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<Op> {
    /// The operation with its result.
    pub op: Op,
    /// The moment of its invocation, such as an index in the history.
    pub invoked: usize,
    /// The moment of its return. A call without one took effect at any time after its invocation, or
    /// never.
    pub returned: Option<usize>,
}

/// What a search came to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The calls can be ordered.
    Linearizable,
    /// They cannot: this call, by its position, is the first to return that no order explains.
    Stuck(usize),
    /// The budget was spent before it was known.
    Undecided,
}

/// Whether the calls can be ordered so that each has its result and comes between its invocation and
/// its return. The budget limits the number of situations that are looked at.
///
/// [`judge`] also returns the order or a small contradiction. It knows equal operations, which makes it faster
/// where many calls have no answer.
pub fn linearize<M: Model>(model: &M, calls: &[Call<M::Op>], budget: usize) -> Outcome {
    let calls: Vec<Call<&M::Op>> = calls.iter().map(Call::as_ref).collect();
    match search(model, &calls, &|_, _| false, &mut |looked_at| {
        looked_at < budget
    }) {
        Found::Order(_) => Outcome::Linearizable,
        Found::Stuck { call, .. } => Outcome::Stuck(call),
        Found::Stopped { .. } => Outcome::Undecided,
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
