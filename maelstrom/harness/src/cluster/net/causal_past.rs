//! Tracks which client operations may have influenced each message and each network endpoint (a node, a service or a
//! client). Influence is defined by Lamport's happened-before relation.

use std::rc::Rc;

/// The maximum number of entries in a [`CausalPast`]. This limit bounds the cost per message. If there are more nodes
/// than entries, several nodes share one entry.
const MAX_ENTRIES: usize = 64;

/// A vector clock with one entry per node. Each clock belongs to an endpoint or a message, called its **owner**. Each
/// entry is an index into the history of client operations. For example, if the entry for n1 is 7, then the requests
/// that clients sent to n1 before index 7 may have influenced the owner.
///
/// The clock ignores the content of messages, so it may include requests that had no real influence. But it never
/// misses a request. If a chain of delivered messages leads from a request to the owner, the clock
/// [includes](CausalPast::includes) that request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CausalPast(Option<Rc<[usize]>>);

/// A client's request to a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    /// The index of the node to which the request was sent.
    pub node: usize,
    /// The history index of the operation's invocation.
    pub operation: usize,
}

impl Request {
    /// Returns the index of the clock entry that tracks this request. If two requests share an entry, a clock that
    /// includes the later request also includes the earlier request.
    pub(crate) fn entry_index(self) -> usize {
        self.node % MAX_ENTRIES
    }
}

impl CausalPast {
    /// Returns whether information about a request may have reached the clock's owner.
    pub(crate) fn includes(&self, request: Request) -> bool {
        let bound = self.bounds().get(request.entry_index());
        bound.is_some_and(|&bound| request.operation < bound)
    }

    /// Adds a request to the clock. This implicitly adds all earlier requests to the same node.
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
        // Unless a message in flight shares the clock, it can change in place.
        if let Some(own) = self.0.as_mut().and_then(Rc::get_mut)
            && own.len() >= other.len()
        {
            for (own, other) in own.iter_mut().zip(other) {
                *own = (*own).max(*other);
            }
            return;
        }
        let own = self.bounds();
        // Most merges change nothing. Return early in that case, so that this clock keeps sharing its allocation with
        // the clocks of the messages in flight.
        if own.len() >= other.len() && own.iter().zip(other).all(|(own, other)| own >= other) {
            return;
        }
        let bound_at = |bounds: &[usize], entry: usize| bounds.get(entry).copied().unwrap_or(0);
        let merged = (0..own.len().max(other.len()))
            .map(|entry| bound_at(own, entry).max(bound_at(other, entry)))
            .collect();
        self.0 = Some(merged);
    }

    /// Returns the clock's entries. The clock includes a request if the request's history index is less than the
    /// corresponding entry.
    fn bounds(&self) -> &[usize] {
        self.0.as_deref().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::cluster::net::{EndpointId, Latency, Net, Recording, Role};
    use crate::tools::seed::Seed;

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

        // The first argument is the history index of the operation that sends the message, if any.
        net.send_for(None, now, contacted_node, nodes[0], "{}".into());
        net.send_for(Some(7), now, client, contacted_node, "{}".into());
        assert!(net.causal_past(contacted_node).includes(request(7)));
        assert!(!net.causal_past(contacted_node).includes(request(8)));
        assert!(
            !net.causal_past(nodes[0]).includes(request(7)),
            "the message to n0 was sent before the request arrived"
        );

        // `contacted_node` sends a message to n0, but names n1 as the sender.
        net.send_as(None, now, contacted_node, [nodes[1], nodes[0]], "{}".into());
        assert!(net.causal_past(nodes[0]).includes(request(7)));
    }
}
