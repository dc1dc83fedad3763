//! Generators, which decide which operation is invoked next, by which thread, and when.
//!
//! The runner polls a [`Generator`] whenever something changes. The generator returns an operation that is due, a time
//! at which to poll again, or that it is done. It sees completions through [`Generator::observe`]. A [`Stream`] is
//! simpler: it only produces operations, without choosing threads or times.
//!
//! Workloads compose these parts. A stream ([`Mix`], [`Filter`], or a closure) is assigned to threads ([`AnyThread`],
//! [`EachThread`]), spaced out in time ([`Stagger`]), and bounded or sequenced ([`Limit`], [`For`], [`Then`],
//! [`OncePerThread`]).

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
pub(crate) use pinned::Pinned;
#[doc(hidden)]
pub use pinned::PinnedOperation;
pub(crate) use retimed::Retimed;
pub use threads::Threads;

use crate::edn::{self, Value};
use crate::history::Operation;
use crate::seed::ChaCha8Rng;

/// An operation for a client to perform.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The function, such as `read`.
    pub f: Cow<'static, str>,
    /// Its argument.
    pub value: Value,
    /// Additional keys of the operation in the history, such as `final?`.
    pub extra: Vec<(Cow<'static, str>, Value)>,
}

impl Invocation {
    /// Creates an invocation of `f` with `value`.
    pub fn new(f: impl Into<Cow<'static, str>>, value: impl Into<Value>) -> Invocation {
        Invocation {
            f: f.into(),
            value: value.into(),
            extra: Vec::new(),
        }
    }

    /// Adds an extra key, such as `:final? true`.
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
    /// Parses an operation from its function and its EDN value, such as `write [0 1]`.
    ///
    /// # Panics
    ///
    /// Panics if the value is not valid EDN.
    fn from(text: &str) -> Invocation {
        let (f, value) = text.trim().split_once(' ').unwrap_or((text.trim(), "nil"));
        let value = edn::parse(value).unwrap_or_else(|problem| {
            panic!("expected an operation such as `write [0 1]`, not `{text}`: {problem}")
        });
        Invocation::new(f.to_owned(), value)
    }
}

/// The state of a run when a generator is polled.
#[non_exhaustive]
pub struct Turn<'a> {
    /// The time since the start of the run.
    pub now: Duration,
    /// The client threads: which are free, and the process of each.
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
    /// Nothing is due. Poll again when an operation completes, or at the given time.
    Wait(Option<Duration>),
    /// There will never be another operation.
    Done,
}

impl Next {
    /// Returns an `Invoke` of `invocation` on the free `thread`, due at time `at`.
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
    /// Returns the next operation. If the result is an `Invoke`, the caller must perform it.
    fn next(&mut self, turn: &mut Turn<'_>) -> Next;

    /// Observes an entry that was added to the history.
    fn observe(&mut self, _operation: &Operation) {}
}

/// A source of operations that any free thread may perform at any time.
pub trait Stream {
    /// Returns the next operation.
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation;
}

impl<F: FnMut(&mut ChaCha8Rng) -> Invocation> Stream for F {
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        self(rng)
    }
}

/// Gives the operations of a stream to the next free thread in rotation.
pub struct AnyThread<S>(pub S);

impl<S: Stream> Generator for AnyThread<S> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        match turn.threads.next_free() {
            Some(thread) => Next::invoke(thread, turn.now, self.0.draw(turn.rng)),
            None => Next::Wait(None),
        }
    }
}

/// Spaces operations out: gaps are uniform in [0, 2 / rate), over all threads together.
///
/// The first operation is due at once. If no thread is free when an operation is due, the operation
/// starts as soon as one is, and the schedule continues from there without making up for the delay.
pub struct Stagger<G> {
    inner: G,
    /// The longest gap; `None` at a rate of 0, where no operation is ever due.
    gap_max: Option<Duration>,
    next_at: Option<Duration>,
    /// Whether the inner generator had no operation ready when one was due.
    was_blocked: bool,
}

impl<G> Stagger<G> {
    /// Spaces out the operations of `inner` to `rate` per second. A rate of 0 yields no operations.
    pub fn new(rate: f64, inner: G) -> Stagger<G> {
        Stagger {
            inner,
            gap_max: Duration::try_from_secs_f64(2.0 / rate).ok(),
            next_at: None,
            was_blocked: false,
        }
    }
}

impl<G: Generator> Generator for Stagger<G> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(gap_max) = self.gap_max else {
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
                // Use the due time, so that a slightly late poll does not shift the schedule.
                let at = if self.was_blocked { turn.now } else { due };
                self.was_blocked = false;
                self.next_at = Some(at + gap_max.mul_f64(turn.rng.random::<f64>()));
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

/// Performs one operation per thread, each as soon as its thread is free.
pub struct OncePerThread {
    invocation: Invocation,
    /// Whether each thread has invoked the operation.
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

/// Gives each operation of a stream to a random free thread.
pub struct EachThread<S>(pub S);

impl<S: Stream> Generator for EachThread<S> {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        match turn.threads.random_free(turn.rng) {
            Some(thread) => Next::invoke(thread, turn.now, self.0.draw(turn.rng)),
            None => Next::Wait(None),
        }
    }
}
