//! The final phase of the Kafka workload, in which every client reads all logs from the beginning.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;

use super::SEEK_TO_BEGINNING;
use super::offsets::{Key, OffsetTracker, highest_offsets};
use super::{assign, crash, poll};
use crate::cluster::generator::{Generator, Invocation, Next, Turn};
use crate::history::{Operation, Process};

/// The maximum time between two consecutive polls by one thread. The actual gaps are uniformly distributed, so their
/// mean is half of this value.
const MAX_POLL_GAP: Duration = Duration::from_millis(400);

/// Generates the operations of the final phase. As in Jepsen, each *thread* performs one operation at a time through a
/// client.
///
/// Each thread first invokes `crash` to get a fresh client. It then invokes `assign` to subscribe to every key that was
/// ever written. Finally, it polls until it reaches the end of each key's log.
///
/// If a poll times out, the thread's client is replaced again. The thread does not repeat `assign`, so its later polls
/// return nothing. The thread then keeps polling until the phase's time limit. Maelstrom behaves the same way.
pub(super) struct FinalReads {
    offsets: Rc<RefCell<OffsetTracker>>,
    /// One reader per thread. Empty until the phase starts.
    readers: Vec<Reader>,
}

/// One thread's progress through the final phase.
struct Reader {
    stage: Stage,
    /// The earliest time of the next operation.
    next_op_time: Duration,
    /// The keys that the thread has not finished reading. Each key maps to the last offset of its log.
    unfinished_keys: BTreeMap<Key, i64>,
}

impl Reader {
    fn is_finished(&self) -> bool {
        self.unfinished_keys.is_empty()
    }
}

/// The operation that a thread invokes next.
#[derive(Clone, Copy)]
enum Stage {
    Crash,
    Assign,
    Poll,
}

impl FinalReads {
    /// Creates the generator. When the phase starts, the highest offsets in `offsets` determine where each log ends.
    pub(super) fn new(offsets: Rc<RefCell<OffsetTracker>>) -> FinalReads {
        FinalReads {
            offsets,
            readers: Vec::new(),
        }
    }

    fn create_readers(&mut self, thread_count: usize) {
        let offsets = self.offsets.borrow();
        let reader = || Reader {
            stage: Stage::Crash,
            next_op_time: Duration::ZERO,
            unfinished_keys: offsets.highest.clone(),
        };
        self.readers = (0..thread_count).map(|_| reader()).collect();
    }

    fn next_invocation(&mut self, thread: usize, context: &mut Turn<'_>) -> Invocation {
        let reader = &mut self.readers[thread];
        match reader.stage {
            Stage::Crash => {
                reader.stage = Stage::Assign;
                crash()
            }
            Stage::Assign => {
                reader.stage = Stage::Poll;
                let offsets = self.offsets.borrow();
                assign(offsets.highest.keys()).with(SEEK_TO_BEGINNING, true)
            }
            Stage::Poll => {
                reader.next_op_time =
                    context.now + MAX_POLL_GAP.mul_f64(context.rng.random::<f64>());
                poll().with("poll-ms", 1000)
            }
        }
    }
}

impl Generator for FinalReads {
    fn next(&mut self, context: &mut Turn<'_>) -> Next {
        if self.readers.is_empty() {
            self.create_readers(context.threads.len());
        }
        let readers = &self.readers;
        if readers.iter().all(Reader::is_finished) {
            return Next::Done;
        }
        let now = context.now;
        let is_due = |thread: usize| {
            let reader = &readers[thread];
            !reader.is_finished() && reader.next_op_time <= now
        };
        if let Some(thread) = context.threads.random_free_among(context.rng, is_due) {
            return Next::invoke(thread, now, self.next_invocation(thread, context));
        }
        let next_due_at = readers
            .iter()
            .enumerate()
            .filter(|(thread, reader)| context.threads.is_free(*thread) && !reader.is_finished())
            .map(|(_, reader)| reader.next_op_time)
            .min();
        Next::Wait(next_due_at)
    }

    fn observe(&mut self, operation: &Operation) {
        let Process::Client(process) = operation.process else {
            return;
        };
        if self.readers.is_empty() {
            return;
        }
        // As in Jepsen, process `p` runs on thread `p % thread_count`.
        let thread = process as usize % self.readers.len();
        let unfinished_keys = &mut self.readers[thread].unfinished_keys;
        for (key, polled_offset) in highest_offsets(operation, "poll") {
            if unfinished_keys
                .get(&key)
                .is_some_and(|&last_offset| last_offset <= polled_offset)
            {
                unfinished_keys.remove(&key);
            }
        }
    }
}
