//! The final phase, in which every client reads all logs from the beginning.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::offsets::{Key, Offsets, highest_offsets};
use super::{assign, crash, poll};
use crate::generator::{Generator, Invocation, Next, Turn};
use crate::history::{Operation, Process};

/// The maximum time between two polls of a thread. The mean is half of it.
const POLL_GAP_MAX: Duration = Duration::from_millis(400);

/// Each thread crashes its client, is assigned every key that was ever written, and polls until it reaches the end of
/// each log.
///
/// If a poll times out, the thread continues with a new client that has no assigned keys, and keeps polling until the
/// phase's time limit. Maelstrom behaves the same way.
pub(super) struct FinalReads {
    offsets: Rc<RefCell<Offsets>>,
    /// One reader per thread. Empty until the phase starts.
    readers: Vec<Reader>,
}

/// The remaining work of one thread.
struct Reader {
    stage: Stage,
    /// The earliest time of the next operation.
    due: Duration,
    /// The keys that the thread has not finished reading, each with its last offset.
    missing: BTreeMap<Key, i64>,
}

#[derive(Clone, Copy)]
enum Stage {
    Crash,
    Assign,
    Poll,
}

impl FinalReads {
    /// Creates a final phase that reads up to the `offsets` that are known when it starts.
    pub fn new(offsets: Rc<RefCell<Offsets>>) -> FinalReads {
        FinalReads {
            offsets,
            readers: Vec::new(),
        }
    }

    fn begin(&mut self, threads: usize) {
        let offsets = self.offsets.borrow();
        let reader = || Reader {
            stage: Stage::Crash,
            due: Duration::ZERO,
            missing: offsets.highest.clone(),
        };
        self.readers = (0..threads).map(|_| reader()).collect();
    }

    fn invocation(&mut self, thread: usize, turn: &mut Turn<'_>) -> Invocation {
        let reader = &mut self.readers[thread];
        match reader.stage {
            Stage::Crash => {
                reader.stage = Stage::Assign;
                crash()
            }
            Stage::Assign => {
                reader.stage = Stage::Poll;
                let offsets = self.offsets.borrow();
                assign(offsets.highest.keys()).with("seek-to-beginning?", true)
            }
            Stage::Poll => {
                reader.due = turn.now + POLL_GAP_MAX.mul_f64(turn.rng.random::<f64>());
                poll().with("poll-ms", 1000)
            }
        }
    }
}

impl Generator for FinalReads {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        if self.readers.is_empty() {
            self.begin(turn.threads.len());
        }
        let readers = &self.readers;
        if readers.iter().all(|reader| reader.missing.is_empty()) {
            return Next::Done;
        }
        let now = turn.now;
        let is_due = |thread: usize| {
            let reader = &readers[thread];
            !reader.missing.is_empty() && reader.due <= now
        };
        if let Some(thread) = turn.threads.random_free_among(turn.rng, is_due) {
            return Next::invoke(thread, now, self.invocation(thread, turn));
        }
        let idle = (0..readers.len()).filter(|&thread| turn.threads.is_free(thread));
        let idle = idle.map(|thread| &readers[thread]);
        let waiting = idle.filter(|reader| !reader.missing.is_empty());
        Next::Wait(waiting.map(|reader| reader.due).min())
    }

    fn observe(&mut self, operation: &Operation) {
        let Process::Client(process) = operation.process else {
            return;
        };
        if self.readers.is_empty() {
            return;
        }
        let thread = process as usize % self.readers.len();
        let missing = &mut self.readers[thread].missing;
        for (key, polled) in highest_offsets(operation, "poll") {
            if missing.get(&key).is_some_and(|&end| end <= polled) {
                missing.remove(&key);
            }
        }
    }
}
