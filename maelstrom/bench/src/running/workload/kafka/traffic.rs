//! The main phase: sends and polls, with occasional assigns and crashes.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::offsets::Offsets;
use super::{assign, crash, poll, send};
use crate::edn::Value;
use crate::generator::{Access, Generator, Invocation, KeyPool, Next, Turn};
use crate::history::Operation;
use crate::seed::ChaCha8Rng;
use crate::workload::Settings;

/// On average, one in this many operations is an assign.
const OPERATIONS_PER_ASSIGN: u32 = 64;
/// On average, one in this many assigns includes the keys with unseen messages.
const ASSIGNS_PER_CATCH_UP: u32 = 3;
/// Each client crashes this often, on average.
const CRASH_PERIOD: Duration = Duration::from_secs(30);

/// Generates the operations of the main phase, each as soon as a thread is free.
pub(super) struct Traffic {
    keys: KeyPool,
    /// The operation that an assign postponed.
    postponed: Option<Access>,
    next_crash: Option<Duration>,
    crash_gap_max: Duration,
    offsets: Rc<RefCell<Offsets>>,
}

impl Traffic {
    /// Creates a generator that keeps `offsets` up to date.
    pub fn new(settings: &Settings, offsets: Rc<RefCell<Offsets>>) -> Traffic {
        let clients = settings.concurrency.max(1) as f64;
        Traffic {
            keys: KeyPool::new(
                settings.options.get("key-count"),
                settings.options.get("max-writes-per-key"),
            ),
            postponed: None,
            next_crash: None,
            crash_gap_max: CRASH_PERIOD.mul_f64(2.0 / clients),
            offsets,
        }
    }

    /// Returns whether the next operation is a crash. Other operations are always due, so a crash that is due is chosen
    /// with probability 1/2.
    fn crashes(&mut self, turn: &mut Turn<'_>) -> bool {
        let due = *self.next_crash.get_or_insert(turn.now);
        let crashes = due <= turn.now && turn.rng.random();
        if crashes {
            let gap = self.crash_gap_max.mul_f64(turn.rng.random::<f64>());
            self.next_crash = Some(turn.now + gap);
        }
        crashes
    }

    /// Returns a send or a poll. Occasionally returns an assign instead, and postpones the sampled operation.
    fn draw(&mut self, rng: &mut ChaCha8Rng) -> Invocation {
        let access = self.postponed.take();
        let access = access.unwrap_or_else(|| self.keys.draw(rng));
        if rng.random_ratio(1, OPERATIONS_PER_ASSIGN) {
            self.postponed = Some(access);
            return self.sample_assign(access.key(), rng);
        }
        match access {
            Access::Read(_) => poll(),
            Access::Write(key, message) => send(key, message),
        }
    }

    /// Returns an assign of `key`. Sometimes it also includes every key with an acknowledged message that no client has
    /// polled, because old keys would otherwise rarely be read again.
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

impl Generator for Traffic {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let Some(thread) = turn.threads.next_free() else {
            return Next::Wait(None);
        };
        let invocation = match self.crashes(turn) {
            true => crash(),
            false => self.draw(turn.rng),
        };
        Next::invoke(thread, turn.now, invocation)
    }

    fn observe(&mut self, operation: &Operation) {
        self.offsets.borrow_mut().observe(operation);
    }
}
