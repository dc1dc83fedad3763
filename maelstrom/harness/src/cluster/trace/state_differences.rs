//! Compares the last states that the nodes reported.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value as Json};

use super::StateLog;
use crate::tools::text::{counted, list_nodes, shortened};

/// The maximum numbers of fields and of values per field. They keep the comparison to a few lines.
const FIELDS_MAX: usize = 5;
const VALUES_MAX: usize = 5;

const VALUE_CHARS_MAX: usize = 30;

/// A field that every node reported.
struct Field<'a> {
    name: &'a str,
    /// Whether the values are numbers or collections, which can show that a node is behind.
    is_quantity: bool,
    /// Each value in words, with the nodes that reported it. The rarest comes first.
    values: Vec<(String, Vec<&'a String>)>,
}

impl StateLog {
    /// Returns a heading and a line for each field in which the nodes' last states differ, such as
    /// `commit: 29 on n1; 88 on n0 and n2`. Returns nothing unless a quantity differs, because the roles and the votes of
    /// healthy nodes differ too.
    pub(crate) fn side_by_side(&self) -> Vec<String> {
        let nodes = BTreeSet::from_iter(self.reports.iter().map(|report| &report.node));
        let states: Vec<(&String, Map<String, Json>)> = nodes
            .into_iter()
            .filter_map(|node| match self.state_at(node, i64::MAX)? {
                Json::Object(state) if !state.is_empty() => Some((node, state)),
                _ => None,
            })
            .collect();
        let Some((_, first_state)) = states.first() else {
            return Vec::new();
        };
        let mut fields: Vec<Field<'_>> = first_state
            .keys()
            .filter_map(|name| Field::of(name, &states))
            .filter(|field| (2..=VALUES_MAX).contains(&field.values.len()))
            .collect();
        // Quantities come first. Then sort by the number of values, because a field that sets one
        // node apart says more than one that differs everywhere.
        fields.sort_by_key(|field| (!field.is_quantity, field.values.len()));
        if !fields.first().is_some_and(|field| field.is_quantity) {
            return Vec::new();
        }
        let heading = "The nodes' last recorded states differ:".to_owned();
        let lines = fields.iter().take(FIELDS_MAX).map(Field::line);
        [heading].into_iter().chain(lines).collect()
    }
}

impl<'a> Field<'a> {
    /// Returns `None` if a node lacks the field, or if the field is each node's name.
    fn of(name: &'a str, states: &[(&'a String, Map<String, Json>)]) -> Option<Field<'a>> {
        let mut nodes_by_value: BTreeMap<String, Vec<&String>> = BTreeMap::new();
        let mut is_quantity = true;
        let mut is_own_name = true;
        for (node, state) in states {
            let value = state.get(name)?;
            is_quantity &= matches!(value, Json::Number(_) | Json::Array(_) | Json::Object(_));
            is_own_name &= value == *node;
            let text = match value {
                Json::Array(items) => counted(items.len(), "item"),
                Json::Object(fields) => counted(fields.len(), "key"),
                scalar => scalar.to_string(),
            };
            nodes_by_value.entry(text).or_default().push(node);
        }
        let mut values = Vec::from_iter(nodes_by_value);
        values.sort_by_key(|(_, nodes)| (nodes.len(), nodes[0]));
        (!is_own_name).then_some(Field {
            name,
            is_quantity,
            values,
        })
    }

    fn line(&self) -> String {
        let values = self.values.iter().map(|(value, nodes)| {
            let nodes = list_nodes(nodes.iter().copied());
            format!("{} on {nodes}", shortened(value, VALUE_CHARS_MAX))
        });
        format!("  {}: {}", self.name, Vec::from_iter(values).join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::trace::NodeState;

    fn compare(states: [&str; 3]) -> Vec<String> {
        let states = states.iter().enumerate().map(|(index, state)| NodeState {
            at_us: 0,
            node: format!("n{index}"),
            state: (*state).to_owned(),
        });
        StateLog::of(&Vec::from_iter(states)).side_by_side()
    }

    #[test]
    fn node_that_is_behind_comes_first_in_each_field_that_differs() {
        let lines = compare([
            r#"{"id":"n0","role":"leader","term":2,"commit":88,"log":[1,2],"next":{}}"#,
            r#"{"id":"n1","role":"follower","term":2,"commit":29,"log":[1]}"#,
            r#"{"id":"n2","role":"follower","term":2,"commit":88,"log":[1,2]}"#,
        ]);
        assert_eq!(
            lines[1..],
            [
                "  commit: 29 on n1; 88 on n0 and n2",
                "  log: 1 item on n1; 2 items on n0 and n2",
                r#"  role: "leader" on n0; "follower" on n1 and n2"#,
            ]
        );
    }

    #[test]
    fn roles_alone_are_not_a_difference() {
        let lines = compare([
            r#"{"role":"leader","commit":88}"#,
            r#"{"role":"follower","commit":88}"#,
            "{}",
        ]);
        assert_eq!(lines, [""; 0]);
    }
}
