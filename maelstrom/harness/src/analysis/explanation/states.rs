//! Adds node states to the picture that illustrates an anomaly. Nodes report their own states during a run. The picture
//! shows only the states that help to explain the anomaly.
//!
//! The picture is a timeline with one *lane* (row) per node. A *mark* is a shape in the picture, such as the bar that
//! represents an operation. Each mark illustrates one *event*, which is a step in the anomaly's explanation.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value as Json;

use super::{Explanation, Picture, Shape, Timeline};
use crate::cluster::trace::{LEADER_ROLES, StateLog};

impl Explanation {
    /// Annotates the picture with the nodes' reported states. `states` must be sorted by time.
    ///
    /// If a client read a set and a value was missing, the annotation shows whether the responding node had that value.
    /// For a linearizability violation, the annotations show which node was the leader.
    pub(crate) fn with_states(mut self, states: &StateLog) -> Explanation {
        if let Picture::Timeline(timeline) = &mut self.picture {
            // `value` is the element that is missing from a set, if any. `clash` holds the indices of two events that
            // contradict each other: first the correct event, then the wrong event.
            match (timeline.value.clone(), timeline.clash) {
                (Some(value), Some((_, wrong_event))) => {
                    annotate_set_membership(timeline, states, wrong_event, &value)
                }
                _ if self.anomaly == "not-linearizable" => annotate_roles(timeline, states),
                _ => {}
            }
        }
        self
    }
}

/// Labels the operation whose event index is `event`. The label shows whether the node's set contained `value` when the
/// operation began.
fn annotate_set_membership(timeline: &mut Timeline, states: &StateLog, event: usize, value: &str) {
    let marks = timeline.marks.iter_mut();
    for mark in marks.filter(|mark| mark.event == event && mark.shape == Shape::Operation) {
        let node = &timeline.lanes[mark.lanes[0]];
        if let Some(state) = last_state(states, node, mark.from)
            && let Some(membership) = describe_membership(&state, value)
        {
            mark.beside.push(format!("state: {membership}"));
        }
    }
}

/// The role that a node had reported when one of its operations began.
struct ReportedRole {
    at: Duration,
    /// The index of the operation's mark.
    mark_index: usize,
    is_leader: bool,
    description: String,
}

/// Annotates the last operation of each node with that node's role. Adds nothing if there is exactly one leader and
/// that leader served the most recent operation. In that case, the roles do not explain the anomaly.
fn annotate_roles(timeline: &mut Timeline, states: &StateLog) {
    let mut last_operation_by_lane: BTreeMap<usize, (Duration, usize)> = BTreeMap::new();
    for (mark_index, mark) in timeline.marks.iter().enumerate() {
        if mark.shape == Shape::Operation {
            let latest = last_operation_by_lane.entry(mark.lanes[0]).or_default();
            *latest = (*latest).max((mark.from, mark_index));
        }
    }
    let mut roles: Vec<ReportedRole> = last_operation_by_lane
        .into_iter()
        .filter_map(|(lane, (at, mark_index))| {
            let state = last_state(states, &timeline.lanes[lane], at)?;
            Some(ReportedRole {
                at,
                mark_index,
                is_leader: LEADER_ROLES.contains(&state["role"].as_str()?),
                description: describe_role(&state)?,
            })
        })
        .collect();
    roles.sort_by_key(|role| (role.at, role.mark_index));
    let leader_count = roles.iter().filter(|role| role.is_leader).count();
    if leader_count == 1 && roles.last().is_some_and(|role| role.is_leader) {
        return;
    }
    for role in roles {
        let annotation = format!("state: {}", role.description);
        timeline.marks[role.mark_index].beside.push(annotation);
    }
}

/// Returns the last state that `node` reported at or before time `at`.
fn last_state(states: &StateLog, node: &str, at: Duration) -> Option<Json> {
    states.state_at(node, at.as_micros() as i64)
}

/// Describes whether a node's set contains `value`. A node reports its set as a JSON array under the key `"has"`.
/// Returns `None` if the state has no such array.
fn describe_membership(reported_state: &Json, value: &str) -> Option<String> {
    let member: Json = serde_json::from_str(value).ok()?;
    let verb = if reported_state["has"].as_array()?.contains(&member) {
        "has"
    } else {
        "lacks"
    };
    Some(format!("{verb} {value}"))
}

/// Formats the role and the term in a reported state, as in `leader, term 2`.
fn describe_role(reported_state: &Json) -> Option<String> {
    let role = reported_state["role"].as_str()?;
    let term = reported_state.get("term").filter(|term| !term.is_null());
    Some(term.map_or_else(|| role.to_owned(), |term| format!("{role}, term {term}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::explanation::tests::{LOST_VALUE_HISTORY, explain_run};
    use crate::cluster::trace::NodeState;
    use crate::run::workload::{Broadcast, LinKv};

    /// Adds `states` to the explanation, and returns the resulting annotations, each prefixed with a node name. Each
    /// element of `states` holds a time in microseconds, a node name, and a state in JSON.
    fn annotations(explanation: Explanation, states: &[(i64, &str, &str)]) -> Vec<String> {
        let states = states.iter().map(|&(at_us, node, state)| NodeState {
            at_us,
            node: node.to_owned(),
            state: state.to_owned(),
        });
        let explanation = explanation.with_states(&StateLog::of(&states.collect::<Vec<_>>()));
        let Picture::Timeline(timeline) = explanation.picture else {
            panic!("expected the picture to be a timeline");
        };
        let labels = timeline.marks.iter().flat_map(|mark| {
            let states = mark
                .beside
                .iter()
                .filter_map(|text| text.strip_prefix("state: "));
            states.map(|state| format!("{}: {state}", timeline.lanes[mark.lanes[0]]))
        });
        labels.collect()
    }

    #[test]
    fn lost_value_is_annotated_with_set_membership() {
        let explain_lost_value = || explain_run(&Broadcast, LOST_VALUE_HISTORY, &[]);
        let states = [
            (0, "n2", r#"{"has":[7,8]}"#),
            (9, "n2", r#"{"has":[7]}"#),
            (9, "n1", r#"{"has":[7,8]}"#),
        ];
        assert_eq!(annotations(explain_lost_value(), &states), ["n2: lacks 8"]);
        assert_eq!(
            annotations(explain_lost_value(), &states[..1]),
            ["n2: has 8"]
        );
        assert_eq!(
            annotations(explain_lost_value(), &[(9, "n2", "{\"last\":8}")]),
            [""; 0]
        );
        assert_eq!(annotations(explain_lost_value(), &[]), [""; 0]);
    }

    #[test]
    fn stale_read_is_annotated_with_node_roles() {
        let history = "
            1 invoke write [3 7]
            1 ok write [3 7]
            0 invoke write [3 8]
            0 ok write [3 8]
            1 invoke read [3 nil]
            1 ok read [3 7]";
        let states = [
            (0, "n0", r#"{"role":"leader","term":2}"#),
            (0, "n1", r#"{"role":"leader","term":1}"#),
            (900_000_000, "n1", r#"{"role":"follower"}"#),
        ];
        let explain_stale_read = || explain_run(&LinKv, history, &[]);
        assert_eq!(
            annotations(explain_stale_read(), &states),
            ["n0: leader, term 2", "n1: leader, term 1"]
        );
        let states_with_one_leader = [(0, "n0", r#"{"role":"follower"}"#), states[1]];
        assert_eq!(
            annotations(explain_stale_read(), &states_with_one_leader),
            [""; 0]
        );
    }
}
