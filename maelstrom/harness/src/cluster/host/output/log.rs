//! The log file that captures a node's stderr.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::traces::TraceDetector;
use crate::cluster::trace::StateUpdate;
use crate::tools::limits::NODE_LOG_BYTES;
use crate::tools::text::{is_message_echo, push_cut_off};

/// The maximum length of a line in `recent_lines`, in characters.
const MAX_RECENT_LINE_CHARS: usize = 500;

/// The number of lines to keep from the end of a node's stdout or stderr. These lines are shown if the node fails.
const MAX_RECENT_LINES: usize = 32;

/// The size of a log's buffer, which holds a few hundred lines. Each node has its own.
const BUFFER_BYTES: usize = 32 * 1024;

/// The log of one node. The same log continues after the node restarts.
pub(super) struct NodeLog {
    /// The log file and its path. If this is `None`, only `recent_lines` is kept.
    file: Option<(PathBuf, BufWriter<File>)>,
    logged_bytes: u64,
    /// The number of bytes that were left out because the log had reached its size limit, `NODE_LOG_BYTES`.
    pub(super) omitted_bytes: u64,
    /// The last lines that the node has logged since it last started, oldest first. This excludes state reports
    /// (`state {…}`), and lines that merely echo a sent or received message.
    pub(super) recent_lines: VecDeque<String>,
    /// A detector for stack traces. It sees all lines, including lines that did not fit into the log.
    pub(super) trace_detector: TraceDetector,
}

impl NodeLog {
    /// Creates an empty log. If `path` is given, also creates the log file there.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub(super) fn create(path: Option<PathBuf>) -> Result<NodeLog> {
        let create_file = |path: PathBuf| {
            let file = File::create(&path).with_context(|| path.display().to_string());
            file.map(|file| (path, BufWriter::with_capacity(BUFFER_BYTES, file)))
        };
        Ok(NodeLog {
            file: path.map(create_file).transpose()?,
            logged_bytes: 0,
            omitted_bytes: 0,
            recent_lines: VecDeque::new(),
            trace_detector: TraceDetector::default(),
        })
    }

    /// Returns the path of the file, if there is one.
    pub(super) fn path(&self) -> Option<&Path> {
        self.file.as_ref().map(|(path, _)| path.as_path())
    }

    /// Returns true if the node has written nothing to stderr.
    pub(super) fn is_empty(&self) -> bool {
        self.logged_bytes + self.omitted_bytes == 0
    }

    /// Clears the recent lines and the latest stack trace. Call this when the node restarts.
    pub(super) fn reset_recent(&mut self) {
        self.recent_lines.clear();
        self.trace_detector.reset_latest();
    }

    /// Appends lines until the log is full, and counts the bytes that do not fit.
    pub(super) fn append(&mut self, lines: &[String]) {
        for line in lines {
            let is_echo = is_message_echo(line);
            if !is_echo && StateUpdate::parse_log_line(line).is_none() {
                push_recent_line(&mut self.recent_lines, line);
            }
            self.trace_detector.scan_classified_line(line, is_echo);
            let length = line.len() as u64 + 1;
            if self.omitted_bytes > 0 || self.logged_bytes + length > NODE_LOG_BYTES.get() {
                self.omitted_bytes += length;
                continue;
            }
            self.logged_bytes += length;
            if let Some((_, file)) = &mut self.file {
                // Ignore write errors, such as a full disk, because the run can continue without the log.
                let _ = file
                    .write_all(line.as_bytes())
                    .and_then(|()| file.write_all(b"\n"));
            }
        }
    }

    /// Writes the buffered lines to the file. Like `append`, this ignores errors.
    pub(super) fn flush(&mut self) {
        if let Some((_, file)) = &mut self.file {
            let _ = file.flush();
        }
    }
}

impl Drop for NodeLog {
    fn drop(&mut self) {
        if let Some((_, file)) = &mut self.file
            && self.omitted_bytes > 0
        {
            let note = format!(
                "[eddy: {} bytes left out here; the last lines were:]",
                self.omitted_bytes
            );
            let _ = writeln!(file, "{note}");
            for line in &self.recent_lines {
                let _ = writeln!(file, "{line}");
            }
        }
    }
}

/// Appends the start of `line` to `recent_lines`, and keeps only the last [`MAX_RECENT_LINES`].
pub(super) fn push_recent_line(recent_lines: &mut VecDeque<String>, line: &str) {
    // Reuse the memory of the oldest line.
    let mut text = if recent_lines.len() < MAX_RECENT_LINES {
        String::new()
    } else {
        recent_lines.pop_front().unwrap_or_default()
    };
    text.clear();
    push_cut_off(line, MAX_RECENT_LINE_CHARS, &mut text);
    recent_lines.push_back(text);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_lines_exclude_state_reports_and_echoed_messages() {
        let log_lines = [
            "stored 7",
            r#"2026/01/02 15:04:05 No handler for {"src":"c1","dest":"n0","body":{}}"#,
            r#"failed to send {"src":"n0","dest":"n1","body":{}}"#,
        ];
        let noise = [
            r#"2026/01/02 15:04:05 Received {c1 n0 {"type":"read","msg_id":1}}"#,
            r#"2026/01/02 15:04:05 Sent {"src":"n0","dest":"c1","body":{}}"#,
            r#"{"src":"n0","dest":"c1","body":{}}"#,
            r#"state {"count":1}"#,
        ];
        let mut log = NodeLog::create(None).unwrap();
        log.append(&log_lines.map(str::to_owned));
        for _ in 0..MAX_RECENT_LINES {
            log.append(&noise.map(str::to_owned));
        }
        assert_eq!(log.recent_lines, log_lines);
    }

    #[test]
    fn full_log_reports_the_number_of_omitted_bytes() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("n0.log");
        let mut log = NodeLog::create(Some(path.clone())).unwrap();
        // With its newline, each line is 1 MiB. The log holds 32 MiB, so it omits the 33rd line. It also omits the last
        // line, `the end`, which takes 8 bytes with its newline.
        let line = "x".repeat((1 << 20) - 1);
        for _ in 0..33 {
            log.append(std::slice::from_ref(&line));
        }
        log.append(&["the end".to_owned()]);
        assert_eq!(log.omitted_bytes, (1 << 20) + 8);
        assert_eq!(log.recent_lines.back().unwrap(), "the end");
        drop(log);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains("[eddy: 1048584 bytes left out here"));
        assert!(text.ends_with("the end\n"));
    }
}
