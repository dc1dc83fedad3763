//! Annotates the picture of an anomaly with the states that nodes reported, if those help to explain it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value as Json;

use super::{Explanation, Picture, Shape, Timeline};
use crate::trace::{LEADING, NodeState, StateLog};

impl Explanation {
    /// Annotates the picture with the states that nodes reported: whether a node's set has the missing value, or which
    /// node was the leader when operations contradict each other. `states` must be sorted by time.
    pub fn with_states(self, states: &[NodeState]) -> Explanation {
        self.with_state_log(&StateLog::of(states))
    }

    pub(crate) fn with_state_log(mut self, states: &StateLog) -> Explanation {
        if let Picture::Timeline(timeline) = &mut self.picture {
            match (timeline.value.clone(), timeline.clash) {
                (Some(value), Some((_, wrong_event))) => {
                    add_membership(timeline, states, wrong_event, &value)
                }
                _ if self.anomaly == "not-linearizable" => add_roles(timeline, states),
                _ => {}
            }
        }
        self
    }
}

/// Annotates the operation of `event` with whether its node's set contains `value`.
fn add_membership(timeline: &mut Timeline, states: &StateLog, event: usize, value: &str) {
    let marks = timeline.marks.iter_mut();
    for mark in marks.filter(|mark| mark.event == event && mark.shape == Shape::Operation) {
        let reported_state = last_state(states, &timeline.lanes[mark.lanes[0]], mark.from);
        let membership =
            reported_state.and_then(|reported_state| membership(&reported_state, value));
        mark.beside
            .extend(membership.map(|description| format!("state: {description}")));
    }
}

/// Annotates the last operation of each node with that node's role. Skips the annotation if there is exactly one leader
/// and it served the last operation, because the roles then do not explain the anomaly.
fn add_roles(timeline: &mut Timeline, states: &StateLog) {
    let mut last: BTreeMap<usize, (Duration, usize)> = BTreeMap::new();
    for (number, mark) in timeline.marks.iter().enumerate() {
        if mark.shape == Shape::Operation {
            let latest = last.entry(mark.lanes[0]).or_default();
            *latest = (*latest).max((mark.from, number));
        }
    }
    let roles = last.into_iter().filter_map(|(lane, (at, number))| {
        let reported_state = last_state(states, &timeline.lanes[lane], at)?;
        let is_leader = LEADING.contains(&reported_state["role"].as_str()?);
        Some(((at, number), is_leader, role(&reported_state)?))
    });
    let mut roles: Vec<_> = roles.collect();
    roles.sort();
    let leaders = roles.iter().filter(|(_, is_leader, _)| *is_leader).count();
    if leaders == 1 && roles.last().is_some_and(|(_, is_leader, _)| *is_leader) {
        return;
    }
    for ((_, number), _, role) in roles {
        timeline.marks[number].beside.push(format!("state: {role}"));
    }
}

/// Returns the last state that `node` reported up to time `at`.
fn last_state(states: &StateLog, node: &str, at: Duration) -> Option<Json> {
    states.state_at(node, at.as_micros() as i64)
}

/// Describes whether the field `has` of a state contains `value`.
fn membership(reported_state: &Json, value: &str) -> Option<String> {
    let member: Json = serde_json::from_str(value).ok()?;
    let verb = match reported_state["has"].as_array()?.contains(&member) {
        true => "has",
        false => "lacks",
    };
    Some(format!("{verb} {value}"))
}

/// Formats the role and the term of a state, as in `leader, term 2`.
fn role(reported_state: &Json) -> Option<String> {
    let role = reported_state["role"].as_str()?;
    let term = reported_state.get("term").filter(|term| !term.is_null());
    Some(term.map_or_else(|| role.to_owned(), |term| format!("{role}, term {term}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explanation::tests::{LOST, explain_run};
    use crate::workload::{Broadcast, LinKv};

    /// Returns the state annotations in the picture, each prefixed with its node.
    fn annotations(explanation: Explanation, states: &[(i64, &str, &str)]) -> Vec<String> {
        let states = states.iter().map(|&(at_us, node, state)| NodeState {
            at_us,
            node: node.to_owned(),
            state: state.to_owned(),
        });
        let explanation = explanation.with_states(&states.collect::<Vec<_>>());
        let Picture::Timeline(timeline) = explanation.picture else {
            panic!("the nodes of this explanation have lanes");
        };
        let labels = timeline.marks.iter().flat_map(|mark| {
            let states = mark.beside.iter();
            let states = states.filter_map(|text| text.strip_prefix("state: "));
            states.map(|state| format!("{}: {state}", timeline.lanes[mark.lanes[0]]))
        });
        labels.collect()
    }

    #[test]
    fn picture_shows_that_the_set_of_a_node_lacks_the_value() {
        let lost = || explain_run(&Broadcast, LOST, &[]);
        let states = [
            (0, "n2", r#"{"has":[7,8]}"#),
            (9, "n2", r#"{"has":[7]}"#),
            (9, "n1", r#"{"has":[7,8]}"#),
        ];
        assert_eq!(annotations(lost(), &states), ["n2: lacks 8"]);
        assert_eq!(annotations(lost(), &states[..1]), ["n2: has 8"]);
        assert_eq!(annotations(lost(), &[(9, "n2", "{\"last\":8}")]), [""; 0]);
        assert_eq!(annotations(lost(), &[]), [""; 0]);
    }

    #[test]
    fn picture_shows_the_roles_behind_a_stale_read() {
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
        let stale = || explain_run(&LinKv, history, &[]);
        assert_eq!(
            annotations(stale(), &states),
            ["n0: leader, term 2", "n1: leader, term 1"]
        );
        let single_leader = [(0, "n0", r#"{"role":"follower"}"#), states[1]];
        assert_eq!(annotations(stale(), &single_leader), [""; 0]);
    }
}
