//! Detects circular information flow, that is, cycles in the dependency graph of the operations.
//!
//! The graph has two kinds of edges. A *write-read* edge from A to B means that B polled a message
//! that A sent. A *real-time* edge from A to B means that A completed successfully before B began.

use super::Variant;
use super::anomaly::{Anomalies, Anomaly, ErrorType};
use super::parsed::{Key, Message, OpId, ParsedHistory};
use crate::check::txn::components::{Components, cyclic_components};
use crate::check::txn::graph::{Graph, Relation};
use crate::check::txn::order::RealTime;
use crate::check::txn::search::PathFinder;
use crate::history::Kind;

/// A dependency between two operations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: OpId,
    pub(super) to: OpId,
    /// For a write-read edge, the message that `from` sent and `to` polled. For a real-time edge,
    /// `None`.
    pub(super) message: Option<(Key, Message)>,
}

/// Splits the dependency graph into strongly connected components. If a component has cycles,
/// reports the component and one short cycle in it. Prefers a cycle that has only write-read edges
/// (`G1c`) to a cycle that also has real-time edges (`G1cRealtime`).
///
/// With `Variant::Jepsen`, also reports an error if the history has operations but the graph has no
/// edges.
pub(super) fn find_cycles(parsed: &ParsedHistory, anomalies: &mut Anomalies) {
    let ops = &parsed.ops;
    // Pass each operation's start and end to `RealTime`, as history indices.
    let real_time = RealTime::new(ops.iter().map(|op| match op.kind {
        // Only transactions can be part of a cycle, so other operations get no real-time edges.
        _ if !op.is_transaction() => (0, None),
        Kind::Ok => (op.invocation.index, Some(op.completion.index)),
        // A failed or indeterminate operation has no outgoing real-time edges.
        _ => (op.invocation.index, None),
    }));
    let graph = Graph::build(ops.len(), |reader, add_edge| {
        let op = &ops[reader];
        for (writer, _) in polled_messages(parsed, reader) {
            // To keep the graph small, omit a write-read edge that a real-time edge already
            // implies. But keep the edge if the reader also sends messages, because the edge could
            // then be part of a pure write-read cycle.
            if !op.sends.is_empty() || !ops[writer].precedes(op) {
                add_edge(writer, Relation::Wr);
            }
        }
    });
    let has_no_dependencies = graph.is_empty() && real_time.is_empty() && parsed.has_operations;
    if has_no_dependencies && parsed.rules == Variant::Jepsen {
        anomalies.add(ErrorType::EmptyTransactionGraph, Anomaly::NoDependencies);
    }
    for scc in cyclic_components(&graph, &real_time) {
        report_component(parsed, &graph, &real_time, &scc, anomalies);
    }
}

/// Reports a strongly connected component, and one short cycle in it. The search identifies each
/// operation by its position in `scc`.
fn report_component(
    parsed: &ParsedHistory,
    graph: &Graph,
    real_time: &RealTime,
    scc: &[OpId],
    anomalies: &mut Anomalies,
) {
    let mut write_read_edges = edges_within(graph, scc);
    let mut search_edges = write_read_edges.clone();
    // The error types are named as in Jepsen. `Pl2` refers to PL-2, Adya's name for Read Committed.
    let cycle_error;
    // First look for a pure write-read cycle. Every operation in such a cycle is a transaction that
    // both sends and polls.
    if let Some(component) = smallest_cyclic_component(scc.len(), &write_read_edges) {
        let is_member = |position: &usize| component.binary_search(position).is_ok();
        write_read_edges.retain(|(writer, reader)| is_member(writer) && is_member(reader));
        let members = component.iter().map(|&position| scc[position]).collect();
        anomalies.add(
            ErrorType::Pl2CycleExists,
            Anomaly::StronglyConnectedComponent(members),
        );
        cycle_error = ErrorType::G1c;
    } else {
        real_time.for_each_edge(scc, |first, second| search_edges.push((first, second)));
        // In a faulty history, a poll can return a message before that message is sent. In that
        // case, add a real-time edge directly from the poll to the send. Together with the
        // write-read edge, it forms the shortest possible cycle.
        for &(writer, reader) in &write_read_edges {
            if parsed.ops[scc[reader]].precedes(&parsed.ops[scc[writer]]) {
                search_edges.push((reader, writer));
            }
        }
        anomalies.add(
            ErrorType::StrongPl2CycleExists,
            Anomaly::StronglyConnectedComponent(scc.to_vec()),
        );
        cycle_error = ErrorType::G1cRealtime;
    }

    let walk: Vec<OpId> = PathFinder::new(scc.len(), search_edges.into_iter())
        .shortest_cycle(write_read_edges.into_iter(), |_| true)
        .expect("real time is acyclic, so every cycle has a write-read edge")
        .into_iter()
        .map(|position| scc[position])
        .collect();
    anomalies.add(cycle_error, Anomaly::Cycle(cycle_edges(parsed, &walk)));
}

/// Returns the write-read edges between the operations of `scc`. Each edge is a pair
/// `(writer, reader)` of positions in `scc`.
fn edges_within(graph: &Graph, scc: &[OpId]) -> Vec<(usize, usize)> {
    let mut edges = Vec::new();
    for (reader, &op) in scc.iter().enumerate() {
        for link in graph.links_to(op) {
            if let Ok(writer) = scc.binary_search(&link.source()) {
                edges.push((writer, reader));
            }
        }
    }
    edges
}

/// Returns the nodes of the smallest strongly connected component that has a cycle, in ascending
/// order.
fn smallest_cyclic_component(node_count: usize, edges: &[(usize, usize)]) -> Option<Vec<usize>> {
    Components::from_edges(node_count, edges.iter().copied())
        .members
        .into_iter()
        .filter(|component| component.len() > 1)
        .min_by_key(Vec::len)
}

/// Returns the messages that `reader` polled, each paired with the operation that sent it. Omits
/// the messages that `reader` sent itself.
fn polled_messages(
    parsed: &ParsedHistory,
    reader: OpId,
) -> impl Iterator<Item = (OpId, (Key, Message))> {
    let messages = parsed.ops[reader]
        .polls
        .iter()
        .flat_map(|(key, records)| records.iter().map(move |record| (*key, record.message)));
    let with_senders = messages.map(|(key, message)| (parsed.writer(key, message), (key, message)));
    with_senders.filter(move |(writer, _)| *writer != reader)
}

/// Returns the edges of the cycle that visits the operations in `walk`. The first edge is the
/// write-read edge from the last operation in `walk` back to the first.
fn cycle_edges(parsed: &ParsedHistory, walk: &[OpId]) -> Vec<Edge> {
    let mut edges: Vec<Edge> = Vec::new();
    for (&from, &to) in walk.iter().cycle().skip(walk.len() - 1).zip(walk) {
        let message = polled_messages(parsed, to)
            .find(|(writer, _)| *writer == from)
            .map(|(_, message)| message);
        match edges.last_mut() {
            // Merge consecutive real-time edges, because real-time order is transitive.
            Some(previous) if previous.message.is_none() && message.is_none() => previous.to = to,
            _ => edges.push(Edge { from, to, message }),
        }
    }
    edges
}
