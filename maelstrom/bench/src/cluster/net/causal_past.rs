//! Tracks which client operations may have influenced an endpoint, using Lamport's happened-before relation.

use std::rc::Rc;

/// The maximum length of a [`CausalPast`]. In a cluster with more nodes than this, several nodes share an entry, which
/// bounds the cost per message.
const MAX_ENTRIES: usize = 64;

/// A vector clock with one entry per node. The clock belongs to an endpoint or a message, its **owner**. A node's entry
/// is a history index: every client request to that node with a lower index may have influenced the owner.
///
/// The clock ignores the content of messages, so it overapproximates. If it does not [include](CausalPast::includes) an
/// operation, no chain of delivered messages leads from that operation to the clock's owner.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CausalPast(Option<Rc<[usize]>>);

/// The request of a client operation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    /// The node to which the request was sent.
    pub node: usize,
    /// The index of the invocation in the history.
    pub operation: usize,
}

impl Request {
    /// Returns the index of the clock entry that tracks this request. If two requests share an entry, a clock that
    /// includes the later request also includes the earlier request.
    pub fn entry_index(self) -> usize {
        self.node % MAX_ENTRIES
    }
}

impl CausalPast {
    /// Returns whether information about a request may have reached the clock's owner.
    pub fn includes(&self, request: Request) -> bool {
        let bound = self.bounds().get(request.entry_index());
        bound.is_some_and(|&bound| request.operation < bound)
    }

    /// Adds a request, and with it all earlier requests to the same node.
    pub(super) fn add(&mut self, request: Request) {
        let mut bounds = [0; MAX_ENTRIES];
        bounds[request.entry_index()] = request.operation + 1;
        self.merge_bounds(&bounds[..=request.entry_index()]);
    }

    /// Merges another clock into this clock.
    pub(super) fn merge(&mut self, other: &CausalPast) {
        self.merge_bounds(other.bounds());
    }

    fn merge_bounds(&mut self, other: &[usize]) {
        let own = self.bounds();
        // Most messages add nothing. Returning early lets the messages in flight keep sharing one allocation.
        if own.len() >= other.len() && own.iter().zip(other).all(|(own, other)| own >= other) {
            return;
        }
        let bound_at = |bounds: &[usize], entry: usize| bounds.get(entry).copied().unwrap_or(0);
        let merged = (0..own.len().max(other.len()))
            .map(|entry| bound_at(own, entry).max(bound_at(other, entry)))
            .collect();
        self.0 = Some(merged);
    }

    fn bounds(&self) -> &[usize] {
        self.0.as_deref().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::net::{EndpointId, Latency, Net, Recording, Role};
    use crate::seed::Seed;

    #[test]
    fn causal_past_propagates_even_with_a_forged_sender() {
        let now = Duration::ZERO;
        let mut net = Net::new(Latency::constant(now), Seed(1), Recording::First(0));
        let nodes: Vec<EndpointId> = (0..MAX_ENTRIES + 3)
            .map(|node| net.register(&format!("n{node}"), Role::Node))
            .collect();
        let client = net.register("c1", Role::Client);
        let request = |operation| Request {
            node: MAX_ENTRIES + 2,
            operation,
        };
        let contacted_node = nodes[MAX_ENTRIES + 2];

        net.send_for(None, now, contacted_node, nodes[0], "{}".into());
        net.send_for(Some(7), now, client, contacted_node, "{}".into());
        assert!(net.causal_past(contacted_node).includes(request(7)));
        assert!(!net.causal_past(contacted_node).includes(request(8)));
        assert!(
            !net.causal_past(nodes[0]).includes(request(7)),
            "the message to n0 was sent before the request arrived"
        );

        net.record_author(contacted_node, nodes[1]);
        net.send_for(None, now, nodes[1], nodes[0], "{}".into());
        assert!(net.causal_past(nodes[0]).includes(request(7)));
    }
}
