//! The queue through which a run reports its events to the live server. The run only appends to the queue, so watching
//! barely slows it down.

use std::io::{self, BufWriter, Write};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use crate::history::Operation;
use crate::steering::{Command, ScheduledCommand};
use eddy_bench::runner::Observer;
use eddy_bench::trace::NodeState;

/// The minimum interval between flushes of the message log to its file.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);

/// The events since the queue was last drained.
#[derive(Default)]
pub(super) struct Updates {
    /// Lines of the message log.
    pub messages: Vec<u8>,
    pub operations: Vec<Operation>,
    pub commands: Vec<ScheduledCommand>,
    /// The states that nodes reported.
    pub states: Vec<NodeState>,
    /// Warnings and progress messages.
    pub notes: Vec<String>,
    /// The elapsed time of the run, and the real time at which it was reported.
    pub clock: Option<(Duration, Instant)>,
}

/// The sending end of the queue. Clones share the same queue.
#[derive(Clone, Default)]
pub(crate) struct Reporter(Arc<Mutex<Updates>>);

impl Reporter {
    fn updates(&self) -> MutexGuard<'_, Updates> {
        self.0.lock().expect("appending to a queue does not panic")
    }

    /// Takes everything that happened since the last call.
    pub(super) fn take(&self) -> Updates {
        std::mem::take(&mut *self.updates())
    }

    /// Wraps the file of the message log, so that everything written to it is also added to the queue.
    pub fn with_messages(&self, file: impl Write + 'static) -> impl Write + 'static {
        MessageTee {
            file: BufWriter::new(file),
            flushed_at: now(),
            reporter: self.clone(),
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "people watch in real time")]
pub(super) fn now() -> Instant {
    Instant::now()
}

impl Observer for Reporter {
    fn operation(&mut self, operation: &Operation) {
        self.updates().operations.push(operation.clone());
    }

    fn command(&mut self, at: Duration, command: &Command) {
        let command = command.clone();
        self.updates()
            .commands
            .push(ScheduledCommand { at, command });
    }

    fn state(&mut self, state: &NodeState) {
        self.updates().states.push(state.clone());
    }

    fn milestone(&mut self, text: &str) {
        self.updates().notes.push(text.to_owned());
    }

    fn warning(&mut self, text: &str) {
        self.updates().notes.push(text.to_owned());
    }

    fn progress(&mut self, elapsed: Duration, _: Duration) {
        self.updates().clock = Some((elapsed, now()));
    }
}

struct MessageTee<W: Write> {
    file: BufWriter<W>,
    flushed_at: Instant,
    reporter: Reporter,
}

impl<W: Write> Write for MessageTee<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        let mut updates = self.reporter.updates();
        updates.messages.extend_from_slice(&bytes[..written]);
        Ok(written)
    }

    /// Flushes the file at most once per `FLUSH_INTERVAL`. The message log flushes after every line so that live
    /// viewers see it at once, but the file can lag behind.
    fn flush(&mut self) -> io::Result<()> {
        let now = now();
        if now < self.flushed_at + FLUSH_INTERVAL {
            return Ok(());
        }
        self.flushed_at = now;
        self.file.flush()
    }
}
