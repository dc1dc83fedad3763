//! Summarizes the warnings of a run.

use std::collections::BTreeMap;

use eddy_harness::run::warning::{Warning, WarningKind, Weight};

/// The maximum number of node names in one line of the summary.
const MAX_LISTED_NODES: usize = 3;

/// Returns one line for each kind of warning. The line gives the total count, the affected nodes and a description of
/// the first occurrence, unless `headline` has that already.
///
/// Severe kinds come first, because they may explain the anomalies that the checkers found. A kind is severe if it
/// proves or suggests a bug, or reports a violation of Maelstrom's protocol.
pub(crate) fn summarize_by_kind(warnings: &[Warning], headline: &str) -> Vec<String> {
    let mut kinds: BTreeMap<(bool, WarningKind), Vec<&Warning>> = BTreeMap::new();
    for warning in warnings {
        let is_severe = warning.kind.weight() != Weight::Note || warning.kind.is_violation();
        // `false` sorts before `true`, so the negation puts the severe kinds first.
        let key = (!is_severe, warning.kind);
        kinds.entry(key).or_default().push(warning);
    }
    kinds
        .into_iter()
        .map(|((_, kind), warnings)| summarize_kind(kind, &warnings, headline))
        .collect()
}

/// Returns the line for a nonempty list of warnings of one kind.
fn summarize_kind(kind: WarningKind, warnings: &[&Warning], headline: &str) -> String {
    let total: u64 = warnings.iter().map(|warning| warning.count).sum();
    let nodes: Vec<&str> = warnings
        .iter()
        .filter_map(|warning| warning.node.as_deref())
        .collect();
    let counts = format!("{}: {total}{}", kind.label(), node_list(&nodes));
    let is_in_headline = warnings
        .iter()
        .any(|warning| headline.contains(&warning.first));
    if is_in_headline {
        return counts;
    }
    // Each node has its own first occurrence, and their order is not known.
    let example = if nodes.len() > 1 {
        "For example"
    } else {
        "The first"
    };
    format!("{counts}. {example}: {}", warnings[0].first)
}

/// Formats node names in parentheses, with a leading space. A long list is abbreviated.
fn node_list(nodes: &[&str]) -> String {
    match nodes.len() {
        0 => String::new(),
        1..=MAX_LISTED_NODES => format!(" ({})", nodes.join(", ")),
        _ => {
            let (named, others) = nodes.split_at(MAX_LISTED_NODES - 1);
            format!(" ({} and {} other nodes)", named.join(", "), others.len())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(kind: WarningKind, node: Option<&str>, count: u64) -> Warning {
        Warning {
            kind,
            node: node.map(str::to_owned),
            count,
            first: format!("example {count}"),
            subject: Default::default(),
        }
    }

    #[test]
    fn summary_has_one_line_per_kind_with_violations_first() {
        let late_reply = WarningKind::LateReply;
        let mut warnings = vec![
            warning(WarningKind::IneffectiveFault, None, 7),
            warning(WarningKind::MessageBeforeInit, Some("n1"), 1),
        ];
        assert_eq!(
            summarize_by_kind(&warnings, ""),
            [
                "messages before the answer to init: 1 (n1). The first: example 1",
                "faults without effect: 7. The first: example 7",
            ]
        );
        warnings.clear();
        warnings.extend(["n0", "n1", "n2", "n3"].map(|node| warning(late_reply, Some(node), 2)));
        assert_eq!(
            summarize_by_kind(&warnings, ""),
            ["late replies: 8 (n0, n1 and 2 other nodes). For example: example 2"]
        );
        assert_eq!(
            summarize_by_kind(&warnings, "A headline with example 2."),
            ["late replies: 8 (n0, n1 and 2 other nodes)"]
        );
    }
}
