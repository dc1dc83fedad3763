//! Reads the counter on each node after a run, and checks that the value equals the sum of the run's additions.
//! If some operations have an unknown outcome, several sums are acceptable.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::{Discrepancy, Query, Reader, Write};
use crate::history::{Kind, Operation};
use crate::run::check::counter::subset_sums;
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::run::workload::as_integer;

pub(super) struct SumQuery {
    reader: Reader,
    /// The values that the counter may have, as closed ranges in ascending order.
    acceptable_ranges: Vec<(i128, i128)>,
    /// Whether the counter only grows. If so, a value that is too low proves that an addition is missing.
    is_grow_only: bool,
    /// The last value that each node returned.
    values: BTreeMap<usize, i128>,
}

impl SumQuery {
    /// Returns `None` if the additions with unknown outcomes allow too many sums to track.
    pub(super) fn new(reader: Reader, additions: &[Write]) -> Option<SumQuery> {
        let deltas = |outcomes: &[Kind]| -> Vec<i128> {
            additions
                .iter()
                .filter(|addition| outcomes.contains(&addition.outcome))
                .map(|addition| addition.value.into())
                .collect()
        };
        let certain_sum = deltas(&[Kind::Ok]).iter().sum();
        Some(SumQuery {
            reader,
            acceptable_ranges: subset_sums(certain_sum, &deltas(&[Kind::Info, Kind::Invoke]))?,
            is_grow_only: additions.iter().all(|addition| addition.value >= 0),
            values: BTreeMap::new(),
        })
    }

    /// Records the sum that a node returned. Returns `false` if it is not an integer.
    fn record(&mut self, node: usize, read: &Operation) -> bool {
        let result = self.reader.results(read).next();
        let Some(value) = result.and_then(|result| as_integer(result.value)) else {
            return false;
        };
        self.values.insert(node, value.into());
        true
    }
}

impl Query for SumQuery {
    fn request(&self, node: usize) -> Json {
        self.reader.request(node)
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let read = self.reader.complete(node, reply);
        read.is_some_and(|read| self.record(node, &read))
    }

    fn observe_history(&mut self, node: usize, read: &Operation) {
        // A node may serve several final reads, and the checker requires all of them to be correct. Once the node has
        // returned a wrong value, keep that value, so that a later correct read does not hide it.
        if read.is_final() && self.deficit(node).is_none_or(|deficit| deficit == 0) {
            self.record(node, read);
        }
    }

    /// Returns the distance from the node's value to the nearest acceptable value, or `None` if the node has not
    /// replied.
    fn deficit(&self, node: usize) -> Option<u64> {
        let value = *self.values.get(&node)?;
        let distance = |(low, high): &(i128, i128)| value.abs_diff(value.clamp(*low, *high));
        let min_distance = self.acceptable_ranges.iter().map(distance).min()?;
        Some(min_distance.try_into().unwrap_or(u64::MAX))
    }

    fn discrepancy(&self, node: usize, names: &[String]) -> Option<Discrepancy> {
        let value = self.values[&node];
        let (min_sum, _) = *self.acceptable_ranges.first()?;
        let disagreeing_node = self.values.iter().find(|(_, other)| **other != value);
        let (kind, text) = match disagreeing_node {
            Some((other_node, other_value)) => (
                WarningKind::Stuck,
                format!(
                    "{} read {value} and {} read {other_value}",
                    names[node], names[*other_node]
                ),
            ),
            None if self.is_grow_only && value < min_sum => (
                WarningKind::LostValues,
                format!("every node read {value}, although the acknowledged adds sum to {min_sum}"),
            ),
            None => return None,
        };
        let subject = Subject::of_nodes(disagreeing_node.map(|(other, _)| &names[*other]));
        Some(Discrepancy {
            node,
            warning: Warning::of_cluster(kind, 1, text).about(subject),
            write: None,
        })
    }
}
