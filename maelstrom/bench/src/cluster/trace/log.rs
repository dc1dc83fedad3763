//! The timestamped lines that nodes wrote to stderr, as stored in `logs.jsonl`.
//!
//! ```text
//! {"version":1}
//! [1204,57,"n1","starting an election"]
//! ```
//!
//! After the version header, each line is an array of the fields of a [`LogLine`], in declaration order.

use std::io::BufRead;

use anyhow::Result;
use serde_json::json;

use super::versioned;
use crate::limits::Quota;

/// The current version of the file format.
const VERSION: u64 = 1;

/// A line that a node wrote to stderr. State reports, which are lines such as `state {…}`, are excluded. They are
/// recorded as a [`NodeState`](super::NodeState) instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogLine {
    /// The time, in microseconds since the history began. It is negative during node startup, which precedes the
    /// history.
    pub at_us: i64,
    /// The ID of the first message sent after this line. It orders the line relative to messages with the same
    /// timestamp.
    pub next_message: u64,
    /// The name of the node.
    pub node: String,
    /// The line without its line break, truncated if it is very long.
    pub text: String,
}

impl LogLine {
    /// Returns the first line of the file.
    pub fn header() -> String {
        versioned::header(VERSION)
    }

    /// Appends this line in the file's format, without the line break.
    pub(crate) fn write_line(&self, line: &mut String) {
        *line += &json!([self.at_us, self.next_message, self.node, self.text]).to_string();
    }
}

/// The log lines of all nodes of a run.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The lines in chronological order.
    pub lines: Vec<LogLine>,
    /// Whether the file reached its size limit, in which case later lines are only in the per-node log files in
    /// `node-logs/`.
    pub is_truncated: bool,
}

impl Log {
    /// Reads `logs.jsonl`. Ignores an incomplete last line, which a killed run can leave behind.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read or has a newer format version.
    pub fn read(file: impl BufRead) -> Result<Log> {
        let mut lines = Vec::new();
        let quota = versioned::read(file, "logs", VERSION, Quota::LOG, |line| {
            let (at_us, next_message, node, text): (_, _, _, String) = serde_json::from_str(line)?;
            let bytes = text.len();
            lines.push(LogLine {
                at_us,
                next_message,
                node,
                text,
            });
            Ok(bytes)
        })?;
        Ok(Log {
            lines,
            is_truncated: quota.is_exhausted(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trip_ignores_incomplete_last_line() {
        let line = LogLine {
            at_us: -5,
            next_message: 3,
            node: "n1".to_owned(),
            text: "got \"x\"\t\u{1b}[0m".to_owned(),
        };
        let mut text = LogLine::header() + "\n";
        line.write_line(&mut text);
        let log = Log::read(format!("{text}\n[7,4,\"n0\",\"go").as_bytes()).unwrap();
        assert_eq!((log.lines, log.is_truncated), (vec![line], false));
    }
}
