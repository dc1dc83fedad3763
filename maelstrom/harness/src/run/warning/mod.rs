//! Warnings about a test run. A warning does not change the run's verdict (valid, invalid or unknown).

mod kind;
mod recovery_status;
mod subject;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::edn::Value;

pub use kind::WarningKind;
pub use kind::Weight;
pub use recovery_status::RecoveryObservation;
pub use recovery_status::RecoveryStatus;
pub(crate) use subject::Link;
pub use subject::Subject;

/// A problem that needs the user's attention, and the number of times that it occurred in a run.
///
/// An example of the displayed form is `n0: 3 late replies, the first: …`. The last part describes the first
/// occurrence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// What happened.
    pub kind: WarningKind,
    /// The name of the affected node, or `None` if the warning concerns the whole run.
    pub node: Option<String>,
    /// The number of occurrences. For `WarningKind::UnloggedOutput`, this is the number of bytes instead.
    pub count: u64,
    /// A description of the first occurrence, in one or two sentences.
    pub first: String,
    /// What that description is about. It is empty in a warning that release 0.3.0 or earlier stored.
    pub subject: Box<Subject>,
}

impl Warning {
    /// Creates a warning that concerns the whole cluster.
    pub(crate) fn of_cluster(kind: WarningKind, count: u64, first: String) -> Warning {
        Warning {
            kind,
            node: None,
            count,
            first,
            subject: Box::default(),
        }
    }

    /// Creates a warning that concerns one node.
    pub(crate) fn of_node(kind: WarningKind, node: &str, count: u64, first: String) -> Warning {
        Warning {
            node: Some(node.to_owned()),
            ..Warning::of_cluster(kind, count, first)
        }
    }

    /// Says what the first occurrence is about.
    pub(crate) fn about(self, subject: Subject) -> Warning {
        Warning {
            subject: Box::new(subject),
            ..self
        }
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let starts_with_node = |node: &str| self.first.split(' ').next() == Some(node);
        if let Some(node) = self.node.as_deref().filter(|node| !starts_with_node(node)) {
            write!(f, "{node}: ")?;
        }
        let Warning {
            kind, count, first, ..
        } = self;
        let qualifier = if *count == 1 { "" } else { ", the first" };
        write!(f, "{}{qualifier}: {first}", kind.counted(*count))
    }
}

/// The warnings of a run, by kind and node index.
#[derive(Debug, Default)]
pub(crate) struct Warnings(BTreeMap<(WarningKind, Option<usize>), Occurrences>);

#[derive(Debug)]
struct Occurrences {
    warning: Warning,
    /// The number of warnings that were recorded before this one.
    position: usize,
}

impl Warnings {
    /// Records a warning about a node, or about the whole run if `node` is `None`. Returns the new total for this kind
    /// and node.
    pub(crate) fn add(&mut self, kind: WarningKind, node: Option<usize>, text: &str) -> u64 {
        self.add_many(kind, node, 1, text)
    }

    /// Records `count` occurrences of a warning, and returns the new total.
    pub(crate) fn add_many(
        &mut self,
        kind: WarningKind,
        node: Option<usize>,
        count: u64,
        text: &str,
    ) -> u64 {
        self.record(kind, node, count, || {
            Warning::of_cluster(kind, count, text.to_owned())
        })
    }

    /// Counts occurrences, and keeps the warning that `describe` returns if they are the first. Returns the new total.
    fn record(
        &mut self,
        kind: WarningKind,
        node: Option<usize>,
        count: u64,
        describe: impl FnOnce() -> Warning,
    ) -> u64 {
        let position = self.0.len();
        self.0
            .entry((kind, node))
            .and_modify(|occurrences| occurrences.warning.count += count)
            .or_insert_with(|| Occurrences {
                warning: describe(),
                position,
            })
            .warning
            .count
    }

    /// Adds warnings that name their nodes. `nodes` holds the names of all nodes.
    pub(crate) fn extend(&mut self, warnings: Vec<Warning>, nodes: &[String]) {
        for warning in warnings {
            let node = nodes
                .iter()
                .position(|name| Some(name) == warning.node.as_ref());
            self.record(warning.kind, node, warning.count, || warning);
        }
    }

    /// Returns all warnings, sorted by kind. Within a kind, the node on which it occurred first comes first.
    pub(crate) fn into_list(self, nodes: &[String]) -> Vec<Warning> {
        let mut warnings = Vec::from_iter(self.0);
        warnings.sort_by_key(|((kind, _), occurrences)| (*kind, occurrences.position));
        warnings
            .into_iter()
            .map(|((_, node), occurrences)| Warning {
                node: node.map(|node| nodes[node].clone()),
                ..occurrences.warning
            })
            .collect()
    }
}

/// Formats a time for a warning, such as `1.204 s`.
pub(crate) fn format_seconds(at: Duration) -> String {
    format!("{:.3} s", at.as_secs_f64())
}

/// Truncates text, such as a message body, so that it fits in a one-line warning.
pub(crate) fn short_excerpt(text: &str) -> String {
    crate::tools::text::shortened_body(text, 70)
}

/// Formats a value as JSON, and truncates the text if it is long. JSON shows the difference between `"7"` and `7`.
pub(crate) fn json_excerpt(value: &Value) -> String {
    short_excerpt(&value.to_plain_json().to_string())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn warnings_are_sorted_by_kind_and_first_occurrence() {
        let mut warnings = Warnings::default();
        warnings.add(WarningKind::LateReply, Some(1), "a");
        warnings.add(WarningKind::LateReply, Some(0), "b");
        let total = warnings.add(WarningKind::LateReply, Some(1), "c");
        assert_eq!(total, 2);
        warnings.add(WarningKind::MalformedLine, Some(1), "d");
        let nodes = ["n0".to_owned(), "n1".to_owned()];
        let lines: Vec<String> = warnings
            .into_list(&nodes)
            .iter()
            .map(Warning::to_string)
            .collect();
        assert_eq!(
            lines,
            [
                "n1: 1 line that is not a message: d",
                "n1: 2 late replies, the first: a",
                "n0: 1 late reply: b",
            ]
        );
    }

    #[test]
    fn kind_names_and_labels_are_unique() {
        let names: BTreeSet<_> = WarningKind::all().map(WarningKind::name).collect();
        let labels: BTreeSet<_> = WarningKind::all().map(WarningKind::label).collect();
        let count = WarningKind::all().count();
        assert_eq!((names.len(), labels.len()), (count, count));
    }
}
