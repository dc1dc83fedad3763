//! Explains why the history of a set workload is invalid, by listing which values are missing on
//! which nodes. For example: `2 values are missing on n1, n3: 7, 12`.
//!
//! The explanation is based on the last read of each *reader*. A reader is a node, or a client
//! process if its node is unknown.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::NodeOf;
use super::elements::Element;
use crate::edn::Value;
use crate::history::{History, Kind, Operation};

/// The maximum number of values that one sentence lists.
const MAX_LISTED_VALUES: usize = 10;

/// The maximum number of groups to describe. A limit is needed because a large cluster can have
/// nearly as many groups as lost values.
const MAX_LISTED_GROUPS: usize = 3;

/// The number of node names that an abbreviated list shows.
const MAX_LISTED_NAMES: usize = 3;

/// Describes the lost values, with one sentence per [`Group`]. Each sentence lists the values and
/// the nodes that lack them. If the last reads returned values that no client added, one more
/// sentence lists those values.
///
/// `elements` has an entry for each value that a client tried to add, and `lost` is the subset that
/// was lost. `node_of` maps a client process to its node, if that node is known.
pub(super) fn describe(
    history: &History,
    elements: &[Element],
    lost: &[&Element],
    node_of: &NodeOf<'_>,
) -> Vec<String> {
    let readers = Readers::new(history, node_of);
    let mut groups = readers.group_lost_values(lost);
    let omitted_groups = groups.split_off(groups.len().min(MAX_LISTED_GROUPS));

    let mut lines: Vec<String> = groups
        .iter()
        .map(|group| readers.describe_group(group))
        .collect();
    let omitted_count: usize = omitted_groups.iter().map(|group| group.values.len()).sum();
    match omitted_count {
        0 => {}
        1 => lines.push("1 more value is missing elsewhere".to_owned()),
        count => lines.push(format!("{count} more values are missing elsewhere")),
    }

    let never_added = readers.values_never_added(elements);
    if !never_added.is_empty() {
        let values = format_values(&never_added);
        lines.push(format!(
            "reads show values that were never added: {values} (a value keeps its type: 0, 0.0 and \
             \"0\" are three values)"
        ));
    }
    lines
}

/// The lost values that exactly the same readers are missing.
struct Group<'a> {
    reader_names: Vec<&'a str>,
    values: Vec<&'a Value>,
}

/// The last successful read of one reader.
struct LastRead<'h> {
    values: BTreeSet<&'h Value>,
    /// The history index at which the read began.
    invocation_index: usize,
    /// Whether this is one of the reads at the end of the run.
    is_final: bool,
    /// Whether the reader is a node, rather than a client process.
    is_from_node: bool,
}

/// What each reader saw last.
struct Readers<'h> {
    /// The last reads, by the name of the reader.
    last_reads: BTreeMap<String, LastRead<'h>>,
    /// The number of nodes that clients used, including nodes that answered no read.
    node_count: usize,
    has_final_reads: bool,
}

impl<'h> Readers<'h> {
    fn new(history: &'h History, node_of: &NodeOf<'_>) -> Readers<'h> {
        let mut completions: BTreeMap<String, &Operation> = BTreeMap::new();
        for op in history.clients() {
            if op.kind == Kind::Ok && op.f == "read" {
                let name = node_of(op.process).unwrap_or_else(|| format!("process {}", op.process));
                // A later read replaces an earlier one.
                completions.insert(name, op);
            }
        }

        let mut last_reads = BTreeMap::new();
        for (name, read) in completions {
            let last_read = LastRead {
                values: read.value.as_seq().unwrap_or_default().iter().collect(),
                invocation_index: history.invocation(read).unwrap_or(read).index,
                is_final: read.is_final(),
                is_from_node: node_of(read.process).is_some(),
            };
            last_reads.insert(name, last_read);
        }

        let nodes: BTreeSet<String> = history
            .clients()
            .filter_map(|op| node_of(op.process))
            .collect();
        Readers {
            has_final_reads: last_reads.values().any(|read| read.is_final),
            node_count: nodes.len(),
            last_reads,
        }
    }

    /// Groups the lost values by the readers that are missing them. The largest group comes first.
    fn group_lost_values<'a>(&'a self, lost: &[&Element<'a>]) -> Vec<Group<'a>> {
        let mut values_by_readers: BTreeMap<Vec<&str>, Vec<&Value>> = BTreeMap::new();
        for element in lost {
            values_by_readers
                .entry(self.names_missing(element))
                .or_default()
                .push(element.value);
        }
        let mut groups: Vec<Group<'a>> = values_by_readers
            .into_iter()
            .map(|(reader_names, values)| Group {
                reader_names,
                values,
            })
            .collect();
        groups.sort_by_key(|group| Reverse(group.values.len()));
        groups
    }

    /// Returns the names of the readers whose last read had to return `element`, but did not.
    fn names_missing(&self, element: &Element) -> Vec<&str> {
        let mut names: Vec<&str> = self
            .last_reads
            .iter()
            .filter(|(_, read)| !read.values.contains(element.value))
            .filter(|(_, read)| self.had_to_return(read, element))
            .map(|(name, _)| name.as_str())
            .collect();
        // Sort by length first, so that n9 comes before n10.
        names.sort_by_key(|name| (name.len(), *name));
        names
    }

    /// Returns whether `read` is evidence that its reader lacks `element`. An early read is not,
    /// because a node that stopped answering may have received the element later.
    fn had_to_return(&self, read: &LastRead<'_>, element: &Element) -> bool {
        if self.has_final_reads && !read.is_final {
            return false;
        }
        element.known_index < Some(read.invocation_index)
    }

    fn describe_group(&self, group: &Group<'_>) -> String {
        let count = group.values.len();
        let values = format_values(&group.values);
        let names = format_names(&group.reader_names);
        let subject = match count {
            1 => "1 value is missing".to_owned(),
            _ => format!("{count} values are missing"),
        };

        let Some(&first_name) = group.reader_names.first() else {
            return format!("{subject} from earlier reads, but not from the last ones: {values}");
        };
        if self.is_whole_cluster(&group.reader_names) {
            format!("{subject} on every node: {values}")
        } else if self.last_reads[first_name].is_from_node {
            format!("{subject} on {names}: {values}")
        } else {
            // A client does not store values, so they cannot be "missing on" it.
            let plural = if count == 1 { "" } else { "s" };
            format!("{names} did not read {count} value{plural}: {values}")
        }
    }

    /// Returns whether there are several readers, and `names` covers all of them and all nodes.
    fn is_whole_cluster(&self, names: &[&str]) -> bool {
        names.len() > 1 && names.len() == self.last_reads.len().max(self.node_count)
    }

    /// Returns the values in the last reads that no client tried to add, in ascending order.
    fn values_never_added(&self, elements: &[Element]) -> Vec<&'h Value> {
        let added: BTreeSet<&Value> = elements.iter().map(|element| element.value).collect();
        let never_added: BTreeSet<&Value> = self
            .last_reads
            .values()
            .flat_map(|read| read.values.iter().copied())
            .filter(|value| !added.contains(value))
            .collect();
        never_added.into_iter().collect()
    }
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
