//! What nodes said of their state while a run went on, as `states.jsonl` keeps it.
//!
//! ```text
//! {"version":1}
//! [1204,"n1",{"role":"leader","term":2}]
//! ```
//!
//! After the version each line has a time in microseconds since the history began, a node, and what it said.

use std::io::BufRead;

use anyhow::Result;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use super::versioned;
use crate::limits::Quota;

/// The version of the format that this file writes.
const VERSION: u64 = 1;

/// The roles of a node that leads; see `docs/live.md`.
pub(crate) const LEADING: [&str; 3] = ["leader", "primary", "coordinator"];

/// What a node said of its state: a line `state {…}` on its standard error. It holds until the next one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeState {
    /// The time, in microseconds since the history began.
    pub at_us: i64,
    /// The name of the node.
    pub node: String,
    /// The state, a JSON object.
    pub state: String,
}

#[derive(Deserialize)]
struct Line<'a>(i64, String, #[serde(borrow)] &'a RawValue);

impl NodeState {
    /// Returns the state that a line of a node's log says; `None` for any other line.
    pub fn in_log_line(line: &str) -> Option<&str> {
        let state = line.strip_prefix("state ")?.trim();
        let is_object = state.starts_with('{') && serde_json::from_str::<IgnoredAny>(state).is_ok();
        is_object.then_some(state)
    }

    /// Returns the first line of the file.
    pub fn header() -> String {
        versioned::header(VERSION)
    }

    /// Appends the line of this state, without the line break.
    pub fn write_line(&self, line: &mut String) {
        let node = serde_json::Value::from(self.node.as_str());
        *line += &format!("[{},{node},{}]", self.at_us, self.state);
    }

    /// Reads the states of a run, in the order of time. An incomplete last line, as a killed run leaves it, is
    /// ignored, and so are states beyond the limits of the file.
    ///
    /// # Errors
    ///
    /// The file cannot be read, or it has the format of a later version.
    pub fn read_all(file: impl BufRead) -> Result<Vec<NodeState>> {
        let mut states = Vec::new();
        versioned::read(file, "states", VERSION, Quota::STATES, |line| {
            let Line(at_us, node, state) = serde_json::from_str(line)?;
            states.push(NodeState {
                at_us,
                node,
                state: state.get().to_owned(),
            });
            Ok(state.get().len())
        })?;
        Ok(states)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_line_with_an_object_says_a_state() {
        let cases = [
            ("state {\"term\": 2}", Some("{\"term\": 2}")),
            ("state of the art", None),
            ("state {not json}", None),
            ("state 7", None),
            ("the state {}", None),
        ];
        for (line, state) in cases {
            assert_eq!(NodeState::in_log_line(line), state, "{line}");
        }
    }

    #[test]
    fn written_states_are_read_up_to_an_incomplete_line() {
        let said = NodeState {
            at_us: -5,
            node: "n\"1".to_owned(),
            state: r#"{"term":2}"#.to_owned(),
        };
        let mut text = NodeState::header() + "\n";
        said.write_line(&mut text);
        let read = NodeState::read_all(format!("{text}\n[7,\"n0\",{{\"te").as_bytes());
        assert_eq!(read.unwrap(), [said]);
        let later = NodeState::read_all(&b"{\"version\":2}\n"[..]).unwrap_err();
        assert!(later.to_string().contains("version is 2"), "{later}");
        assert_eq!(NodeState::read_all(&b""[..]).unwrap(), []);
    }
}
