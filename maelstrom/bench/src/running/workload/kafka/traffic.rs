//! Generates the main phase: mostly `send` and `poll` operations, and an occasional `assign` or `crash`.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::offsets::OffsetTracker;
use super::{assign, crash, poll, send};
use crate::edn::Value;
use crate::generator::{Access, Generator, Invocation, KeyPool, Next, Turn};
use crate::history::Operation;
use crate::seed::ChaCha8Rng;
use crate::workload::Settings;

/// On average, one in this many operations is an `assign`.
const OPERATIONS_PER_ASSIGN: u32 = 64;
/// On average, one in this many `assign` operations also includes every key with messages that no client has polled.
const ASSIGNS_PER_CATCH_UP: u32 = 3;
/// The mean time between two crashes of the same client.
const MEAN_CRASH_INTERVAL: Duration = Duration::from_secs(30);

/// Generates the operations of the main phase, each as soon as a thread is free.
pub(super) struct TrafficGenerator {
    keys: KeyPool,
    /// An operation that was sampled but postponed, because an `assign` took its place.
    postponed_access: Option<Access>,
    next_crash: Option<Duration>,
    max_crash_gap: Duration,
    offsets: Rc<RefCell<OffsetTracker>>,
}

impl TrafficGenerator {
    /// Creates a generator that keeps `offsets` up to date.
    pub fn new(settings: &Settings, offsets: Rc<RefCell<OffsetTracker>>) -> TrafficGenerator {
        let client_count = settings.concurrency.max(1) as f64;
        TrafficGenerator {
            keys: KeyPool::new(
                settings.options.get("key-count"),
                settings.options.get("max-writes-per-key"),
            ),
            postponed_access: None,
            next_crash: None,
            max_crash_gap: MEAN_CRASH_INTERVAL.mul_f64(2.0 / client_count),
            offsets,
        }
    }

    /// Decides whether the next operation is a crash, and if so, schedules the following crash. Once a crash is due,
    /// each call chooses between the crash and a regular operation with equal probability.
    fn decide_crash(&mut self, context: &mut Turn<'_>) -> bool {
        let crash_time = *self.next_crash.get_or_insert(context.now);
        let should_crash = crash_time <= context.now && context.rng.random();
        if should_crash {
            let gap = self.max_crash_gap.mul_f64(context.rng.random::<f64>());
            self.next_crash = Some(context.now + gap);
        }
        should_crash
    }

    /// Samples a `send` or a `poll`. Occasionally returns an `assign` instead, and postpones the sampled operation.
    fn sample_operation(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let access = self.postponed_access.take();
        let access = access.unwrap_or_else(|| self.keys.draw(rng));
        if rng.random_ratio(1, OPERATIONS_PER_ASSIGN) {
            self.postponed_access = Some(access);
            return self.sample_assign(access.key(), rng);
        }
        match access {
            Access::Read(_) => poll(),
            Access::Write(key, message) => send(key, message),
        }
    }

    /// Returns an `assign` operation for `key`. Sometimes the operation also includes every key with an acknowledged
    /// message that no client has polled, because old keys would otherwise rarely be read again.
    fn sample_assign(&self, key: u64, rng: &mut ChaCha8Rng) -> Invocation {
        let offsets = self.offsets.borrow();
        let (key, unseen) = (&Value::from(key), &offsets.unseen);
        if unseen.is_empty() || !rng.random_ratio(1, ASSIGNS_PER_CATCH_UP) {
            return assign([key]);
        }
        let extra_key = (!unseen.contains_key(key)).then_some(key);
        let invocation = assign(unseen.keys().chain(extra_key));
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
