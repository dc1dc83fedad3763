//! Forwards the events of a run to the console and to the files in the run's directory. In `eddy live`, the events also
//! go to *viewers*, the browsers that are watching the run.

use std::fs::File;
use std::path::PathBuf;

use anyhow::{Context, Result};
use eddy_harness::run::store::{
    LineStream, MESSAGES_FILE, RunDirectory, warnings_for_failed_writes,
};

use super::console::Console;
use crate::history::Operation;
use crate::live::Reporter;
use crate::net::MessageLog;
use crate::results::LoadMeter;
use crate::spec::{TestSpec, Verbosity};
use crate::steering::ScheduledCommand;
use eddy_harness::cluster::trace::{LogLine, StateReport};
use eddy_harness::run::observer::{Event, Observer, Transit};

/// The name of the file that records the commands given during a run, with their times. For example, a viewer can give
/// a command to inject a fault.
pub(super) const SCHEDULE_FILE: &str = "schedule.jsonl";

/// Writes the events of a run to the console and to files. If a file cannot be created, the run continues without it.
pub(super) struct Recorder {
    pub console: Console,
    history: Result<LineStream<Operation>>,
    /// The log of network messages, or `Ok(None)` after `take_message_log` has been called.
    messages: Result<Option<MessageLog>>,
    /// The writer for `SCHEDULE_FILE`, or `None` if the run cannot receive commands. Commands come from a predefined
    /// schedule or from viewers.
    commands: Option<Result<LineStream<ScheduledCommand>>>,
    /// The directory of the run.
    directory: PathBuf,
    /// The writer for the nodes' state reports. It is created when the first report arrives.
    states: Option<Result<LineStream<StateReport>>>,
    /// The writer for the nodes' log lines. It is created when the first line arrives.
    node_log: Option<Result<LineStream<LogLine>>>,
    /// Sends events to the viewers. This is `None` outside of `eddy live`.
    reporter: Option<Reporter>,
    /// Measures the load from the history's first entry to its last. It is `None` in simulation.
    load_meter: Option<LoadMeter>,
    /// Whether to log each message when it is sent.
    logs_sent: bool,
    /// Whether to log each message when it is received.
    logs_received: bool,
}

impl Recorder {
    /// Creates the files that are written during the run.
    pub(super) fn create(
        directory: &RunDirectory,
        spec: &TestSpec,
        verbosity: Verbosity,
        reporter: Option<Reporter>,
    ) -> Recorder {
        let messages = directory.file(MESSAGES_FILE);
        let messages = File::create(&messages)
            .map(|file| match &reporter {
                None => MessageLog::new(file),
                // `at_once` makes the log flush after every line, so that viewers see each message immediately.
                Some(reporter) => MessageLog::new(reporter.tee_message_log(file)).at_once(),
            })
            .with_context(|| format!("{}", messages.display()));
        let has_commands = spec.commands.is_some() || reporter.is_some();
        let commands = has_commands.then(|| {
            LineStream::create(
                &directory.file(SCHEDULE_FILE),
                |command: &ScheduledCommand, line: &mut String| line.push_str(&command.to_line()),
            )
        });
        Recorder {
            console: Console::new(directory.log_stream(), verbosity),
            history: directory.history_stream(),
            messages: messages.map(Some),
            commands,
            directory: directory.path().to_owned(),
            states: None,
            node_log: None,
            reporter,
            load_meter: (!spec.config.is_simulated()).then(LoadMeter::default),
            logs_sent: spec.config.log_net_send,
            logs_received: spec.config.log_net_recv,
        }
    }

    fn log_message(
        &mut self,
        verb: &str,
        Transit {
            named_src,
            dest,
            body,
            ..
        }: Transit<'_>,
    ) {
        let text = format!("{verb} {} → {} {body}", named_src.name, dest.name);
        self.observe(Event::Milestone(&text));
    }

    /// Takes the message log out of the recorder. The test runner then writes to the log directly.
    pub(super) fn take_message_log(&mut self) -> Option<MessageLog> {
        self.messages.as_mut().ok()?.take()
    }

    /// Closes the files and returns the console. For each file that could not be written, appends a warning to
    /// `write_errors`.
    pub(super) fn finish(self, write_errors: &mut Vec<String>) -> Console {
        if let Some(load) = self.load_meter.and_then(LoadMeter::finish) {
            load.store(&self.directory);
        }
        let results = [
            Some(self.history.and_then(LineStream::finish)),
            Some(self.messages.map(drop)),
            self.commands.map(|commands| commands?.finish()),
            self.states.map(|states| states?.finish()),
            self.node_log.map(|lines| lines?.finish()),
        ];
        write_errors.extend(warnings_for_failed_writes(results.into_iter().flatten()));
        self.console
    }
}

impl Observer for Recorder {
    fn observe(&mut self, event: Event<'_>) {
        let directory = || RunDirectory::open(&self.directory);
        match event {
            Event::Entry(operation) => {
                if let Ok(history) = &self.history {
                    history.push(operation.clone());
                }
                if let Some(load_meter) = &mut self.load_meter {
                    load_meter.mark();
                }
            }
            Event::Command { at, command } => {
                if let Some(Ok(commands)) = &self.commands {
                    let command = command.clone();
                    commands.push(ScheduledCommand { at, command });
                }
            }
            Event::StateRecorded { report, .. } => {
                if let Ok(states) = self
                    .states
                    .get_or_insert_with(|| directory().state_stream())
                {
                    states.push(report.clone());
                }
            }
            Event::Logged(line) => {
                if let Ok(lines) = self
                    .node_log
                    .get_or_insert_with(|| directory().node_log_stream())
                {
                    lines.push(line.clone());
                }
            }
            Event::Sent(message) if self.logs_sent => self.log_message("sent", message),
            Event::Delivered(message) if self.logs_received => {
                self.log_message("received", message)
            }
            _ => {}
        }
        if let Some(reporter) = &mut self.reporter {
            reporter.observe(event);
            // A live session has no known length, so the console shows no progress bar for it.
            if matches!(event, Event::Progress { .. }) {
                return;
            }
        }
        self.console.observe(event);
    }
}
