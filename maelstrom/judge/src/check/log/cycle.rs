//! Circular information flow: cycles of "polled what the other sent" and "began after the other
//! was over".

use super::Rules;
use super::anomaly::{Anomaly, ErrorType, Findings};
use super::parsed::{Key, Message, ParsedHistory, StepId};
use crate::check::txn::components::{Components, knots};
use crate::check::txn::graph::{Graph, Relation};
use crate::check::txn::order::RealTime;
use crate::check::txn::search::Paths;
use crate::history::Kind;

/// Why one operation comes before another.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) from: StepId,
    pub(super) to: StepId,
    /// The message that the first sent and the second polled; `None` if the second began after the first was
    /// acknowledged.
    pub(super) message: Option<(Key, Message)>,
}

/// Finds, for each strongly connected component, that it exists, and a short cycle of the worst
/// kind in it. Finds as well if there are operations, but none that depends on another.
pub(super) fn find_cycles(parsed: &ParsedHistory, findings: &mut Findings) {
    let steps = &parsed.steps;
    let time = RealTime::new(steps.iter().map(|step| match step.kind {
        _ if !step.is_transaction() => (0, None),
        Kind::Ok => (step.invocation.index, Some(step.completion.index)),
        // Nothing follows from an operation that failed, or that may still happen.
        _ => (step.invocation.index, None),
    }));
    let graph = Graph::of(steps.len(), |reader, add| {
        let step = &steps[reader];
        for (writer, _) in polled(parsed, reader) {
            // Nearly every link says what real time says anyway. They are left out where they
            // cannot be part of a circle of messages alone.
            if !step.sends.is_empty() || !steps[writer].precedes(step) {
                add(writer, Relation::Wr);
            }
        }
    });
    let is_untested = graph.is_empty() && time.is_empty() && parsed.has_operations;
    if is_untested && parsed.rules == Rules::Jepsen {
        findings.add(ErrorType::EmptyTransactionGraph, Anomaly::NoDependencies);
    }
    for knot in knots(&graph, &time) {
        let sent = knot.iter().enumerate().flat_map(|(reader, &step)| {
            let writers = graph.links_to(step).iter();
            let writers = writers.filter_map(|link| knot.binary_search(&link.first()).ok());
            writers.map(move |writer| (writer, reader))
        });
        let mut messages: Vec<(usize, usize)> = sent.collect();
        let mut links = messages.clone();
        // Messages alone can make a circle only where transactions both send and poll.
        let circles = Components::of(knot.len(), messages.iter().copied()).members;
        let circle = circles.into_iter().filter(|circle| circle.len() > 1);
        let (cycle, exists, members) = match circle.min_by_key(Vec::len) {
            Some(circle) => {
                let inside = |place: &usize| circle.binary_search(place).is_ok();
                messages.retain(|(writer, reader)| inside(writer) && inside(reader));
                (ErrorType::G1c, ErrorType::Pl2CycleExists, circle)
            }
            None => {
                time.each_pair(&knot, |first, second| links.push((first, second)));
                // A message that was polled before its send began makes the shortest cycle.
                let step = |place: usize| &steps[knot[place]];
                let backwards = messages.iter().map(|&(writer, reader)| (reader, writer));
                links.extend(backwards.filter(|&(a, b)| step(a).precedes(step(b))));
                let all = (0..knot.len()).collect();
                (ErrorType::G1cRealtime, ErrorType::StrongPl2CycleExists, all)
            }
        };
        let members = members.into_iter().map(|place| knot[place]).collect();
        findings.add(exists, Anomaly::Component(members));
        let mut paths = Paths::new(knot.len(), links.into_iter());
        let shortest = paths.shortest_cycle(messages.into_iter(), |_| true);
        let shortest =
            shortest.expect("time alone makes no cycle, so every one has a message in it");
        let walk: Vec<StepId> = shortest.into_iter().map(|place| knot[place]).collect();
        findings.add(cycle, Anomaly::Cycle(edges(parsed, &walk)));
    }
}

/// The messages that an operation polled and others sent, each after the operation that sent it.
fn polled(
    parsed: &ParsedHistory,
    reader: StepId,
) -> impl Iterator<Item = (StepId, (Key, Message))> {
    let polls = parsed.steps[reader].polls.iter();
    let messages = polls.flat_map(|(key, records)| {
        let records = records.iter();
        records.map(move |record| (*key, record.message))
    });
    let sent = messages.map(|(key, message)| (parsed.writer(key, message), (key, message)));
    sent.filter(move |(writer, _)| *writer != reader)
}

/// The reasons for a cycle that a message closes: from the last operation to the first one.
fn edges(parsed: &ParsedHistory, walk: &[StepId]) -> Vec<Edge> {
    let mut edges: Vec<Edge> = Vec::new();
    for (&from, &to) in walk.iter().cycle().skip(walk.len() - 1).zip(walk) {
        let message = polled(parsed, to).find(|(writer, _)| *writer == from);
        let message = message.map(|(_, message)| message);
        match edges.last_mut() {
            // Two steps in time are one: the operation between them proves nothing more.
            Some(before) if before.message.is_none() && message.is_none() => before.to = to,
            _ => edges.push(Edge { from, to, message }),
        }
    }
    edges
}
