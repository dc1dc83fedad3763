//! The output of node programs: messages on stdout, and logs and state reports on stderr.
//!
//! A host that runs programs passes their bytes to [`Outputs`], which splits them into lines, writes the logs and
//! enforces the [limits](crate::limits).

mod lines;
mod log;
mod report;
#[cfg(test)]
mod tests;
mod traces;

use std::collections::VecDeque;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::{RecentOutput, StderrLine, file_names};
use crate::limits::{BACKLOG_BYTES, LINE_BYTES, Quota, STDERR_LINE_BYTES};
use crate::stderr::eprint_line;
use crate::text::cut_off;
use lines::Lines;
use log::{NodeLog, keep_last_lines};
pub(crate) use report::cause_in_log;

/// The number of characters of an overlong line that are quoted in the error message.
const EXCERPT_CHARS: usize = 60;

/// The output of all nodes of a run, over all their restarts.
pub(super) struct Outputs {
    nodes: Vec<Output>,
    /// Whether the nodes' stderr is copied to this process's stderr.
    pub(super) echoes_stderr: bool,
    /// The total size of all unterminated lines.
    unfinished_bytes: usize,
    /// The lines of stderr that the runner has not taken yet.
    pending_stderr: Vec<StderrLine>,
    /// Bounds `pending_stderr`, because a supervised node can write any amount before control returns to the runner.
    pending_stderr_quota: Quota,
}

/// The output of one node.
struct Output {
    name: String,
    stdout: Lines,
    stderr: Lines,
    /// The last lines of stdout since the node was started, oldest first.
    last_stdout: VecDeque<String>,
    log: NodeLog,
}

impl Output {
    fn unfinished_bytes(&self) -> usize {
        self.stdout.unfinished().len() + self.stderr.unfinished().len()
    }
}

impl Outputs {
    /// Creates an empty log `<log_dir>/<node>.log` for each node; see [`file_names`]. Without `log_dir`, only
    /// the last lines of each log are kept.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory or a log cannot be created.
    pub(super) fn create(names: &[String], log_dir: Option<&Path>) -> Result<Outputs> {
        if let Some(log_dir) = log_dir {
            std::fs::create_dir_all(log_dir).with_context(|| log_dir.display().to_string())?;
        }
        let output = |(name, file_name): (&String, String)| {
            Ok(Output {
                name: name.clone(),
                stdout: Lines::default(),
                stderr: Lines::default(),
                last_stdout: VecDeque::new(),
                log: NodeLog::create(log_dir.map(|dir| dir.join(file_name + ".log")))?,
            })
        };
        let nodes = names.iter().zip(file_names(names)).map(output);
        Ok(Outputs {
            nodes: nodes.collect::<Result<_>>()?,
            echoes_stderr: false,
            unfinished_bytes: 0,
            pending_stderr: Vec::new(),
            pending_stderr_quota: Quota::STATES,
        })
    }

    /// Discards the buffered output of a node's previous process. Call this whenever a node starts.
    pub(super) fn begin(&mut self, node: usize) {
        self.change(node, |output| {
            output.stdout = Lines::default();
            output.stderr = Lines::default();
            output.last_stdout.clear();
            output.log.begin();
        });
    }

    /// Processes bytes from a node's stdout, and returns the lines that they complete.
    ///
    /// # Errors
    ///
    /// Returns a fatal error if a line is longer than [`LINE_BYTES`], or if the unfinished lines of all nodes exceed
    /// [`BACKLOG_BYTES`].
    pub(super) fn stdout(&mut self, node: usize, bytes: &[u8]) -> Result<Vec<String>> {
        let lines = self.change(node, |output| output.stdout.push(bytes));
        let output = &mut self.nodes[node];
        let too_long = (lines.iter().map(String::as_bytes))
            .chain([output.stdout.unfinished()])
            .find(|line| LINE_BYTES.is_exceeded_by(line.len()));
        if let Some(line) = too_long {
            let start = String::from_utf8_lossy(&line[..4 * EXCERPT_CHARS]);
            bail!(
                "Node {} wrote a line longer than the limit of {LINE_BYTES} to stdout: each message must end \
                 with a line break. The line begins with:\n  {}",
                output.name,
                cut_off(&start, EXCERPT_CHARS)
            );
        }
        keep_last_lines(&mut output.last_stdout, &lines);
        self.check_backlog()?;
        Ok(lines)
    }

    /// Handles the end of a node's stdout. Returns the last line if it has no line break.
    pub(super) fn end_stdout(&mut self, node: usize) -> Option<String> {
        let line = self.change(node, |output| output.stdout.take_unfinished());
        keep_last_lines(&mut self.nodes[node].last_stdout, line.as_slice());
        line
    }

    /// Processes bytes that a node wrote to stderr at host time `at`.
    ///
    /// # Errors
    ///
    /// Returns a fatal error if the unfinished lines of all nodes exceed [`BACKLOG_BYTES`].
    pub(super) fn stderr(&mut self, node: usize, bytes: &[u8], at: Duration) -> Result<()> {
        let lines = self.change(node, |output| {
            let mut lines = output.stderr.push(bytes);
            if STDERR_LINE_BYTES.is_exceeded_by(output.stderr.unfinished().len()) {
                lines.extend(output.stderr.take_unfinished());
            }
            lines
        });
        self.log(node, &lines, at);
        self.check_backlog()
    }

    /// Handles the end of a node's stderr. Logs the last line if it has no line break.
    pub(super) fn end_stderr(&mut self, node: usize, at: Duration) {
        let line = self.change(node, |output| output.stderr.take_unfinished());
        self.log(node, line.as_slice(), at);
    }

    /// Returns whether there are lines to [take](Outputs::take_stderr).
    pub(super) fn has_stderr(&self) -> bool {
        !self.pending_stderr.is_empty()
    }

    /// Implements [`Host::take_stderr`](super::Host::take_stderr).
    pub(super) fn take_stderr(&mut self) -> Vec<StderrLine> {
        self.pending_stderr_quota = Quota::STATES;
        std::mem::take(&mut self.pending_stderr)
    }

    /// Implements [`Host::recent_output`](super::Host::recent_output).
    pub(super) fn recent(&self, node: usize) -> RecentOutput {
        let output = &self.nodes[node];
        RecentOutput {
            stdout: output.last_stdout.iter().cloned().collect(),
            unfinished: String::from_utf8_lossy(output.stdout.unfinished()).into_owned(),
            stderr: output.log.last.iter().cloned().collect(),
        }
    }

    /// Implements [`Host::stack_traces`](super::Host::stack_traces).
    pub(super) fn stack_traces(&self, node: usize) -> Option<(u64, String)> {
        self.nodes[node].log.traces.found.clone()
    }

    /// Implements [`Host::unlogged_bytes`](super::Host::unlogged_bytes).
    pub(super) fn unlogged_bytes(&self, node: usize) -> u64 {
        self.nodes[node].log.dropped
    }

    /// Describes a node's exit: the likely reason, the host's `hint`, and the last lines of both streams. Call
    /// [`end_stdout`](Outputs::end_stdout) and [`end_stderr`](Outputs::end_stderr) first.
    pub(super) fn exit_report(
        &self,
        node: usize,
        status: ExitStatus,
        hint: Option<&str>,
    ) -> String {
        report::exit_report(&self.nodes[node], status, hint)
    }

    /// Changes a node's output, and keeps `unfinished_bytes` up to date.
    fn change<T>(&mut self, node: usize, change: impl FnOnce(&mut Output) -> T) -> T {
        let output = &mut self.nodes[node];
        self.unfinished_bytes -= output.unfinished_bytes();
        let result = change(output);
        self.unfinished_bytes += output.unfinished_bytes();
        result
    }

    fn check_backlog(&self) -> Result<()> {
        if BACKLOG_BYTES.is_exceeded_by(self.unfinished_bytes)
            && let Some(largest_writer) =
                self.nodes.iter().max_by_key(|node| node.unfinished_bytes())
        {
            bail!(
                "The nodes wrote more than the limit of {BACKLOG_BYTES} without a line break, {} the most: each \
                 message must end with a line break.",
                largest_writer.name
            );
        }
        Ok(())
    }

    fn log(&mut self, node: usize, lines: &[String], at: Duration) {
        let Output { name, log, .. } = &mut self.nodes[node];
        log.append(lines);
        for line in lines {
            if self.echoes_stderr {
                eprint_line(format_args!("{name}: {line}"));
            }
            if self.pending_stderr_quota.admit(line.len()) {
                let text = line.clone();
                self.pending_stderr.push(StderrLine { node, at, text });
            }
        }
    }
}
