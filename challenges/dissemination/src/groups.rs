//! Divides the nodes of a cluster into groups. One node in each group, the *hub*, relays the group's messages.
//!
//! A small cluster is a single group. A larger cluster of N nodes is divided into about √N groups of about √N
//! consecutive nodes. The hubs of these groups in turn use one node, normally node 0, as their own hub. No node then
//! exchanges messages with more than about 2√N other nodes.

use std::ops::Range;

use crate::Windows;

/// The size of the largest cluster that needs only one hub. With the batching settings of `Windows::balanced`, the hub
/// exchanges two messages with each node every 385 ms. For 64 nodes, that is about 330 messages per second.
const MAX_SMALL_CLUSTER_SIZE: usize = 64;

/// The assignment of nodes to groups. A node is identified by its index in the cluster's node list.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Groups {
    node_count: usize,
    /// The number of nodes in each group; the last group may be smaller.
    group_size: usize,
}

impl Groups {
    /// Divides `node_count` nodes into groups. `windows` holds the batching settings. If `windows.direct` is set, nodes
    /// send directly to each other, and the hub only resends lost data. A cluster of any size is then a single group.
    pub(crate) fn new(node_count: usize, windows: Windows) -> Self {
        let is_single_group = node_count <= MAX_SMALL_CLUSTER_SIZE || windows.direct.is_some();
        let group_size = if is_single_group {
            node_count.max(1)
        } else {
            (node_count - 1).isqrt() + 1
        };
        Self {
            node_count,
            group_size,
        }
    }

    /// Returns the number of nodes.
    pub(crate) fn node_count(&self) -> usize {
        self.node_count
    }

    /// Returns whether there is more than one group.
    pub(crate) fn has_multiple_groups(&self) -> bool {
        self.group_size < self.node_count
    }

    /// Returns the number of groups.
    pub(crate) fn group_count(&self) -> usize {
        self.node_count.div_ceil(self.group_size)
    }

    /// Returns the group of a node.
    pub(crate) fn group_of(&self, node: usize) -> usize {
        node / self.group_size
    }

    /// Returns whether two nodes are in the same group.
    pub(crate) fn in_same_group(&self, a: usize, b: usize) -> bool {
        self.group_of(a) == self.group_of(b)
    }

    /// Returns the first node of a group. If no node has failed, the first node is the group's hub.
    pub(crate) fn first_node(&self, group: usize) -> usize {
        group * self.group_size
    }

    /// Returns whether a node is the first of its group.
    pub(crate) fn is_first_in_group(&self, node: usize) -> bool {
        node.is_multiple_of(self.group_size)
    }

    /// Returns the first node of each group.
    pub(crate) fn first_nodes(&self) -> impl Iterator<Item = usize> + use<> {
        (0..self.node_count).step_by(self.group_size)
    }

    /// Returns all members of the group that contains `node`.
    pub(crate) fn nodes_in_group_of(&self, node: usize) -> Range<usize> {
        let first = self.first_node(self.group_of(node));
        first..(first + self.group_size).min(self.node_count)
    }

    /// Returns the hub that `node` uses when there are no failures. The first node of each group uses node 0. Every
    /// other node uses the first node of its group.
    pub(crate) fn default_hub(&self, node: usize) -> usize {
        if self.is_first_in_group(node) {
            0
        } else {
            self.first_node(self.group_of(node))
        }
    }

    /// Returns whether `a` precedes `b` in the *order of succession*, which determines the node that replaces a failed
    /// hub. Nodes are compared first by their position within their group, and then by group number.
    pub(crate) fn precedes(&self, a: usize, b: usize) -> bool {
        self.rank(a) < self.rank(b)
    }

    /// Returns `(position within the group, group number)` for a node.
    fn rank(&self, node: usize) -> (usize, usize) {
        (node % self.group_size, node / self.group_size)
    }

    /// Returns the nodes that may serve as the hub of `node`, in order of preference. These are the nodes that precede
    /// `node` in the order of succession. Members of the same group as `node` come first.
    pub(crate) fn candidates(&self, node: usize) -> impl Iterator<Item = usize> + use<> {
        let groups = *self;
        let (position, own_group) = groups.rank(node);
        let other_candidates = (0..=position).flat_map(move |position| {
            let other_groups = (0..groups.group_count()).filter(move |&group| group != own_group);
            other_groups.map(move |group| groups.first_node(group) + position)
        });
        let other_candidates = other_candidates
            .filter(move |&other| other < groups.node_count && groups.precedes(other, node));
        (groups.first_node(own_group)..node).chain(other_candidates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups_for(count: usize) -> Groups {
        Groups::new(count, Windows::balanced())
    }

    #[test]
    fn cluster_has_one_group_if_it_is_small_or_sends_directly() {
        for groups in [
            groups_for(1),
            groups_for(64),
            // `Windows::swift` enables direct sending.
            Groups::new(1000, Windows::swift()),
        ] {
            assert!(!groups.has_multiple_groups());
            assert_eq!(groups.group_count(), 1);
        }
        let single_group = groups_for(5);
        assert_eq!(Vec::from_iter(single_group.candidates(3)), [0, 1, 2]);
        assert_eq!(single_group.default_hub(3), 0);
    }

    #[test]
    fn large_cluster_has_about_sqrt_n_groups() {
        for (count, size, group_count) in [(65, 9, 8), (100, 10, 10), (1000, 32, 32)] {
            let groups = groups_for(count);
            assert_eq!(groups.nodes_in_group_of(0).len(), size);
            assert_eq!(groups.group_count(), group_count);
            assert_eq!(groups.first_nodes().count(), group_count);
        }
        assert_eq!(groups_for(1000).nodes_in_group_of(999), 992..1000);
    }

    #[test]
    fn hub_candidates_start_with_own_group() {
        let groups = groups_for(100);
        assert_eq!(Vec::from_iter(groups.candidates(30)), [0, 10, 20]);
        // Node 22 is third in its group. It is preceded by nodes 20 and 21 in its own group, by the first two nodes in
        // each of the 9 other groups, and by the third nodes of groups 0 and 1.
        assert_eq!(Vec::from_iter(groups.candidates(22)).len(), 2 + 9 + 9 + 2);
        let preferred = groups.candidates(22).take(5);
        assert_eq!(Vec::from_iter(preferred), [20, 21, 0, 10, 30]);
        assert_eq!([22, 20].map(|node| groups.default_hub(node)), [20, 0]);
    }
}
