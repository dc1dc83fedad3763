//! Explains why the history of a set workload is invalid. The explanation says which values are
//! missing on which nodes, based on each node's last read. That read counts only if it had to
//! return the value. A node that stopped answering may have received the value later.

use std::collections::{BTreeMap, BTreeSet};

use super::NodeOf;
use super::elements::Element;
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of values that one sentence lists.
const MAX_LISTED_VALUES: usize = 10;

/// The maximum number of groups to describe. A *group* consists of the values that are missing on
/// exactly the same nodes. A limit is needed because a large cluster can have nearly as many groups
/// as lost values.
const MAX_LISTED_GROUPS: usize = 3;

/// The number of node names that an abbreviated list shows.
const MAX_LISTED_NAMES: usize = 3;

/// Describes the lost values, with one sentence per group. Each sentence lists the values and the
/// nodes that lack them. If the last reads returned values that no client added, one more sentence
/// lists those values.
///
/// `elements` has an entry for each value that a client tried to add, and `lost` is the subset that
/// was lost. `node_of` maps a client process to its node, if that node is known.
pub(super) fn describe(
    history: &History,
    elements: &[Element],
    lost: &[&Element],
    node_of: &NodeOf<'_>,
) -> Vec<String> {
    let reads = history
        .clients()
        .filter(|op| op.kind == Kind::Ok && op.f == "read");
    let reads_with_reader_name = reads.map(|read| {
        let process = || format!("process {}", read.process);
        (node_of(read.process).unwrap_or_else(process), read)
    });
    let nodes = BTreeSet::from_iter(history.clients().filter_map(|op| node_of(op.process)));
    // A later read overwrites an earlier one, so the map keeps the last read of each reader. A
    // reader is a node, or a client process if the node is unknown.
    let last_reads: BTreeMap<String, &Operation> = reads_with_reader_name.collect();
    let values_by_reader = last_reads.iter().map(|(name, read)| {
        let values = read.value.as_seq().unwrap_or_default();
        (name, values.iter().collect())
    });
    let values_by_reader: BTreeMap<&String, BTreeSet<&Value>> = values_by_reader.collect();
    let has_final_reads = last_reads.values().any(|read| read.is_final());
    let had_to_return = |read: &Operation, element: &Element| {
        let invocation = history.invocation(read).unwrap_or(read);
        (read.is_final() || !has_final_reads) && element.known_index < Some(invocation.index)
    };
    let mut groups: BTreeMap<Vec<&str>, Vec<&Value>> = BTreeMap::new();
    for element in lost {
        let missing_on = values_by_reader.iter().filter(|(name, values)| {
            !values.contains(element.value) && had_to_return(last_reads[**name], element)
        });
        let mut missing_on: Vec<&str> = missing_on.map(|(name, _)| name.as_str()).collect();
        // Sort by length first, so that n9 comes before n10.
        missing_on.sort_by_key(|name| (name.len(), *name));
        groups.entry(missing_on).or_default().push(element.value);
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, values)| std::cmp::Reverse(values.len()));
    let omitted_groups = groups.split_off(groups.len().min(MAX_LISTED_GROUPS));
    let groups = groups.into_iter().map(|(names, values)| {
        let count = values.len();
        let subject = match count {
            1 => "1 value is missing".to_owned(),
            _ => format!("{count} values are missing"),
        };
        let location = match names.len() {
            0 => "from earlier reads, but not from the last ones".to_owned(),
            n if n == values_by_reader.len().max(nodes.len()) && n > 1 => {
                "on every node".to_owned()
            }
            // These names refer to client processes, because their nodes are unknown. A client does
            // not store values, so write "did not read" instead of "missing on".
            _ if node_of(last_reads[names[0]].process).is_none() => {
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
    let never_added = values_by_reader.values().flatten().copied();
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

/// Formats a list of names. A long list is abbreviated, as in `n0, n1, n2 and 21 others`.
fn format_names(names: &[&str]) -> String {
    match names.split_at_checked(MAX_LISTED_NAMES) {
        Some((first, others @ [_, _, ..])) => {
            format!("{} and {} others", first.join(", "), others.len())
        }
        _ => names.join(", "),
    }
}

fn format_values(values: &[&Value]) -> String {
    let mut texts: Vec<String> = values
        .iter()
        .take(MAX_LISTED_VALUES)
        .map(ToString::to_string)
        .collect();
    if values.len() > MAX_LISTED_VALUES {
        texts.push("…".to_owned());
    }
    texts.join(", ")
}
