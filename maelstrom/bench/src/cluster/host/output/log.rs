//! The log of a node: its standard error.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::traces::Traces;
use crate::limits::NODE_LOG_BYTES;
use crate::text::{cut_off, repeats_message};
use crate::trace::StateUpdate;

/// The number of characters kept from each recent line.
const LAST_LINE_CHARS: usize = 500;

/// The number of recent lines of a stream that are shown when a node fails.
const LAST_LINES: usize = 32;

/// The log of one node, over all its incarnations.
pub(super) struct NodeLog {
    /// The log file and its path, or `None` if only the last lines are kept.
    file: Option<(PathBuf, File)>,
    logged: u64,
    /// The number of bytes that were left out because the log was full.
    pub(super) dropped: u64,
    /// The last lines of this incarnation, oldest first, excluding state reports and logged messages.
    pub(super) last: VecDeque<String>,
    /// The stack traces in all lines, including lines that did not fit.
    pub(super) traces: Traces,
}

impl NodeLog {
    /// Creates an empty log, which is written to `path` if there is one.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub(super) fn create(path: Option<PathBuf>) -> Result<NodeLog> {
        let create = |path: PathBuf| {
            let file = File::create(&path).with_context(|| path.display().to_string());
            file.map(|file| (path, file))
        };
        Ok(NodeLog {
            file: path.map(create).transpose()?,
            logged: 0,
            dropped: 0,
            last: VecDeque::new(),
            traces: Traces::default(),
        })
    }

    /// Returns the path of the file, if there is one.
    pub(super) fn path(&self) -> Option<&Path> {
        self.file.as_ref().map(|(path, _)| path.as_path())
    }

    /// Returns whether the node has never written to stderr.
    pub(super) fn is_empty(&self) -> bool {
        self.logged + self.dropped == 0
    }

    /// Forgets the last lines of the node's previous process.
    pub(super) fn begin(&mut self) {
        self.last.clear();
        self.traces.forget_latest();
    }

    /// Appends lines until the log is full, and counts the bytes that do not fit.
    pub(super) fn append(&mut self, lines: &[String]) {
        let is_log_text =
            |line: &&String| StateUpdate::in_log_line(line).is_none() && !repeats_message(line);
        keep_last_lines(&mut self.last, lines.iter().filter(is_log_text));
        lines.iter().for_each(|line| self.traces.note(line));
        let mut fitting_lines = 0;
        for line in lines {
            let length = line.len() as u64 + 1;
            if self.dropped == 0 && self.logged + length <= NODE_LOG_BYTES.get() {
                self.logged += length;
                fitting_lines += 1;
            } else {
                self.dropped += length;
            }
        }
        if let Some((_, file)) = &mut self.file
            && fitting_lines > 0
        {
            // Ignore write errors, such as a full disk, because the run can continue without the log.
            let _ = file.write_all((lines[..fitting_lines].join("\n") + "\n").as_bytes());
        }
    }
}

impl Drop for NodeLog {
    fn drop(&mut self) {
        if let Some((_, file)) = &mut self.file
            && self.dropped > 0
        {
            let note = format!(
                "[eddy: {} bytes left out here; the last lines were:]",
                self.dropped
            );
            let _ = writeln!(file, "{note}");
            for line in &self.last {
                let _ = writeln!(file, "{line}");
            }
        }
    }
}

/// Appends `lines` to `last`, truncating each line and keeping only the last [`LAST_LINES`].
pub(super) fn keep_last_lines<'a>(
    last: &mut VecDeque<String>,
    lines: impl IntoIterator<Item = &'a String, IntoIter: DoubleEndedIterator>,
) {
    let new: Vec<&String> = lines.into_iter().rev().take(LAST_LINES).collect();
    let excess = (last.len() + new.len()).saturating_sub(LAST_LINES);
    last.drain(..excess);
    last.extend(new.iter().rev().map(|line| cut_off(line, LAST_LINE_CHARS)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_of_messages_and_states_do_not_push_out_the_last_lines() {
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
        for _ in 0..LAST_LINES {
            log.append(&noise.map(str::to_owned));
        }
        assert_eq!(log.last, log_lines);
    }

    #[test]
    fn log_is_capped_and_states_how_much_was_left_out() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("n0.log");
        let mut log = NodeLog::create(Some(path.clone())).unwrap();
        let line = "x".repeat((1 << 20) - 1);
        for _ in 0..33 {
            log.append(std::slice::from_ref(&line));
        }
        log.append(&["the end".to_owned()]);
        assert_eq!(log.dropped, (1 << 20) + 8);
        assert_eq!(log.last.back().unwrap(), "the end");
        drop(log);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains("[eddy: 1048584 bytes left out here"));
        assert!(text.ends_with("the end\n"));
    }
}
