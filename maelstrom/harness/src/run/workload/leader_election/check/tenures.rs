//! Finds the times at which two nodes were the leader at once, and the times without a known leader.
//!
//! Clients send *queries* that ask a node who the leader is. If the node replies that it is the leader itself, the
//! query is a *claim*. A *tenure* is one node's leadership in one term. A tenure must have lasted at least from its
//! first claim to its last claim.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Reply;
use crate::edn::Value;
use crate::history::{History, Kind};

/// One node's leadership in one term.
#[derive(Clone, Debug, PartialEq)]
pub struct Tenure {
    /// The node that was the leader.
    pub leader: String,
    /// The term.
    pub(super) term: Value,
    /// The time at which the first claim completed, measured from the start of the run. The tenure must have begun by
    /// then.
    pub from: Duration,
    /// The time at which the last claim was invoked. The tenure lasted at least until then. If there is only one claim,
    /// `to` is before `from`, and the interval is empty.
    pub(super) to: Duration,
    /// The history index of the first claim's completion.
    pub(super) first_claim: usize,
    /// The history index of the last claim's completion.
    pub(super) last_claim: usize,
}

/// Returns the tenures for which there are claims, in the order of their first claims.
pub(super) fn from_replies(replies: &[Reply<'_>]) -> Vec<Tenure> {
    let mut tenures: BTreeMap<(&str, &Value), Tenure> = BTreeMap::new();
    for claim in replies.iter().filter(|reply| reply.is_claim()) {
        let invocation = claim.invocation;
        let completion = claim.completion;
        let tenure = tenures
            .entry((claim.leader, claim.term))
            .or_insert_with(|| Tenure {
                leader: claim.leader.to_owned(),
                term: claim.term.clone(),
                from: completion.time,
                to: invocation.time,
                first_claim: completion.index,
                last_claim: completion.index,
            });
        if completion.index < tenure.first_claim {
            tenure.from = completion.time;
            tenure.first_claim = completion.index;
        }
        if invocation.time > tenure.to {
            tenure.to = invocation.time;
            tenure.last_claim = completion.index;
        }
    }
    let mut tenures: Vec<Tenure> = tenures.into_values().collect();
    tenures.sort_by_key(|tenure| tenure.first_claim);
    tenures
}

/// Returns the interval that both tenures are proven to cover. Returns `None` if there is no such interval, or if both
/// tenures belong to the same node.
pub(super) fn overlap(a: &Tenure, b: &Tenure) -> Option<(Duration, Duration)> {
    let from = a.from.max(b.from);
    let to = a.to.min(b.to);
    (a.leader != b.leader && from < to).then_some((from, to))
}

/// Returns the total time during which at least two nodes are proven to have been leaders.
pub(super) fn time_with_two_leaders(tenures: &[Tenure]) -> Duration {
    let mut overlaps = Vec::new();
    for (i, a) in tenures.iter().enumerate() {
        overlaps.extend(tenures[i + 1..].iter().filter_map(|b| overlap(a, b)));
    }
    union_length(overlaps)
}

/// Returns the total time during which no node is proven to have been the leader. Only the main phase of the run
/// counts, from its first query to its last. Queries that are marked as final come after that phase.
pub(super) fn time_without_leader(tenures: &[Tenure], history: &History) -> Duration {
    let mut queries = history
        .clients()
        .filter(|op| op.kind == Kind::Invoke && !op.is_final())
        .map(|op| op.time);
    let Some(start) = queries.next() else {
        return Duration::ZERO;
    };
    let end = queries.next_back().unwrap_or(start);
    let leader_intervals = tenures
        .iter()
        .map(|tenure| (tenure.from.clamp(start, end), tenure.to.clamp(start, end)));
    (end - start).saturating_sub(union_length(leader_intervals.collect()))
}

/// Returns the length of the union of the intervals.
fn union_length(mut intervals: Vec<(Duration, Duration)>) -> Duration {
    intervals.sort();
    let mut total = Duration::ZERO;
    let mut covered_until = Duration::ZERO;
    for (from, to) in intervals {
        total += to.saturating_sub(from.max(covered_until));
        covered_until = covered_until.max(to);
    }
    total
}
