//! Layer 4a: which node is the hub. There is no election, because two hubs do no harm: both deliver the same values.
//!
//! To *follow* a node is to be its leaf. [`Failover::choose_hub`] is the function `hub` of the lesson.
//!
//! A node follows the first node before it in the list that it does not suspect. A node that suspects all of them is a
//! *root*: it is its own hub, and it sends rounds to all nodes after it. Each side of a partition thus has one root.
//!
//! If only some links are down, a node may follow a node that is not a root. That node then serves it, and keeps
//! following its own hub. A node can also follow a later node, a *bridge*, that reaches an earlier one. For example, if
//! only the link between n0 and n1 is down, n1 follows n2. Either way, a chain of hubs leads to an earlier node within
//! two steps, so it ends at a root. A bridge's report may be out of date, so two nodes can follow each other until their
//! next messages arrive.

use std::collections::BTreeMap;

/// One node's view of who follows whom.
pub(crate) struct Failover {
    me: usize,
    hub: usize,
    /// The hub that each peer named in its latest message.
    reported_hubs: BTreeMap<usize, usize>,
}

impl Failover {
    pub(crate) fn new(me: usize) -> Self {
        Self {
            me,
            hub: 0,
            reported_hubs: BTreeMap::new(),
        }
    }

    pub(crate) fn hub(&self) -> usize {
        self.hub
    }

    pub(crate) fn is_root(&self) -> bool {
        self.hub == self.me
    }

    /// Returns whether `peer` has named this node as its hub. A root counts all later nodes without waiting to be named,
    /// because an idle peer cannot know that its hub has failed.
    pub(crate) fn is_leaf(&self, peer: usize) -> bool {
        if self.is_root() && peer > self.me {
            return true;
        }
        peer != self.hub && self.reported_hubs.get(&peer) == Some(&self.me)
    }

    pub(crate) fn record_report(&mut self, peer: usize, hub: usize) {
        self.reported_hubs.insert(peer, hub);
    }

    /// Forgets who followed a peer that has just become suspected. Those reports no longer prove that it is alive.
    pub(crate) fn record_suspicion(&mut self, suspect: usize) {
        self.reported_hubs.retain(|_, hub| *hub != suspect);
    }

    /// Chooses the hub again. Returns whether it has changed.
    pub(crate) fn choose_hub(&mut self, is_suspected: impl Fn(usize) -> bool) -> bool {
        let bridges = self
            .reported_hubs
            .range(self.me..)
            .filter(|&(_, &hub)| hub < self.me)
            .map(|(&peer, _)| peer);
        let hub = (0..self.me)
            .chain(bridges)
            .find(|&peer| !is_suspected(peer))
            .unwrap_or(self.me);
        std::mem::replace(&mut self.hub, hub) != hub
    }

    /// Returns the next choices after the hub, which are worth probing together with it. Their number doubles with each
    /// failed attempt, so a node finds the first reachable one among N in log N timeouts.
    pub(crate) fn fallbacks(&self) -> std::ops::Range<usize> {
        self.hub + 1..(2 * self.hub).min(self.me)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hub_of(failover: &mut Failover, suspects: &[usize]) -> usize {
        failover.choose_hub(|peer| suspects.contains(&peer));
        failover.hub()
    }

    #[test]
    fn node_follows_the_first_earlier_node_that_it_does_not_suspect() {
        let mut failover = Failover::new(3);
        assert_eq!(hub_of(&mut failover, &[1]), 0);
        assert_eq!(hub_of(&mut failover, &[0, 1]), 2);
        assert_eq!(hub_of(&mut failover, &[0, 1, 2]), 3);
    }

    #[test]
    fn root_serves_all_later_nodes_but_others_serve_only_those_that_name_them() {
        let mut failover = Failover::new(1);
        failover.record_report(2, 1);
        assert!(failover.is_leaf(2) && !failover.is_leaf(3));
        assert_eq!(hub_of(&mut failover, &[0]), 1);
        assert!(failover.is_leaf(3) && !failover.is_leaf(0));
    }

    #[test]
    fn only_a_report_after_the_suspicion_makes_a_bridge() {
        let mut failover = Failover::new(1);
        failover.record_report(2, 0);
        failover.record_suspicion(0);
        assert_eq!(hub_of(&mut failover, &[0]), 1);
        failover.record_report(2, 0);
        assert_eq!(hub_of(&mut failover, &[0]), 2);
        assert_eq!(hub_of(&mut failover, &[]), 0);
    }

    #[test]
    fn number_of_probed_nodes_doubles_with_each_failure() {
        let mut failover = Failover::new(12);
        for (suspect_count, fallbacks) in [(1, 2..2), (2, 3..4), (4, 5..8), (8, 9..12)] {
            failover.choose_hub(|peer| peer < suspect_count);
            assert_eq!(failover.fallbacks(), fallbacks);
        }
    }
}
