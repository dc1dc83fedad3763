//! *Pinned* operations, each of which has a fixed time and a fixed client thread. They replace the operations that a
//! workload's generator would produce.
//!
//! Pinning helps with *shrinking*, which minimizes a failing run by removing operations. A generator's choices depend
//! on which threads are free, so removing one generated operation can change all later ones. Removing a pinned
//! operation leaves the other operations unchanged.

use std::collections::VecDeque;
use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use super::{Generator, Invocation, Next, Turn};
use crate::edn;
use crate::history::{Operation, Process};

/// An operation with its time and client thread. Its text format is `MILLISECONDS THREAD FUNCTION VALUE`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct PinnedOperation {
    at_ms: u64,
    thread: usize,
    f: String,
    value: edn::Value,
}

impl PinnedOperation {
    /// Pins an invocation that was recorded in a run. `thread_count` is the number of client threads in that run.
    ///
    /// Returns `None` if the text format cannot represent the invocation fully, or if the text contains `;` or `'`. The
    /// text becomes part of a *replay token*, a command-line argument that reproduces the run. In a token, `;` is a
    /// delimiter, and `'` would end the shell's quoting.
    pub(crate) fn from_invocation(
        invocation: &Operation,
        thread_count: usize,
    ) -> Option<PinnedOperation> {
        let Process::Client(process) = invocation.process else {
            return None;
        };
        let pinned = PinnedOperation {
            at_ms: invocation.time.as_millis() as u64,
            thread: (process % thread_count as u64) as usize,
            f: invocation.f.to_string(),
            value: invocation.value.clone(),
        };
        let text = pinned.to_string();
        let is_lossless = invocation.extra.is_empty() && text.parse().as_ref() == Ok(&pinned);
        (is_lossless && !text.contains([';', '\''])).then_some(pinned)
    }

    /// Returns this operation as an invocation that a workload's client can execute.
    pub fn invocation(&self) -> Invocation {
        Invocation::new(self.f.clone(), self.value.clone())
    }

    /// Returns a copy of this operation with a shifted time. A time before `interval` moves earlier by `margin`, and a
    /// time after `interval` moves later by `margin`. A time inside the interval is not changed.
    pub(crate) fn shifted_away_from(
        &self,
        interval: &RangeInclusive<Duration>,
        margin: Duration,
    ) -> PinnedOperation {
        let mut at = Duration::from_millis(self.at_ms);
        if at < *interval.start() {
            at = at.saturating_sub(margin);
        } else if at > *interval.end() {
            at += margin;
        }
        PinnedOperation {
            at_ms: at.as_millis() as u64,
            ..self.clone()
        }
    }
}

impl fmt::Display for PinnedOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} {} {} {}",
            self.at_ms, self.thread, self.f, self.value
        )
    }
}

impl FromStr for PinnedOperation {
    type Err = String;

    fn from_str(text: &str) -> Result<PinnedOperation, String> {
        let parse = || {
            let mut words = text.splitn(4, ' ');
            Some(PinnedOperation {
                at_ms: words.next()?.parse().ok()?,
                thread: words.next()?.parse().ok()?,
                f: words.next()?.to_owned(),
                value: edn::parse(words.next()?).ok()?,
            })
        };
        parse().ok_or_else(|| {
            format!("expected an operation such as `1500 3 write [0 1]`, not {text:?}")
        })
    }
}

/// A generator that replays pinned operations in order. If an operation's thread is busy, that operation and all later
/// ones wait.
pub(crate) struct PinnedGenerator {
    operations: VecDeque<PinnedOperation>,
    /// The workload's generator. It produces no operations here. It still observes the history, because the workload's
    /// final phase may depend on those observations.
    original_generator: Box<dyn Generator>,
}

impl PinnedGenerator {
    pub(crate) fn new(
        operations: Vec<PinnedOperation>,
        original_generator: Box<dyn Generator>,
    ) -> PinnedGenerator {
        PinnedGenerator {
            operations: operations.into(),
            original_generator,
        }
    }
}

impl Generator for PinnedGenerator {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(next) = self.operations.front() else {
            return Next::Done;
        };
        let due = Duration::from_millis(next.at_ms);
        // Shrinking may have reduced the number of threads, so the pinned thread number may be out of range.
        let thread = next.thread % turn.threads.len();
        if turn.now < due {
            return Next::Wait(Some(due));
        }
        if !turn.threads.is_free(thread) {
            return Next::Wait(None);
        }
        let invocation = next.invocation();
        self.operations.pop_front();
        Next::invoke(thread, turn.now, invocation)
    }

    fn observe(&mut self, operation: &Operation) {
        self.original_generator.observe(operation);
    }
}
