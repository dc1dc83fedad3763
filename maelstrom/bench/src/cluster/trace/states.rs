//! The states that nodes reported during a run, as `states.jsonl` stores them.
//!
//! ```text
//! {"version":2}
//! [1204,"n1",{"role":"leader","has":[1,2]}]
//! [1311,"n1","+=",{"has":[3]}]
//! ```
//!
//! After the version, each line has a time in microseconds since the history began, a node, and either its whole state
//! or `"+="` and a [change](glomers::state_change) to its previous state. Version 1 has only whole states.

use std::collections::BTreeMap;
use std::io::BufRead;

use anyhow::Result;
use glomers::state_change::LatestState;
use serde::Deserialize;
use serde::de::Error as _;
use serde_json::Value as Json;
use serde_json::value::RawValue;

use super::versioned;
use crate::limits::Quota;

/// The version of the format that this file writes.
const VERSION: u64 = 2;

/// The marker that precedes a change, on stderr and in the file.
const CHANGE_MARK: &str = "+=";

/// The role names that denote a leader; see `docs/live.md`.
pub(crate) const LEADING: [&str; 3] = ["leader", "primary", "coordinator"];

/// The whole state of a node, which holds until its next report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeState {
    /// The time, in microseconds since the history began.
    pub at_us: i64,
    /// The name of the node.
    pub node: String,
    /// The state, a JSON object.
    pub state: String,
}

impl NodeState {
    /// Returns the JSON object of a line `state {…}` of a node's stderr, or `None` for any other line.
    /// [`StateUpdate::in_log_line`] also recognizes changes.
    pub fn in_log_line(line: &str) -> Option<&str> {
        json_object(line.strip_prefix("state ")?)
    }

    /// Returns the first line of `states.jsonl` in version 1 of the format, in which every state is whole.
    pub fn header() -> String {
        versioned::header(1)
    }

    /// Appends the line of this state, without the line break.
    pub fn write_line(&self, line: &mut String) {
        StateReport::from(self.clone()).write_line(line);
    }

    /// Reads `states.jsonl` and returns every state in full, which can take far more memory than the file.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`StateLog::read`].
    pub fn read_all(file: impl BufRead) -> Result<Vec<NodeState>> {
        Ok(StateLog::read(file)?.states().collect())
    }
}

/// Returns the trimmed text if it is a JSON object.
fn json_object(text: &str) -> Option<&str> {
    let text = text.trim();
    let is_object = text.starts_with('{') && serde_json::from_str::<&RawValue>(text).is_ok();
    is_object.then_some(text)
}

/// The content of a report. Both forms are JSON objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateUpdate {
    /// The whole state.
    Whole(String),
    /// A change to the node's previous state.
    Change(String),
}

impl StateUpdate {
    /// Parses a line `state {…}` or `state += {…}` of a node's stderr. Returns `None` for any other line.
    pub fn in_log_line(line: &str) -> Option<StateUpdate> {
        let rest = line.strip_prefix("state ")?;
        match rest.trim_start().strip_prefix(CHANGE_MARK) {
            Some(change) => Some(StateUpdate::Change(json_object(change)?.to_owned())),
            None => Some(StateUpdate::Whole(NodeState::in_log_line(line)?.to_owned())),
        }
    }

    /// Returns the JSON object of either form.
    pub fn json(&self) -> &str {
        let (StateUpdate::Whole(json) | StateUpdate::Change(json)) = self;
        json
    }

    /// Applies the update to a node's state, and returns the form in which to store it. Regardless of the form that the
    /// node used, its first state is stored in full, and a large state that only grew is stored as a change.
    pub(crate) fn compact(self, latest: &mut LatestState) -> StateUpdate {
        let is_first = latest.as_str().is_empty();
        let change = match self {
            StateUpdate::Whole(state) => latest.replace(state),
            StateUpdate::Change(change) => {
                latest.apply(&change);
                (!is_first).then_some(change)
            }
        };
        change.map_or_else(
            || StateUpdate::Whole(latest.as_str().to_owned()),
            StateUpdate::Change,
        )
    }

    fn apply_to(&self, latest: &mut LatestState) {
        match self {
            StateUpdate::Whole(state) => *latest = LatestState::new(state.clone()),
            StateUpdate::Change(change) => latest.apply(change),
        }
    }
}

/// A line of `states.jsonl`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateReport {
    /// The time, in microseconds since the history began.
    pub at_us: i64,
    /// The name of the node.
    pub node: String,
    /// Its new state.
    pub update: StateUpdate,
}

#[derive(Deserialize)]
struct Line<'a>(
    i64,
    String,
    #[serde(borrow)] &'a RawValue,
    #[serde(borrow, default)] Option<&'a RawValue>,
);

impl StateReport {
    /// Returns the first line of the file.
    pub fn header() -> String {
        versioned::header(VERSION)
    }

    /// Appends the line of this report, without the line break.
    pub fn write_line(&self, line: &mut String) {
        let (at_us, node) = (self.at_us, Json::from(self.node.as_str()));
        *line += &match &self.update {
            StateUpdate::Whole(state) => format!("[{at_us},{node},{state}]"),
            StateUpdate::Change(change) => format!("[{at_us},{node},\"{CHANGE_MARK}\",{change}]"),
        };
    }

    fn parse(line: &str) -> serde_json::Result<StateReport> {
        let Line(at_us, node, third, fourth) = serde_json::from_str(line)?;
        let update = match fourth {
            None => StateUpdate::Whole(third.get().to_owned()),
            Some(change) if third.get().trim_matches('"') == CHANGE_MARK => {
                StateUpdate::Change(change.get().to_owned())
            }
            Some(_) => {
                let problem = format!("expected \"{CHANGE_MARK}\" before a change, not {third}");
                return Err(serde_json::Error::custom(problem));
            }
        };
        Ok(StateReport {
            at_us,
            node,
            update,
        })
    }
}

impl From<NodeState> for StateReport {
    fn from(NodeState { at_us, node, state }: NodeState) -> StateReport {
        StateReport {
            at_us,
            node,
            update: StateUpdate::Whole(state),
        }
    }
}

/// The state reports of all nodes of a run.
#[derive(Clone, Debug, Default)]
pub struct StateLog {
    /// The reports in order of time.
    pub reports: Vec<StateReport>,
}

impl StateLog {
    /// Builds a log from whole states. A large state that only grew is stored as a change.
    pub fn of(states: &[NodeState]) -> StateLog {
        let mut latest: BTreeMap<&str, LatestState> = BTreeMap::new();
        let reports = states
            .iter()
            .map(|NodeState { at_us, node, state }| StateReport {
                at_us: *at_us,
                node: node.clone(),
                update: StateUpdate::Whole(state.clone()).compact(latest.entry(node).or_default()),
            });
        StateLog {
            reports: reports.collect(),
        }
    }

    /// Reads `states.jsonl`. Ignores reports beyond the file's limits, and an incomplete last line, which a killed run
    /// can leave behind.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read, has a malformed line, or has a newer format version.
    pub fn read(file: impl BufRead) -> Result<StateLog> {
        let mut reports = Vec::new();
        versioned::read(file, "states", VERSION, Quota::STATES, |line| {
            let report = StateReport::parse(line)?;
            let bytes = report.update.json().len();
            reports.push(report);
            Ok(bytes)
        })?;
        Ok(StateLog { reports })
    }

    /// Returns the whole state after each report.
    pub fn states(&self) -> impl Iterator<Item = NodeState> {
        let mut latest: BTreeMap<&str, LatestState> = BTreeMap::new();
        self.reports.iter().map(move |report| {
            let state = latest.entry(&report.node).or_default();
            report.update.apply_to(state);
            NodeState {
                at_us: report.at_us,
                node: report.node.clone(),
                state: state.as_str().to_owned(),
            }
        })
    }

    /// Returns the state of a node at a time, or `None` if the node had not reported one yet.
    pub fn state_at(&self, node: &str, at_us: i64) -> Option<Json> {
        let end = self.reports.partition_point(|report| report.at_us <= at_us);
        let earlier = &self.reports[..end];
        let last_whole = earlier.iter().rposition(|report| {
            report.node == node && matches!(report.update, StateUpdate::Whole(_))
        })?;
        let mut state = LatestState::default();
        for report in earlier[last_whole..]
            .iter()
            .filter(|entry| entry.node == node)
        {
            report.update.apply_to(&mut state);
        }
        state.as_str().parse().ok()
    }

    /// Returns the lines of `states.jsonl` in version 1 of the format, in which every state is whole.
    pub fn version_1_lines(&self) -> impl Iterator<Item = String> {
        let lines = self.states().map(|state| {
            let mut line = String::new();
            state.write_line(&mut line);
            line
        });
        std::iter::once(NodeState::header()).chain(lines)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_line_with_an_object_reports_a_state() {
        let whole = |json: &str| Some(StateUpdate::Whole(json.to_owned()));
        let change = |json: &str| Some(StateUpdate::Change(json.to_owned()));
        for (line, update) in [
            (r#"state {"term": 2}"#, whole(r#"{"term": 2}"#)),
            (r#"state += {"has":[2]}"#, change(r#"{"has":[2]}"#)),
            ("state += 1", None),
            ("state of the art", None),
            ("state {not json}", None),
            ("state 7", None),
            ("the state {}", None),
        ] {
            assert_eq!(StateUpdate::in_log_line(line), update, "{line}");
        }
    }

    #[test]
    fn growing_sets_are_stored_in_linear_space_and_read_back_whole() {
        let states: Vec<NodeState> = (0..2000)
            .map(|step| NodeState {
                at_us: step - 5,
                node: format!("n\"{}", step % 2),
                state: json!({ "has": Vec::from_iter(0..step), "size": step }).to_string(),
            })
            .collect();
        let mut text = StateReport::header() + "\n";
        for report in StateLog::of(&states).reports {
            report.write_line(&mut text);
            text.push('\n');
        }
        assert!(text.len() < 60 * states.len(), "{} bytes", text.len());

        let log = StateLog::read(format!("{text}[7,\"n0\",{{\"te").as_bytes()).unwrap();
        assert!(log.states().eq(states));
        assert_eq!(log.state_at("n\"1", -5), None);
        let state = json!({ "has": Vec::from_iter(0..999), "size": 999 });
        assert_eq!(log.state_at("n\"1", 995), Some(state));
    }

    #[test]
    fn version_1_is_read_and_exported_unchanged() {
        let text = "{\"version\":1}\n[-5,\"n0\",{\"term\": 2}]\n[7,\"n1\",{}]";
        let log = StateLog::read(text.as_bytes()).unwrap();
        assert!(log.version_1_lines().eq(text.lines()));
        assert_eq!(NodeState::read_all(&b""[..]).unwrap(), []);
    }

    #[test]
    fn later_version_and_unknown_operator_are_errors() {
        for (text, problem) in [
            ("{\"version\":3}\n", "version is 3"),
            ("{\"version\":2}\n[1,\"n0\",\"-=\",{}]\n", "not \"-=\""),
        ] {
            let error = format!("{:#}", StateLog::read(text.as_bytes()).unwrap_err());
            assert!(error.contains(problem), "{error}");
        }
    }
}
