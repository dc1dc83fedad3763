//! What a finding is about, as data.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::edn::Value;
use crate::history::Operation;

/// What a warning, a breach or an explanation is about. Eddy selects the exchange from this, and never from the text.
///
/// If there is a key, an explanation describes an operation only by its effect on that key. If there is a member, it
/// describes a read of a set only by whether it returned that member. Quotes keep the parts about both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSubject", into = "StoredSubject")]
pub struct Subject {
    /// The history indices of the entries that the text names, in its order.
    pub(crate) operations: Vec<usize>,
    /// The nodes that the text names. Those of the operations may be left out.
    pub(crate) nodes: Vec<String>,
    /// The times that the text states, apart from those of the operations.
    pub(crate) times: Vec<Duration>,
    pub(crate) key: Option<Value>,
    /// Further keys, as in a cycle of transactions.
    pub(crate) other_keys: Vec<Value>,
    /// One value of the key, or of a set. Only an explanation has one.
    pub(crate) member: Option<Value>,
    /// The link on which the member should have traveled.
    pub(crate) link: Option<Link>,
}

/// The messages to one node that an explanation blames.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    /// The sender, or `None` for any.
    pub from: Option<String>,
    pub to: String,
    /// When those messages were sent.
    pub period: RangeInclusive<Duration>,
}

impl Subject {
    /// Returns the subject that consists of these entries of the history.
    pub fn of_operations<'a>(entries: impl IntoIterator<Item = &'a Operation>) -> Subject {
        Subject {
            operations: entries.into_iter().map(|entry| entry.index).collect(),
            ..Subject::default()
        }
    }

    /// Returns the subject that consists of the nodes with these names.
    pub fn of_nodes(names: impl IntoIterator<Item = impl ToString>) -> Subject {
        Subject {
            nodes: names.into_iter().map(|name| name.to_string()).collect(),
            ..Subject::default()
        }
    }

    /// Returns the subject that is one value of a key.
    pub(crate) fn value_of(key: &Value, value: &Value) -> Subject {
        Subject {
            key: Some(key.clone()),
            member: Some(value.clone()),
            ..Subject::default()
        }
    }

    /// Adds a key, as the clients' operations have it. `nil`, the key of a set or a counter, adds nothing.
    #[must_use]
    pub fn with_key(mut self, key: &Value) -> Subject {
        match self.key {
            _ if key.is_nil() => {}
            None => self.key = Some(key.clone()),
            Some(_) => self.other_keys.push(key.clone()),
        }
        self
    }

    /// Adds times, which count from the start of the history.
    pub(crate) fn with_times(mut self, times: impl IntoIterator<Item = Duration>) -> Subject {
        self.times.extend(times);
        self
    }

    /// Adds the operations, nodes and times of `other`. Its keys count only if this subject has no key or member.
    pub(crate) fn include(&mut self, other: &Subject) {
        self.operations.extend(&other.operations);
        self.nodes.extend_from_slice(&other.nodes);
        self.times.extend(&other.times);
        if self.key.is_none() && self.member.is_none() {
            self.key.clone_from(&other.key);
            self.other_keys.clone_from(&other.other_keys);
        }
    }

    pub(crate) fn keys(&self) -> Vec<Value> {
        self.key.iter().chain(&self.other_keys).cloned().collect()
    }
}

/// The subject of a warning in `results.json`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct StoredSubject {
    operations: Vec<usize>,
    nodes: Vec<String>,
    keys: Vec<Json>,
    times_ns: Vec<u64>,
}

impl From<Subject> for StoredSubject {
    fn from(subject: Subject) -> StoredSubject {
        let times = subject.times.iter();
        StoredSubject {
            keys: subject.keys().iter().map(Value::to_plain_json).collect(),
            times_ns: times.map(|time| time.as_nanos() as u64).collect(),
            operations: subject.operations,
            nodes: subject.nodes,
        }
    }
}

impl From<StoredSubject> for Subject {
    fn from(stored: StoredSubject) -> Subject {
        let mut keys = stored.keys.iter().map(Value::from_json);
        Subject {
            key: keys.next(),
            other_keys: keys.collect(),
            operations: stored.operations,
            nodes: stored.nodes,
            ..Subject::default()
        }
        .with_times(stored.times_ns.into_iter().map(Duration::from_nanos))
    }
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;
    use serde_json::json;

    use super::*;

    #[test]
    fn stored_subject_reads_back_unchanged() {
        let history = history("0 invoke read nil\n0 ok read 1");
        let mut subject = Subject::of_operations(history.iter())
            .with_key(&7.into())
            .with_key(&"8".into())
            .with_times([Duration::from_nanos(1_234_567_891)]);
        subject.include(&Subject::of_nodes(["n1"]));
        let stored = json!({
            "operations": [0, 1],
            "nodes": ["n1"],
            "keys": [7, "8"],
            "times-ns": [1_234_567_891],
        });
        assert_eq!(json!(subject), stored);
        assert_eq!(Subject::deserialize(stored).unwrap(), subject);
    }
}
