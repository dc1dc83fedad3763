//! Generates the operations for the main phase of a Kafka run (everything before the final reads). Most operations are
//! a `send` or a `poll`. An occasional `assign` changes the keys that a client polls, and an occasional `crash`
//! restarts a client.
//!
//! A key is *unseen* if any of its acknowledged messages has not been polled yet.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::offsets::OffsetTracker;
use super::{assign, crash, poll, send};
use crate::cluster::generator::{Access, Generator, Invocation, KeyPool, Next, Turn};
use crate::edn::Value;
use crate::history::Operation;
use crate::run::workload::Settings;
use crate::tools::seed::ChaCha8Rng;

/// On average, one in this many operations is an `assign`.
const OPERATIONS_PER_ASSIGN: u32 = 64;
/// On average, one in this many `assign` operations is a *catch-up*. An ordinary `assign` gives the client one key, and
/// a catch-up adds all unseen keys.
const ASSIGNS_PER_CATCH_UP: u32 = 3;
/// The mean time between two crashes of the same client.
const MEAN_CRASH_INTERVAL: Duration = Duration::from_secs(30);

/// Generates the next operation as soon as a client thread is free.
pub(super) struct TrafficGenerator {
    keys: KeyPool,
    /// A `send` or `poll` that was sampled but has not run yet, because an `assign` was generated in its place.
    postponed_access: Option<Access>,
    /// The time at which the next crash is due, or `None` before the first operation.
    next_crash_time: Option<Duration>,
    /// The maximum time between two consecutive crashes, counting the crashes of all clients together. Each gap is
    /// sampled uniformly between zero and this value.
    max_crash_gap: Duration,
    offsets: Rc<RefCell<OffsetTracker>>,
}

impl TrafficGenerator {
    /// Creates a generator. The generator updates `offsets` as operations complete.
    pub(super) fn new(
        settings: &Settings,
        offsets: Rc<RefCell<OffsetTracker>>,
    ) -> TrafficGenerator {
        let client_count = settings.concurrency.max(1) as f64;
        TrafficGenerator {
            keys: KeyPool::new(
                settings.options.get("key-count"),
                settings.options.get("max-writes-per-key"),
            ),
            postponed_access: None,
            next_crash_time: None,
            max_crash_gap: MEAN_CRASH_INTERVAL.mul_f64(2.0 / client_count),
            offsets,
        }
    }

    /// Returns whether the next operation should be a crash. Once a crash is due, each call returns `true` with
    /// probability 1/2. In that case, the call also sets a new `next_crash_time`.
    fn decide_crash(&mut self, context: &mut Turn<'_>) -> bool {
        let crash_time = *self.next_crash_time.get_or_insert(context.now);
        let should_crash = crash_time <= context.now && context.rng.random();
        if should_crash {
            let gap = self.max_crash_gap.mul_f64(context.rng.random::<f64>());
            self.next_crash_time = Some(context.now + gap);
        }
        should_crash
    }

    /// Samples a `send` or a `poll`. Occasionally returns an `assign` instead, and postpones the sampled operation.
    fn sample_operation(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let access = self
            .postponed_access
            .take()
            .unwrap_or_else(|| self.keys.draw(rng));
        if rng.random_ratio(1, OPERATIONS_PER_ASSIGN) {
            self.postponed_access = Some(access);
            return self.sample_assign(access.key(), rng);
        }
        match access {
            Access::Read(_) => poll(),
            Access::Write(key, message) => send(key, message),
        }
    }

    /// Returns an `assign` operation for `key`. Sometimes the operation also assigns all unseen keys. Without these
    /// catch-ups, clients would rarely poll old keys again.
    fn sample_assign(&self, key: u64, rng: &mut ChaCha8Rng) -> Invocation {
        let offsets = self.offsets.borrow();
        let key = &Value::from(key);
        let unseen = &offsets.unseen;
        if unseen.is_empty() || !rng.random_ratio(1, ASSIGNS_PER_CATCH_UP) {
            return assign([key]);
        }
        let extra_key = (!unseen.contains_key(key)).then_some(key);
        let invocation = assign(unseen.keys().chain(extra_key));
        // Annotate the operation with the highest polled offset and the highest sent offset of each unseen key.
        let unseen = unseen.iter().map(|(key, unseen)| {
            let progress = [
                ("polled", unseen.polled.into()),
                ("sent", unseen.sent.into()),
            ];
            (key.clone(), Value::map(progress))
        });
        invocation.with("unseen", Value::Map(unseen.collect()))
    }
}

impl Generator for TrafficGenerator {
    fn next(&mut self, context: &mut Turn<'_>) -> Next {
        let Some(thread) = context.threads.next_free() else {
            return Next::Wait(None);
        };
        let invocation = if self.decide_crash(context) {
            crash()
        } else {
            self.sample_operation(context.rng)
        };
        Next::invoke(thread, context.now, invocation)
    }

    fn observe(&mut self, operation: &Operation) {
        self.offsets.borrow_mut().observe(operation);
    }
}
