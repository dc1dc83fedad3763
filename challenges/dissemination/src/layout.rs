//! Divides a large cluster of N nodes into about √N groups of about √N consecutive nodes.

use std::ops::Range;

/// The size of the largest cluster that is a single group. With [`Windows::balanced`](crate::Windows::balanced), its hub
/// sends and receives about 330 messages per second.
pub(crate) const MAX_STAR_SIZE: usize = 64;

/// The assignment of nodes to groups. The first node of a group is its hub.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Layout {
    node_count: usize,
    /// The number of nodes in each group. The last group may be smaller.
    group_size: usize,
}

impl Layout {
    pub(crate) fn new(node_count: usize) -> Self {
        let group_size = if node_count <= MAX_STAR_SIZE {
            node_count
        } else {
            (node_count - 1).isqrt() + 1
        };
        Self {
            node_count,
            group_size,
        }
    }

    /// Returns the group that a node belongs to.
    pub(crate) fn group(self, node: usize) -> Range<usize> {
        let hub = node - node % self.group_size;
        hub..(hub + self.group_size).min(self.node_count)
    }

    /// Returns the nodes that have the same position as `node` in their groups. For a hub, those are all hubs.
    pub(crate) fn column(self, node: usize) -> impl Iterator<Item = usize> {
        (node % self.group_size..self.node_count).step_by(self.group_size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_cluster_has_about_sqrt_n_groups() {
        for (node_count, size, group_count) in [(64, 64, 1), (65, 9, 8), (1000, 32, 32)] {
            let layout = Layout::new(node_count);
            assert_eq!(layout.group(1), 0..size);
            assert_eq!(layout.column(0).count(), group_count);
        }
        assert_eq!(Layout::new(1000).group(999), 992..1000);
    }
}
