//! Measures how long the cluster takes to elect a new leader.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Reply;
use crate::history::History;
use crate::trace::{FaultInterval, fault_intervals};
use crate::workload::Settings;

/// Returns the sorted failover times, each from a fault that affected the leader to the first claim of another tenure.
///
/// If several faults precede the same claim, only the first counts. There is no failover if the leader survives, that
/// is, if it claims leadership again after the fault has ended and before another tenure is claimed.
pub(super) fn times(
    history: &History,
    replies: &[Reply<'_>],
    settings: &Settings,
) -> Vec<Duration> {
    // Ignore final claims, because the recovery pause before the final phase would inflate the failover time.
    let claims = replies.iter().filter(|reply| reply.is_claim());
    let mut claims: Vec<&Reply<'_>> = claims
        .filter(|claim| !claim.invocation.is_final())
        .collect();
    claims.sort_by_key(|claim| claim.completion.index);
    let mut faults = fault_intervals(history);
    faults.sort_by_key(|fault| fault.index);
    let mut failovers: BTreeMap<usize, Duration> = BTreeMap::new();
    for fault in &faults {
        let affected_nodes = nodes_hit(fault, settings.nodes.len());
        let (earlier, later) =
            claims.split_at(claims.partition_point(|claim| claim.completion.index < fault.index));
        let Some(leader) = earlier
            .last()
            .filter(|claim| affected_nodes.contains(&claim.leader))
        else {
            continue;
        };
        let is_same =
            |claim: &&Reply<'_>| (claim.leader, claim.term) == (leader.leader, leader.term);
        let Some(next) = later.iter().position(|claim| !is_same(claim)) else {
            continue;
        };
        let end = fault.repair.unwrap_or(usize::MAX);
        let has_survived = later[..next]
            .iter()
            .any(|claim| claim.invocation.index > end);
        if !has_survived {
            let next = later[next].completion;
            let time = next.time.saturating_sub(fault.from);
            failovers.entry(next.index).or_insert(time);
        }
    }
    let mut times: Vec<Duration> = failovers.into_values().collect();
    times.sort();
    times
}

/// Returns the nodes that a fault stops or cuts off from a majority of the `count` nodes.
fn nodes_hit(fault: &FaultInterval, count: usize) -> Vec<&str> {
    let cut_off = fault
        .blocked
        .iter()
        .filter(|(_, blocked_senders)| 2 * blocked_senders.len() >= count);
    let cut_off = cut_off.map(|(node, _)| node.as_str());
    match &*fault.name {
        "kill" | "pause" => fault.nodes.iter().map(String::as_str).collect(),
        _ => cut_off.collect(),
    }
}
