//! Detects circular information flow: cycles of write-read edges (one operation polled a message
//! that another sent) and real-time edges (one operation began after another completed).

use super::Rules;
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
    /// The message that `from` sent and `to` polled. `None` denotes a real-time edge: `to` began
    /// after `from` was acknowledged.
    pub(super) message: Option<(Key, Message)>,
}

/// Reports each strongly connected component of the dependency graph, together with one of its
/// short cycles. A cycle of only write-read edges (`G1c`) is preferred to a cycle that needs
/// real-time edges (`G1cRealtime`). Under Jepsen's rules, also reports a history that has
/// operations but no dependencies.
pub(super) fn find_cycles(parsed: &ParsedHistory, anomalies: &mut Anomalies) {
    let ops = &parsed.ops;
    let real_time = RealTime::new(ops.iter().map(|op| match op.kind {
        _ if !op.is_transaction() => (0, None),
        Kind::Ok => (op.invocation.index, Some(op.completion.index)),
        // A failed or indeterminate operation has no outgoing real-time edges.
        _ => (op.invocation.index, None),
    }));
    let graph = Graph::build(ops.len(), |reader, add_edge| {
        let op = &ops[reader];
        for (writer, _) in polled_messages(parsed, reader) {
            // To keep the graph small, omit a write-read edge that a real-time edge already
            // implies. But keep the edge if the reader also sends, because the edge could then be
            // part of a cycle of only write-read edges.
            if !op.sends.is_empty() || !ops[writer].precedes(op) {
                add_edge(writer, Relation::Wr);
            }
        }
    });
    let is_untested = graph.is_empty() && real_time.is_empty() && parsed.has_operations;
    if is_untested && parsed.rules == Rules::Jepsen {
        anomalies.add(ErrorType::EmptyTransactionGraph, Anomaly::NoDependencies);
    }
    for scc in cyclic_components(&graph, &real_time) {
        let write_reads = scc.iter().enumerate().flat_map(|(reader, &op)| {
            let writers = graph.links_to(op).iter();
            let writers = writers.filter_map(|link| scc.binary_search(&link.source()).ok());
            writers.map(move |writer| (writer, reader))
        });
        let mut write_read_edges: Vec<(usize, usize)> = write_reads.collect();
        let mut search_edges = write_read_edges.clone();
        // First look for a cycle of only write-read edges. Such a cycle can only consist of
        // transactions that both send and poll.
        let components =
            Components::from_edges(scc.len(), write_read_edges.iter().copied()).members;
        let component = components
            .into_iter()
            .filter(|component| component.len() > 1);
        let (cycle_error, component_error, members) = match component.min_by_key(Vec::len) {
            Some(component) => {
                let is_member = |position: &usize| component.binary_search(position).is_ok();
                write_read_edges.retain(|(writer, reader)| is_member(writer) && is_member(reader));
                (ErrorType::G1c, ErrorType::Pl2CycleExists, component)
            }
            None => {
                real_time.for_each_edge(&scc, |first, second| search_edges.push((first, second)));
                // Add a direct real-time edge wherever a message was polled before its send began,
                // because that edge gives the shortest possible cycle.
                let op = |position: usize| &ops[scc[position]];
                let reversed_edges = write_read_edges
                    .iter()
                    .map(|&(writer, reader)| (reader, writer));
                search_edges.extend(reversed_edges.filter(|&(a, b)| op(a).precedes(op(b))));
                let all_positions = (0..scc.len()).collect();
                (
                    ErrorType::G1cRealtime,
                    ErrorType::StrongPl2CycleExists,
                    all_positions,
                )
            }
        };
        let members = members.into_iter().map(|position| scc[position]).collect();
        anomalies.add(component_error, Anomaly::Component(members));
        let mut paths = PathFinder::new(scc.len(), search_edges.into_iter());
        let shortest_cycle = paths.shortest_cycle(write_read_edges.into_iter(), |_| true);
        let shortest_cycle =
            shortest_cycle.expect("real time is acyclic, so every cycle has a write-read edge");
        let walk: Vec<OpId> = shortest_cycle
            .into_iter()
            .map(|position| scc[position])
            .collect();
        anomalies.add(cycle_error, Anomaly::Cycle(cycle_edges(parsed, &walk)));
    }
}

/// Returns the messages that an operation polled from other operations, each paired with its
/// sender.
fn polled_messages(
    parsed: &ParsedHistory,
    reader: OpId,
) -> impl Iterator<Item = (OpId, (Key, Message))> {
    let polls = parsed.ops[reader].polls.iter();
    let messages = polls.flat_map(|(key, records)| {
        let records = records.iter();
        records.map(move |record| (*key, record.message))
    });
    let with_senders = messages.map(|(key, message)| (parsed.writer(key, message), (key, message)));
    with_senders.filter(move |(writer, _)| *writer != reader)
}

/// Returns the edges of the cycle through the operations in `walk`. The first edge is the
/// write-read edge from the last operation of `walk` to the first.
fn cycle_edges(parsed: &ParsedHistory, walk: &[OpId]) -> Vec<Edge> {
    let mut edges: Vec<Edge> = Vec::new();
    for (&from, &to) in walk.iter().cycle().skip(walk.len() - 1).zip(walk) {
        let message = polled_messages(parsed, to).find(|(writer, _)| *writer == from);
        let message = message.map(|(_, message)| message);
        match edges.last_mut() {
            // Merge consecutive real-time edges, because real-time order is transitive.
            Some(previous) if previous.message.is_none() && message.is_none() => previous.to = to,
            _ => edges.push(Edge { from, to, message }),
        }
    }
    edges
}
