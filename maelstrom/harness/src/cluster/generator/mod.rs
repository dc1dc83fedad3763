//! Generators, which decide which operation is invoked next, by which thread, and when.
//!
//! The test runner polls a [`Generator`] whenever something changes. The result is either an operation to invoke now, a
//! request to wait, or [`Next::Done`]. The runner reports completed operations through [`Generator::observe`]. A
//! [`Stream`] is simpler than a generator: it only produces operations, without choosing threads or times.
//!
//! A workload builds its generator from these parts:
//! - A stream produces the operations: [`Mix`], [`Filter`], or a closure.
//! - [`AnyThread`] or [`EachThread`] assigns the operations to threads.
//! - [`Stagger`] spaces the operations out in time.
//! - [`Limit`] and [`For`] stop a generator after a given number of operations or a given time.
//! - [`Then`] runs two generators in sequence.
//! - [`OncePerThread`] invokes one operation on every thread.

mod combine;
mod each_node;
mod keys;
mod pinned;
mod retimed;
mod threads;

use std::borrow::Cow;
use std::time::Duration;

use rand::RngExt;

pub use combine::{Filter, For, Limit, Mix, Then};
pub use each_node::EachNode;
pub use keys::{Access, KeyPool};
pub(crate) use pinned::PinnedGenerator;
#[doc(hidden)]
pub use pinned::PinnedOperation;
pub(crate) use retimed::TimeScaled;
pub use threads::Threads;

use crate::edn::{self, Value};
use crate::history::{Kind, Operation, Process};
use crate::tools::seed::ChaCha8Rng;

/// An operation for a client to perform.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The name of the function, such as `read`.
    pub f: Cow<'static, str>,
    /// The function's argument.
    pub value: Value,
    /// Additional keys to record with the operation in the history, such as `final?`.
    pub extra: Vec<(Cow<'static, str>, Value)>,
}

impl Invocation {
    /// Returns a history entry for this operation, with time zero and no error.
    pub(crate) fn to_entry(&self, process: Process, kind: Kind) -> Operation {
        Operation {
            index: 0,
            time: Duration::ZERO,
            kind,
            process,
            f: self.f.clone(),
            value: self.value.clone(),
            error: None,
            exception: None,
            extra: self.extra.clone(),
        }
    }

    /// Creates an invocation of `f` with `value`.
    pub fn new(f: impl Into<Cow<'static, str>>, value: impl Into<Value>) -> Invocation {
        Invocation {
            f: f.into(),
            value: value.into(),
            extra: Vec::new(),
        }
    }

    /// Adds a key and its value, such as `:final? true`, to `extra`.
    pub fn with(
        mut self,
        name: impl Into<Cow<'static, str>>,
        value: impl Into<Value>,
    ) -> Invocation {
        self.extra.push((name.into(), value.into()));
        self
    }
}

impl From<&str> for Invocation {
    /// Parses text that consists of a function name and an EDN value, such as `write [0 1]`.
    ///
    /// # Panics
    ///
    /// Panics if the value is not valid EDN.
    fn from(text: &str) -> Invocation {
        let (f, value) = text.trim().split_once(' ').unwrap_or((text.trim(), "nil"));
        let value = edn::parse(value).unwrap_or_else(|error| {
            panic!("expected an operation such as `write [0 1]`, not `{text}`: {error}")
        });
        Invocation::new(f.to_owned(), value)
    }
}

/// The context for one poll of a generator: the current time, the client threads and a source of randomness.
#[non_exhaustive]
pub struct Turn<'a> {
    /// The time since the start of the run.
    pub now: Duration,
    /// The state of the client threads: whether each thread is free, and its current process number.
    pub threads: &'a Threads,
    /// The generator's source of randomness.
    pub rng: &'a mut ChaCha8Rng,
}

/// The result of polling a generator.
#[derive(Debug)]
pub enum Next {
    /// This operation is due.
    Invoke {
        /// The thread that performs the operation. It must be free.
        thread: usize,
        /// The time at which the operation became due. It must not be in the future.
        at: Duration,
        /// The operation.
        invocation: Invocation,
    },
    /// Nothing is due. Poll again when an operation completes. If a time is given, also poll again at that time.
    Wait(Option<Duration>),
    /// The generator is exhausted.
    Done,
}

impl Next {
    /// Creates a `Next::Invoke`. `thread` must be free, and `at` is the time when the operation became due.
    pub fn invoke(thread: usize, at: Duration, invocation: Invocation) -> Next {
        Next::Invoke {
            thread,
            at,
            invocation,
        }
    }
}

/// A source of operations.
pub trait Generator {
    /// Polls the generator. If the result is an `Invoke`, the caller must perform the operation.
    fn next(&mut self, turn: &mut Turn<'_>) -> Next;

    /// Observes an entry that was added to the history.
    fn observe(&mut self, _operation: &Operation) {}
}

/// A source of operations that any free thread may perform at any time.
pub trait Stream {
    /// Generates the next operation.
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation;
}

impl<F: FnMut(&mut ChaCha8Rng) -> Invocation> Stream for F {
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        self(rng)
    }
}

/// Assigns the operations of a stream to free threads in round-robin order.
pub struct AnyThread<S>(pub S);

impl<S: Stream> Generator for AnyThread<S> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        match turn.threads.next_free() {
            Some(thread) => Next::invoke(thread, turn.now, self.0.draw(turn.rng)),
            None => Next::Wait(None),
        }
    }
}

/// Spaces operations out in time. The gap between two consecutive operations is uniformly distributed between 0 and
/// `2 / rate` seconds. The rate applies to all threads together.
///
/// The first operation is due immediately. If all threads are busy when an operation is due, the operation starts as
/// soon as a thread is free. The next gap is then measured from that late start, so the generator does not make up for
/// the delay.
pub struct Stagger<G> {
    inner: G,
    /// The maximum gap, or `None` if the rate is 0 and no operation is ever due.
    max_gap: Option<Duration>,
    /// When the next operation is due, or `None` before the first poll.
    next_at: Option<Duration>,
    /// Whether the next operation is overdue because the inner generator had to wait, for example for a free thread.
    was_blocked: bool,
}

impl<G> Stagger<G> {
    /// Spaces out the operations of `inner`, so that on average `rate` operations start per second. A rate of 0 yields
    /// no operations.
    pub fn new(rate: f64, inner: G) -> Stagger<G> {
        Stagger {
            inner,
            max_gap: Duration::try_from_secs_f64(2.0 / rate).ok(),
            next_at: None,
            was_blocked: false,
        }
    }
}

impl<G: Generator> Generator for Stagger<G> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(max_gap) = self.max_gap else {
            return Next::Wait(None);
        };
        let due = *self.next_at.get_or_insert(turn.now);
        if turn.now < due {
            return Next::Wait(Some(due));
        }
        match self.inner.next(turn) {
            Next::Invoke {
                thread, invocation, ..
            } => {
                // Normally, keep the original due time, so that a slightly late poll does not shift the schedule. If
                // the inner generator was blocked, restart the schedule from the current time.
                let at = if self.was_blocked { turn.now } else { due };
                self.was_blocked = false;
                self.next_at = Some(at + max_gap.mul_f64(turn.rng.random::<f64>()));
                Next::invoke(thread, at, invocation)
            }
            Next::Wait(until) => {
                self.was_blocked = true;
                Next::Wait(until)
            }
            Next::Done => Next::Done,
        }
    }

    fn observe(&mut self, operation: &Operation) {
        self.inner.observe(operation);
    }
}

/// Invokes the same operation once on every thread, as soon as that thread is free.
pub struct OncePerThread {
    invocation: Invocation,
    /// For each thread, whether it has invoked the operation.
    has_started: Vec<bool>,
    started_count: usize,
}

impl OncePerThread {
    /// Creates a generator that performs `invocation` once on every thread.
    pub fn new(invocation: Invocation) -> OncePerThread {
        OncePerThread {
            invocation,
            has_started: Vec::new(),
            started_count: 0,
        }
    }
}

impl Generator for OncePerThread {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        self.has_started.resize(turn.threads.len(), false);
        if self.started_count == self.has_started.len() {
            return Next::Done;
        }
        let is_pending = |thread: usize| !self.has_started[thread];
        match turn.threads.random_free_among(turn.rng, is_pending) {
            Some(thread) => {
                self.has_started[thread] = true;
                self.started_count += 1;
                Next::invoke(thread, turn.now, self.invocation.clone())
            }
            None => Next::Wait(None),
        }
    }
}

/// Runs each operation on one free thread, which it chooses at random.
pub struct EachThread<S>(pub S);

impl<S: Stream> Generator for EachThread<S> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        match turn.threads.random_free(turn.rng) {
            Some(thread) => Next::invoke(thread, turn.now, self.0.draw(turn.rng)),
            None => Next::Wait(None),
        }
    }
}
