//! Parses the state that a node reports through [`show`](glomers::Context::show). A node with a replicated log reports
//! its log. Any other node reports the values that it stores.

use eddy_harness::simulation::Run;
use serde::Deserialize;

/// One state report from a node. Log indexes start at 1.
#[derive(Deserialize)]
pub(super) struct State {
    pub role: String,
    term: Option<u64>,
    /// The most recent log entries. A node without a log reports its values instead, in a JSON field named `has`.
    #[serde(alias = "has")]
    log: Vec<Entry>,
    /// The number of older entries that are omitted from the start of `log`.
    #[serde(default)]
    before: usize,
    /// The number of committed entries, or `None` for a node that stores values without a log.
    pub committed: Option<usize>,
}

/// A log entry or a stored value. It may include a Raft term.
#[derive(Clone, PartialEq, Deserialize)]
#[serde(untagged)]
pub(super) enum Entry {
    Plain(String),
    WithTerm { entry: String, term: Option<u64> },
}

impl State {
    /// Returns the node's latest report at or before `at_us`. That time is in microseconds since the start of the run's
    /// history.
    pub(super) fn latest(run: &Run, node: &str, at_us: i64) -> Result<State, String> {
        let report = run
            .states()
            .iter()
            .rfind(|state| state.node == node && state.at_us <= at_us)
            .ok_or_else(|| format!("{node} has shown no state by then"))?;
        serde_json::from_str(&report.state)
            .map_err(|error| format!("the state of {node} has no log: {error}"))
    }

    /// Formats the node's role and term, for example as `leader in term 3`.
    pub(super) fn role_and_term(&self) -> String {
        match self.term {
            Some(term) => format!("{} in term {term}", self.role),
            None => self.role.clone(),
        }
    }

    /// Returns the reported entries with their indexes, starting at `first_index`.
    pub(super) fn entries_from(&self, first_index: usize) -> impl Iterator<Item = (usize, &Entry)> {
        (self.before + 1..)
            .zip(&self.log)
            .filter(move |(index, _)| *index >= first_index)
    }

    /// Returns the entry at `index`, if the report includes it.
    pub(super) fn entry(&self, index: usize) -> Option<&Entry> {
        self.log.get(index.checked_sub(self.before + 1)?)
    }

    /// Returns whether the node considers the entry at `index` committed.
    pub(super) fn is_committed(&self, index: usize) -> bool {
        self.committed.is_some_and(|committed| index <= committed)
    }
}

impl Entry {
    /// Returns the entry's text. For readability, removes all double quotes, such as those around a key in JSON
    /// notation.
    pub(super) fn text(&self) -> String {
        let (Self::Plain(text) | Self::WithTerm { entry: text, .. }) = self;
        text.replace('"', "")
    }

    pub(super) fn term(&self) -> Option<u64> {
        match self {
            Self::Plain(_) => None,
            Self::WithTerm { term, .. } => *term,
        }
    }
}
