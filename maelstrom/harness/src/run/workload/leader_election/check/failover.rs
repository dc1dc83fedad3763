//! Measures how long the cluster takes to elect a new leader.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Reply;
use crate::cluster::trace::{FaultInterval, fault_intervals};
use crate::history::History;
use crate::run::workload::Settings;

/// Returns the failover times, sorted.
///
/// A *claim* is a reply in which a node reports itself as the leader. A *failover* starts with a fault that affects the
/// leader. It ends with the next claim that names a new leader or a new term. If several faults affect the leader
/// before that claim, the failover is measured from the first fault.
///
/// A fault causes no failover if the leader survives it. The leader has survived if it repeats its old claim after the
/// fault has ended, and no new leader or term has appeared in the meantime.
pub(super) fn failover_times(
    history: &History,
    replies: &[Reply<'_>],
    settings: &Settings,
) -> Vec<Duration> {
    // Ignore claims in the run's final phase. Before that phase, the clients wait for the cluster to recover. This wait
    // would inflate the failover time.
    let mut claims: Vec<&Reply<'_>> = replies
        .iter()
        .filter(|reply| reply.is_claim())
        .filter(|claim| !claim.invocation.is_final())
        .collect();
    claims.sort_by_key(|claim| claim.completion.index);
    let mut faults = fault_intervals(history);
    faults.sort_by_key(|fault| fault.index);
    // The duration of each failover, keyed by the history index of the claim that ends it.
    let mut times_by_claim_index: BTreeMap<usize, Duration> = BTreeMap::new();
    for fault in &faults {
        if let Some(claim) = claim_ending_failover(fault, &claims, settings.nodes.len()) {
            let time = claim.completion.time.saturating_sub(fault.from);
            times_by_claim_index
                .entry(claim.completion.index)
                .or_insert(time);
        }
    }
    let mut times: Vec<Duration> = times_by_claim_index.into_values().collect();
    times.sort();
    times
}

/// Returns the claim that ends the failover after `fault`, or `None` if the fault caused no
/// failover or it never ended. `claims` must be in order of completion.
fn claim_ending_failover<'r, 'a>(
    fault: &FaultInterval,
    claims: &[&'r Reply<'a>],
    node_count: usize,
) -> Option<&'r Reply<'a>> {
    let earlier_count = claims.partition_point(|claim| claim.completion.index < fault.index);
    let (earlier_claims, later_claims) = claims.split_at(earlier_count);
    let last_claim = earlier_claims.last()?;
    if !nodes_affected_by(fault, node_count).contains(&last_claim.leader) {
        return None;
    }
    let new_claim_position = later_claims
        .iter()
        .position(|claim| claim.leader != last_claim.leader || claim.term != last_claim.term)?;
    let fault_end_index = fault.repair.unwrap_or(usize::MAX);
    let has_survived = later_claims[..new_claim_position]
        .iter()
        .any(|claim| claim.invocation.index > fault_end_index);
    (!has_survived).then_some(later_claims[new_claim_position])
}

/// Returns the nodes that a fault kills, pauses, or cuts off from a majority of the cluster.
fn nodes_affected_by(fault: &FaultInterval, node_count: usize) -> Vec<&str> {
    let isolated_nodes = fault
        .blocked
        .iter()
        .filter(|(_, blocked_senders)| 2 * blocked_senders.len() >= node_count)
        .map(|(node, _)| node.as_str());
    match &*fault.name {
        "kill" | "pause" => fault.nodes.iter().map(String::as_str).collect(),
        _ => isolated_nodes.collect(),
    }
}
