//! The state of an election, as Eddy displays it.

use glomers::prelude::*;

use crate::hardened::message::Term;

/// Reports this node's role, term and current leader.
pub(crate) fn report_election_state(
    cx: &Context,
    leader: Option<(NodeId, Term)>,
    term: Term,
    is_electing: bool,
) {
    cx.show(|| election_state(cx, leader, term, is_electing));
}

/// Returns this node's role, term and current leader.
pub(crate) fn election_state(
    cx: &Context,
    leader: Option<(NodeId, Term)>,
    term: Term,
    is_electing: bool,
) -> Value {
    let role = match &leader {
        _ if is_electing => "candidate",
        Some((leader, _)) if **leader == *cx.id() => "leader",
        _ => "follower",
    };
    json!({ "role": role, "term": term, "leader": leader.map(|(leader, _)| leader) })
}
