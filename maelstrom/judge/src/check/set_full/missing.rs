//! Describes which nodes are missing which elements, based on each node's last read.

use std::collections::{BTreeMap, BTreeSet};

use super::NodeOf;
use super::elements::Element;
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of values that one sentence lists.
const MAX_LISTED: usize = 10;

/// Values that are missing on the same nodes form a group, and this is the maximum number of groups
/// to describe. The limit is needed because in a cluster of 25 nodes, nearly every value may have
/// its own group.
const GROUPS_MAX: usize = 3;

/// The number of node names to print if a group has many nodes.
const NAMES_MAX: usize = 3;

/// Returns sentences that describe where the lost elements are missing. Elements that are missing
/// on the same nodes form one group. Also lists any values that the last reads returned but that no
/// client added.
pub(super) fn describe(
    history: &History,
    elements: &[Element],
    lost: &[&Element],
    node_of: &NodeOf<'_>,
) -> Vec<String> {
    let reads = history
        .clients()
        .filter(|op| op.kind == Kind::Ok && op.f == "read");
    let reads_by_name = reads.map(|read| {
        let process = || format!("process {}", read.process);
        (node_of(read.process).unwrap_or_else(process), read)
    });
    // Keep the last read of each node, or of each process if the nodes are unknown.
    let last_reads: BTreeMap<String, &Operation> = reads_by_name.collect();
    let read_values = last_reads.iter().map(|(name, read)| {
        let values = read.value.as_seq().unwrap_or_default();
        (name, values.iter().collect())
    });
    let read_values: BTreeMap<&String, BTreeSet<&Value>> = read_values.collect();
    let mut groups: BTreeMap<Vec<&str>, Vec<&Value>> = BTreeMap::new();
    for element in lost {
        let missing_on = read_values
            .iter()
            .filter(|(_, read_values)| !read_values.contains(element.value));
        let mut missing_on: Vec<&str> = missing_on.map(|(name, _)| name.as_str()).collect();
        // Sort n9 before n10.
        missing_on.sort_by_key(|name| (name.len(), *name));
        groups.entry(missing_on).or_default().push(element.value);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, values)| std::cmp::Reverse(values.len()));
    let omitted_groups = groups.split_off(groups.len().min(GROUPS_MAX));
    let groups = groups.into_iter().map(|(names, values)| {
        let count = values.len();
        let subject = match count {
            1 => "1 value is missing".to_owned(),
            _ => format!("{count} values are missing"),
        };
        let location = match names.len() {
            0 => "from earlier reads, but not from the last ones".to_owned(),
            n if n == read_values.len() && n > 1 => "on every node".to_owned(),
            // The nodes are unknown, so the names are those of client processes. A client does not
            // store values, so "missing on" would be the wrong wording.
            _ if names[0].starts_with("process ") => {
                let plural = if count == 1 { "" } else { "s" };
                let (readers, values) = (format_names(&names), format_values(&values));
                return format!("{readers} did not read {count} value{plural}: {values}");
            }
            _ => format!("on {}", format_names(&names)),
        };
        format!("{subject} {location}: {}", format_values(&values))
    });
    let mut lines: Vec<String> = groups.collect();
    match omitted_groups.iter().map(|(_, values)| values.len()).sum() {
        0 => {}
        1 => lines.push("1 more value is missing elsewhere".to_owned()),
        count => lines.push(format!("{count} more values are missing elsewhere")),
    }

    let added: BTreeSet<&Value> = elements.iter().map(|element| element.value).collect();
    let never_added = read_values.values().flatten().copied();
    let never_added: BTreeSet<&Value> =
        never_added.filter(|value| !added.contains(value)).collect();
    if !never_added.is_empty() {
        lines.push(format!(
            "reads show values that were never added: {} (a value keeps its type: 0, 0.0 and \"0\" are \
             three values)",
            format_values(&Vec::from_iter(never_added))
        ));
    }
    lines
}

/// Formats the first few names and counts the rest: `n0, n1, n2 and 21 others`.
fn format_names(names: &[&str]) -> String {
    match names.split_at_checked(NAMES_MAX) {
        Some((first, others @ [_, _, ..])) => {
            format!("{} and {} others", first.join(", "), others.len())
        }
        _ => names.join(", "),
    }
}

fn format_values(values: &[&Value]) -> String {
    let mut texts: Vec<String> = values
        .iter()
        .take(MAX_LISTED)
        .map(ToString::to_string)
        .collect();
    if values.len() > MAX_LISTED {
        texts.push("…".to_owned());
    }
    texts.join(", ")
}
