//! Detects circular information flow: cycles of write-read edges (one operation polled what another
//! sent) and real-time edges (one operation began after another completed).

use super::Rules;
use super::anomaly::{Anomaly, ErrorType, Findings};
use super::parsed::{Key, Message, OpId, ParsedHistory};
use crate::check::txn::components::{Components, cyclic_components};
use crate::check::txn::graph::{Graph, Relation};
use crate::check::txn::order::RealTime;
use crate::check::txn::search::Paths;
use crate::history::Kind;

/// A dependency between two operations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: OpId,
    pub(super) to: OpId,
    /// The message that `from` sent and `to` polled, or `None` for a real-time edge, where `to`
    /// began after `from` was acknowledged.
    pub(super) message: Option<(Key, Message)>,
}

/// Reports each strongly connected component, together with a short cycle of the most severe kind
/// in it. Also reports a history that has operations but no dependencies.
pub(super) fn find_cycles(parsed: &ParsedHistory, findings: &mut Findings) {
    let ops = &parsed.ops;
    let time = RealTime::new(ops.iter().map(|op| match op.kind {
        _ if !op.is_transaction() => (0, None),
        Kind::Ok => (op.invocation.index, Some(op.completion.index)),
        // A failed or indeterminate operation has no outgoing real-time edges.
        _ => (op.invocation.index, None),
    }));
    let graph = Graph::of(ops.len(), |reader, add| {
        let op = &ops[reader];
        for (writer, _) in polled(parsed, reader) {
            // Real-time order implies nearly every write-read edge. Omit such an edge if it cannot
            // be part of a pure write-read cycle.
            if !op.sends.is_empty() || !ops[writer].precedes(op) {
                add(writer, Relation::Wr);
            }
        }
    });
    let is_untested = graph.is_empty() && time.is_empty() && parsed.has_operations;
    if is_untested && parsed.rules == Rules::Jepsen {
        findings.add(ErrorType::EmptyTransactionGraph, Anomaly::NoDependencies);
    }
    for scc in cyclic_components(&graph, &time) {
        let write_reads = scc.iter().enumerate().flat_map(|(reader, &op)| {
            let writers = graph.links_to(op).iter();
            let writers = writers.filter_map(|link| scc.binary_search(&link.first()).ok());
            writers.map(move |writer| (writer, reader))
        });
        let mut messages: Vec<(usize, usize)> = write_reads.collect();
        let mut links = messages.clone();
        // First look for a pure write-read cycle, which can only consist of transactions that both
        // send and poll.
        let components = Components::of(scc.len(), messages.iter().copied()).members;
        let component = components
            .into_iter()
            .filter(|component| component.len() > 1);
        let (cycle, component_error, members) = match component.min_by_key(Vec::len) {
            Some(component) => {
                let is_member = |position: &usize| component.binary_search(position).is_ok();
                messages.retain(|(writer, reader)| is_member(writer) && is_member(reader));
                (ErrorType::G1c, ErrorType::Pl2CycleExists, component)
            }
            None => {
                time.each_pair(&scc, |first, second| links.push((first, second)));
                // Add a direct real-time edge wherever a message was polled before its send began,
                // because that edge gives the shortest possible cycle.
                let op = |position: usize| &ops[scc[position]];
                let backwards = messages.iter().map(|&(writer, reader)| (reader, writer));
                links.extend(backwards.filter(|&(a, b)| op(a).precedes(op(b))));
                let all = (0..scc.len()).collect();
                (ErrorType::G1cRealtime, ErrorType::StrongPl2CycleExists, all)
            }
        };
        let members = members.into_iter().map(|position| scc[position]).collect();
        findings.add(component_error, Anomaly::Component(members));
        let mut paths = Paths::new(scc.len(), links.into_iter());
        let shortest = paths.shortest_cycle(messages.into_iter(), |_| true);
        let shortest =
            shortest.expect("real time is acyclic, so every cycle has a write-read edge");
        let walk: Vec<OpId> = shortest.into_iter().map(|position| scc[position]).collect();
        findings.add(cycle, Anomaly::Cycle(edges(parsed, &walk)));
    }
}

/// Returns the messages that an operation polled from other operations, each paired with its
/// sender.
fn polled(parsed: &ParsedHistory, reader: OpId) -> impl Iterator<Item = (OpId, (Key, Message))> {
    let polls = parsed.ops[reader].polls.iter();
    let messages = polls.flat_map(|(key, records)| {
        let records = records.iter();
        records.map(move |record| (*key, record.message))
    });
    let sent = messages.map(|(key, message)| (parsed.writer(key, message), (key, message)));
    sent.filter(move |(writer, _)| *writer != reader)
}

/// Returns the edges of a cycle, starting with the write-read edge from its last operation to its
/// first.
fn edges(parsed: &ParsedHistory, walk: &[OpId]) -> Vec<Edge> {
    let mut edges: Vec<Edge> = Vec::new();
    for (&from, &to) in walk.iter().cycle().skip(walk.len() - 1).zip(walk) {
        let message = polled(parsed, to).find(|(writer, _)| *writer == from);
        let message = message.map(|(_, message)| message);
        match edges.last_mut() {
            // Merge consecutive real-time edges, because the operation between them adds nothing.
            Some(before) if before.message.is_none() && message.is_none() => before.to = to,
            _ => edges.push(Edge { from, to, message }),
        }
    }
    edges
}
