//! Handles the output of node programs. A node writes its messages to stdout. It uses stderr for log lines and for
//! reports about its own state.
//!
//! The *host* runs the node programs and passes their raw output to [`Outputs`], which splits the output into lines,
//! writes the log files and enforces the [limits](crate::tools::limits).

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
use crate::tools::limits::{BACKLOG_BYTES, LINE_BYTES, Quota, STDERR_LINE_BYTES};
use crate::tools::stacks::Exception;
use crate::tools::stderr::eprint_line;
use crate::tools::text::cut_off;
use lines::LineBuffer;
use log::{NodeLog, push_recent_line};
pub(crate) use report::crash_cause_from_log;
pub(crate) use traces::stack_traces_in_log;

/// If a line is too long, the error message quotes at most this many of its characters.
const EXCERPT_CHARS: usize = 60;

/// The output of all nodes of a run, across restarts.
pub struct Outputs {
    nodes: Vec<NodeOutput>,
    /// Whether the nodes' stderr is copied to this process's stderr.
    pub echoes_stderr: bool,
    /// Whether lines may wait for `flush_logs` before they reach the log files.
    pub buffers_logs: bool,
    /// The total size of all unfinished lines, that is, lines whose line break has not arrived yet.
    unfinished_bytes: usize,
    /// The lines of stderr that the test runner has not yet collected with `take_stderr`.
    pending_stderr: Vec<StderrLine>,
    /// Limits the size of `pending_stderr`. In a simulated run, a node could otherwise write any number of lines before
    /// the runner next collects them. This quota reuses `Quota::STATES`, the limit for a run's state reports.
    pending_stderr_quota: Quota,
}

/// The output of one node.
struct NodeOutput {
    name: String,
    stdout: LineBuffer,
    stderr: LineBuffer,
    /// The last lines of stdout since the node was started, oldest first.
    recent_stdout: VecDeque<String>,
    log: NodeLog,
}

impl NodeOutput {
    fn unfinished_bytes(&self) -> usize {
        self.stdout.unfinished().len() + self.stderr.unfinished().len()
    }
}

impl Outputs {
    /// Creates an empty log file `<log_dir>/<node>.log` for each node. [`file_names`] makes the node names safe to use
    /// as file names. If `log_dir` is `None`, no files are created, and only the last lines of each log are kept in
    /// memory.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory or a log cannot be created.
    pub fn create(names: &[String], log_dir: Option<&Path>) -> Result<Outputs> {
        if let Some(log_dir) = log_dir {
            std::fs::create_dir_all(log_dir).with_context(|| log_dir.display().to_string())?;
        }
        let new_output = |(name, file_name): (&String, String)| {
            Ok(NodeOutput {
                name: name.clone(),
                stdout: LineBuffer::default(),
                stderr: LineBuffer::default(),
                recent_stdout: VecDeque::new(),
                log: NodeLog::create(log_dir.map(|dir| dir.join(file_name + ".log")))?,
            })
        };
        let nodes = names.iter().zip(file_names(names)).map(new_output);
        Ok(Outputs {
            nodes: nodes.collect::<Result<_>>()?,
            echoes_stderr: false,
            buffers_logs: false,
            unfinished_bytes: 0,
            pending_stderr: Vec::new(),
            pending_stderr_quota: Quota::STATES,
        })
    }

    /// Discards the buffered output of a node's previous process. Call this whenever a node starts.
    pub fn reset_node(&mut self, node: usize) {
        self.update_output(node, |output| {
            output.stdout = LineBuffer::default();
            output.stderr = LineBuffer::default();
            output.recent_stdout.clear();
            output.log.reset_recent();
        });
    }

    /// Processes bytes from a node's stdout, and returns the newly completed lines.
    ///
    /// # Errors
    ///
    /// Returns a fatal error if a line is longer than [`LINE_BYTES`], or if the unfinished lines of all nodes exceed
    /// [`BACKLOG_BYTES`].
    pub fn push_stdout(&mut self, node: usize, bytes: &[u8]) -> Result<Vec<String>> {
        let lines = self.update_output(node, |output| output.stdout.push(bytes));
        let output = &mut self.nodes[node];
        let overlong_line = lines
            .iter()
            .map(String::as_bytes)
            .chain([output.stdout.unfinished()])
            .find(|line| LINE_BYTES.is_exceeded_by(line.len()));
        if let Some(line) = overlong_line {
            // A character takes at most 4 bytes in UTF-8.
            let excerpt = String::from_utf8_lossy(&line[..4 * EXCERPT_CHARS]);
            bail!(
                "Node {} wrote a line longer than the limit of {LINE_BYTES} to stdout: each message must end \
                 with a line break. The line begins with:\n  {}",
                output.name,
                cut_off(&excerpt, EXCERPT_CHARS)
            );
        }
        for line in &lines {
            push_recent_line(&mut output.recent_stdout, line);
        }
        self.check_backlog()?;
        Ok(lines)
    }

    /// Handles the end of a node's stdout. Returns the unfinished last line, if there is one.
    pub fn end_stdout(&mut self, node: usize) -> Option<String> {
        let line = self.update_output(node, |output| output.stdout.take_unfinished())?;
        push_recent_line(&mut self.nodes[node].recent_stdout, &line);
        Some(line)
    }

    /// Processes bytes from a node's stderr. `at` is the time of the write, according to the host's clock.
    ///
    /// # Errors
    ///
    /// Returns a fatal error if the unfinished lines of all nodes exceed [`BACKLOG_BYTES`].
    pub fn push_stderr(&mut self, node: usize, bytes: &[u8], at: Duration) -> Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let lines = self.update_output(node, |output| {
            let mut lines = output.stderr.push(bytes);
            if STDERR_LINE_BYTES.is_exceeded_by(output.stderr.unfinished().len()) {
                lines.extend(output.stderr.take_unfinished());
            }
            lines
        });
        self.log_lines(node, lines, at);
        self.check_backlog()
    }

    /// Handles the end of a node's stderr. Logs the unfinished last line, if there is one.
    pub fn end_stderr(&mut self, node: usize, at: Duration) {
        let line = self.update_output(node, |output| output.stderr.take_unfinished());
        self.log_lines(node, Vec::from_iter(line), at);
        self.nodes[node].log.flush();
    }

    /// Writes all buffered lines to the log files.
    pub fn flush_logs(&mut self) {
        for output in &mut self.nodes {
            output.log.flush();
        }
    }

    /// Returns whether [`take_stderr`](Outputs::take_stderr) would return any lines.
    pub(super) fn has_stderr(&self) -> bool {
        !self.pending_stderr.is_empty()
    }

    /// Implements [`Host::take_stderr`](super::Host::take_stderr).
    pub fn take_stderr(&mut self) -> Vec<StderrLine> {
        self.pending_stderr_quota = Quota::STATES;
        std::mem::take(&mut self.pending_stderr)
    }

    /// Implements [`Host::recent_output`](super::Host::recent_output).
    pub fn recent_output(&self, node: usize) -> RecentOutput {
        let output = &self.nodes[node];
        RecentOutput {
            stdout: output.recent_stdout.iter().cloned().collect(),
            unfinished: String::from_utf8_lossy(output.stdout.unfinished()).into_owned(),
            stderr: output.log.recent_lines.iter().cloned().collect(),
        }
    }

    /// Implements [`Host::stack_traces`](super::Host::stack_traces). Returns the number of stack traces that the node
    /// printed and a summary of the first trace, or `None` if it printed none.
    pub fn stack_traces(&self, node: usize) -> Option<(u64, String)> {
        self.nodes[node].log.trace_detector.totals()
    }

    /// Implements [`Host::latest_exception`](super::Host::latest_exception).
    pub fn latest_exception(&self, node: usize) -> Option<Exception> {
        self.nodes[node].log.trace_detector.latest_exception()
    }

    /// Implements [`Host::unlogged_bytes`](super::Host::unlogged_bytes).
    pub fn unlogged_bytes(&self, node: usize) -> u64 {
        self.nodes[node].log.omitted_bytes
    }

    /// Describes a node's exit. The text includes the likely reason, an optional `hint` from the host, and the last
    /// lines of stdout and stderr. Call [`end_stdout`](Outputs::end_stdout) and [`end_stderr`](Outputs::end_stderr)
    /// first.
    pub fn exit_report(&self, node: usize, status: ExitStatus, hint: Option<&str>) -> String {
        report::exit_report(&self.nodes[node], status, hint)
    }

    /// Applies `update` to a node's output, and keeps `unfinished_bytes` up to date.
    fn update_output<T>(&mut self, node: usize, update: impl FnOnce(&mut NodeOutput) -> T) -> T {
        let output = &mut self.nodes[node];
        self.unfinished_bytes -= output.unfinished_bytes();
        let result = update(output);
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

    fn log_lines(&mut self, node: usize, lines: Vec<String>, at: Duration) {
        let NodeOutput { name, log, .. } = &mut self.nodes[node];
        log.append(&lines);
        if !self.buffers_logs {
            log.flush();
        }
        for text in lines {
            if self.echoes_stderr {
                eprint_line(format_args!("{name}: {text}"));
            }
            if self.pending_stderr_quota.try_charge(text.len()) {
                self.pending_stderr.push(StderrLine { node, at, text });
            }
        }
    }
}
