//! Reads the counter on each node after a run, and checks that the value equals the sum of the run's `add` operations.
//! If some operations have an unknown outcome, several sums are acceptable.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{Discrepancy, Query, parse_integer};
use crate::history::Operation;
use crate::runner::WarningKind;

pub(in super::super) struct SumQuery {
    /// The values that the counter may have, as closed ranges in ascending order.
    acceptable_ranges: Vec<(i128, i128)>,
    /// Whether the counter only grows. If so, a value that is too low proves that an addition is missing.
    is_grow_only: bool,
    /// The last value that each node returned.
    values: BTreeMap<usize, i128>,
}

impl SumQuery {
    pub fn new(acceptable_ranges: Vec<(i128, i128)>, is_grow_only: bool) -> SumQuery {
        SumQuery {
            acceptable_ranges,
            is_grow_only,
            values: BTreeMap::new(),
        }
    }
}

impl Query for SumQuery {
    fn request(&self, _: usize) -> Json {
        json!({ "type": "read" })
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let Some(value) = parse_integer(&reply["value"]) else {
            return false;
        };
        self.values.insert(node, value.into());
        true
    }

    fn observe_history(&mut self, node: usize, read: &Operation) {
        // A node may serve several final reads, and the checker requires all of them to be correct. Once the node has
        // returned a wrong value, keep that value, so that a later correct read does not hide it.
        if read.is_final() && self.deficit(node).is_none_or(|deficit| deficit == 0) {
            self.observe(node, &json!({ "value": read.value.to_json() }));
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
        Some(Discrepancy {
            kind,
            count: 1,
            text,
        })
    }
}
