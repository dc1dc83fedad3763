//! The queue through which a run reports its events to the *live server*. This server shows the run on a web page while
//! the run is in progress. The run only appends to the queue, so the overhead of watching a run is small.

use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use super::faults::Crash;
use crate::history::Operation;
use crate::spec::UsedValues;
use crate::steering::ScheduledCommand;
use crate::workload::AnyWorkload;
use eddy_harness::cluster::trace::NodeState;
use eddy_harness::run::observer::{Event, Observer};
use eddy_harness::tools::terminal::print;

/// The minimum interval between flushes of the message log to its file.
const FLUSH_INTERVAL: Duration = Duration::from_millis(500);

/// The events since the queue was last drained.
#[derive(Default)]
pub(super) struct Updates {
    /// Lines of the *message log*, which records every network message.
    pub messages: Vec<u8>,
    pub operations: Vec<Operation>,
    pub commands: Vec<ScheduledCommand>,
    /// The latest crash of each node that has crashed, by the node's index.
    pub crashes: BTreeMap<usize, Crash>,
    /// The states that nodes reported.
    pub states: Vec<NodeState>,
    /// Warnings, and milestones such as `Running test`.
    pub notes: Vec<String>,
    /// The run's latest progress report. The pair holds the run's elapsed time, and the real time at which the report
    /// was made. `None` if there has been no report since the queue was last drained.
    pub progress_report: Option<(Duration, Instant)>,
}

/// A handle to the queue. Clones share the same queue.
#[derive(Clone)]
pub(crate) struct Reporter {
    updates: Arc<Mutex<Updates>>,
    /// These bypass the queue, because they must be current when the run reads its next command.
    used_values: Arc<Mutex<UsedValues>>,
    greeting: Arc<Mutex<Option<String>>>,
}

impl Reporter {
    pub(super) fn new(workload: &AnyWorkload) -> Reporter {
        Reporter {
            updates: Arc::default(),
            used_values: Arc::new(Mutex::new(UsedValues::new(workload))),
            greeting: Arc::default(),
        }
    }

    /// Prints `greeting` once a node's process has started, so that it never precedes the error for a program that
    /// cannot run.
    pub(crate) fn print_once_started(&self, greeting: String) {
        *self.greeting() = Some(greeting);
    }

    fn greeting(&self) -> MutexGuard<'_, Option<String>> {
        self.greeting.lock().expect("taking a text does not panic")
    }

    fn updates(&self) -> MutexGuard<'_, Updates> {
        self.updates
            .lock()
            .expect("appending to a queue does not panic")
    }

    pub(super) fn used_values(&self) -> MutexGuard<'_, UsedValues> {
        self.used_values
            .lock()
            .expect("recording a value does not panic")
    }

    /// Drains the queue, and returns all updates since the previous call.
    pub(super) fn take_updates(&self) -> Updates {
        std::mem::take(&mut *self.updates())
    }

    /// Wraps the message log file, so that everything written to the file is also added to the queue.
    pub(crate) fn tee_message_log(&self, file: impl Write + 'static) -> impl Write + 'static {
        MessageTee {
            file: BufWriter::new(file),
            flushed_at: now(),
            reporter: self.clone(),
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a live cluster runs in real time"
)]
pub(super) fn now() -> Instant {
    Instant::now()
}

impl Observer for Reporter {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Delivered(_) | Event::Progress { .. } = event
            && let Some(greeting) = self.greeting().take()
        {
            print(&greeting);
        }
        match event {
            Event::Entry(operation) => {
                self.used_values().record(operation);
                self.updates().operations.push(operation.clone());
            }
            Event::NodeExited { node, report } => {
                let mut updates = self.updates();
                let latest_entry = updates.operations.last().map(|entry| entry.index);
                updates
                    .crashes
                    .insert(node, Crash::new(report, latest_entry));
            }
            Event::Command { at, command } => {
                let command = command.clone();
                self.updates()
                    .commands
                    .push(ScheduledCommand { at, command });
            }
            Event::StateRecorded { state, .. } => self.updates().states.push(state.clone()),
            Event::Milestone(text) | Event::Warning(text) => {
                self.updates().notes.push(text.to_owned())
            }
            Event::Progress { elapsed, .. } => {
                self.updates().progress_report = Some((elapsed, now()))
            }
            _ => {}
        }
    }
}

/// A writer that copies the message log to both a file and the update queue.
struct MessageTee<W: Write> {
    file: BufWriter<W>,
    flushed_at: Instant,
    reporter: Reporter,
}

impl<W: Write> Write for MessageTee<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let byte_count = self.file.write(bytes)?;
        let mut updates = self.reporter.updates();
        updates.messages.extend_from_slice(&bytes[..byte_count]);
        Ok(byte_count)
    }

    /// Flushes the file at most once per `FLUSH_INTERVAL`. The caller flushes after every line to get the line onto the
    /// web page immediately. The page is updated from the queue, so the file is allowed to lag behind.
    fn flush(&mut self) -> io::Result<()> {
        let now = now();
        if now < self.flushed_at + FLUSH_INTERVAL {
            return Ok(());
        }
        self.flushed_at = now;
        self.file.flush()
    }
}
