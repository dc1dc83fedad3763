//! Divides N nodes into about √N groups of about √N consecutive nodes.

use std::ops::Range;

/// The assignment of nodes to groups.
///
/// A node has three numbers: its index in the cluster, its *position* in the star of its group, and its *rank* in the star
/// of hubs. The first nodes of all groups have the lowest ranks, the second nodes come next, and so on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout {
    node_count: usize,
    /// The number of nodes in each group. The last group may be smaller.
    group_size: usize,
}

impl Layout {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            node_count,
            group_size: (node_count - 1).isqrt() + 1,
        }
    }

    pub(super) fn group_count(self) -> usize {
        self.node_count.div_ceil(self.group_size)
    }

    pub(super) fn group_of(self, node: usize) -> usize {
        node / self.group_size
    }

    pub(super) fn members(self, group: usize) -> Range<usize> {
        let first = group * self.group_size;
        first..(first + self.group_size).min(self.node_count)
    }

    pub(super) fn position(self, node: usize) -> usize {
        node % self.group_size
    }

    pub(super) fn rank(self, node: usize) -> usize {
        self.position(node) * self.group_count() + self.group_of(node)
    }

    pub(super) fn group_of_rank(self, rank: usize) -> usize {
        rank % self.group_count()
    }

    /// Returns the node with this rank, or `None` if the last group is too small to have it.
    pub(super) fn node_with_rank(self, rank: usize) -> Option<usize> {
        self.members(self.group_of_rank(rank))
            .nth(rank / self.group_count())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_has_about_sqrt_n_groups() {
        for (node_count, size, group_count) in [(65, 9, 8), (100, 10, 10), (1000, 32, 32)] {
            let layout = Layout::new(node_count);
            assert_eq!(
                (layout.members(0).len(), layout.group_count()),
                (size, group_count)
            );
        }
        assert_eq!(Layout::new(1000).members(31), 992..1000);
    }

    #[test]
    fn first_nodes_have_the_lowest_ranks() {
        let layout = Layout::new(65);
        assert_eq!(
            [0, 9, 63, 1, 64].map(|node| layout.rank(node)),
            [0, 1, 7, 8, 15]
        );
        for node in 0..65 {
            assert_eq!(layout.node_with_rank(layout.rank(node)), Some(node));
        }
        assert_eq!(layout.node_with_rank(23), None);
    }
}
