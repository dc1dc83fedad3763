//! A query for the value of a counter.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};

use super::{Gap, Query, integer};
use crate::history::Operation;
use crate::runner::WarningKind;

pub(in super::super) struct Sum {
    /// The values that the counter may have, as closed ranges in ascending order.
    acceptable: Vec<(i128, i128)>,
    /// Whether the counter only grows. If so, a value that is too low proves that an addition is missing.
    only_grows: bool,
    /// The last value that each node returned.
    values: BTreeMap<usize, i128>,
}

impl Sum {
    pub fn new(acceptable: Vec<(i128, i128)>, only_grows: bool) -> Sum {
        Sum {
            acceptable,
            only_grows,
            values: BTreeMap::new(),
        }
    }
}

impl Query for Sum {
    fn request(&self, _: usize) -> Json {
        json!({ "type": "read" })
    }

    fn observe(&mut self, node: usize, reply: &Json) -> bool {
        let Some(value) = integer(&reply["value"]) else {
            return false;
        };
        self.values.insert(node, value.into());
        true
    }

    fn observe_history(&mut self, node: usize, read: &Operation) {
        // Keep an incorrect final read even if a later read is correct, because the checker counts every final read.
        if read.is_final() && self.deficit(node).is_none_or(|deficit| deficit == 0) {
            self.observe(node, &json!({ "value": read.value.to_json() }));
        }
    }

    fn deficit(&self, node: usize) -> Option<u64> {
        let value = *self.values.get(&node)?;
        let distance = |(low, high): &(i128, i128)| value.abs_diff(value.clamp(*low, *high));
        let least = self.acceptable.iter().map(distance).min()?;
        Some(least.try_into().unwrap_or(u64::MAX))
    }

    fn gap(&self, node: usize, names: &[String]) -> Option<Gap> {
        let value = self.values[&node];
        let (least, _) = *self.acceptable.first()?;
        let other = self.values.iter().find(|(_, other)| **other != value);
        let (kind, text) = match other {
            Some((other, other_value)) => (
                WarningKind::Stuck,
                format!(
                    "{} read {value} and {} read {other_value}",
                    names[node], names[*other]
                ),
            ),
            None if self.only_grows && value < least => (
                WarningKind::LostValues,
                format!("every node read {value}, although the acknowledged adds sum to {least}"),
            ),
            None => return None,
        };
        Some(Gap {
            kind,
            count: 1,
            text,
        })
    }
}
