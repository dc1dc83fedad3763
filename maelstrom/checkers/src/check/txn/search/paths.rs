//! Searches a directed graph for cycles that contain at least one *pivot*. The pivots are edges
//! that the caller selects. For example, a search for `G-single` anomalies uses the anti-dependency
//! edges as pivots. Every edge is a pair `(source, target)` of node indices.

use std::collections::VecDeque;

use crate::check::txn::components::Components;

/// The maximum number of edges that a `PathFinder` visits in all its searches together. Once the
/// limit is exceeded, the `PathFinder` settles for the shortest cycle that it has found so far.
const MAX_EDGES_VISITED: usize = 1_000_000;

/// Returns the `pivots` that lie on a cycle. A pivot lies on a cycle if `edges` contains a path
/// from the pivot's target back to its source.
///
/// The function first sorts the strongly connected components of `edges` topologically. If a
/// pivot's target comes after its source in that order, there can be no path back. When the nodes
/// are transactions in chronological order, this rule eliminates nearly all pivots.
///
/// The remaining pivots are checked in batches of 128, with one bit per pivot. Each bit starts at
/// its pivot's target and spreads along the edges. The pivot lies on a cycle if the bit reaches the
/// pivot's source. Each batch visits only the components that lie between the batch's earliest
/// target and latest source in the topological order.
///
/// The function takes O(edges × pivots / 128) time in the worst case. It takes O(edges + pivots)
/// time if the two ends of each pivot are close in the topological order. That is the case when the
/// two ends are transactions that access the same key at about the same time.
pub(super) fn pivots_on_cycles(
    node_count: usize,
    pivots: &[(usize, usize)],
    edges: &[(usize, usize)],
) -> Vec<(usize, usize)> {
    // The components are numbered in topological order.
    let component_of = Components::from_edges(node_count, edges.iter().copied()).component_of;
    let mut component_edges: Vec<(usize, usize)> = edges
        .iter()
        .map(|&(source, target)| (component_of[source], component_of[target]))
        .filter(|(source, target)| source != target)
        .collect();
    component_edges.sort();
    component_edges.dedup();

    let source_component = |pivot: usize| {
        let (source, _) = pivots[pivot];
        component_of[source]
    };
    let target_component = |pivot: usize| {
        let (_, target) = pivots[pivot];
        component_of[target]
    };
    let mut candidates: Vec<usize> = (0..pivots.len())
        .filter(|&pivot| target_component(pivot) <= source_component(pivot))
        .collect();
    candidates.sort_by_key(|&pivot| target_component(pivot));

    let mut on_cycle = vec![false; pivots.len()];
    // For each component, the bits of the batch's pivots whose targets can reach the component.
    let mut reached = vec![0_u128; node_count];
    for batch in candidates.chunks(u128::BITS as usize) {
        let start = target_component(batch[0]);
        let end = batch
            .iter()
            .map(|&pivot| source_component(pivot))
            .max()
            .unwrap_or(0);
        reached[start..=end].fill(0);
        for (bit, &pivot) in batch.iter().enumerate() {
            reached[target_component(pivot)] |= 1 << bit;
        }
        let first_edge = component_edges.partition_point(|&(source, _)| source < start);
        for &(source, target) in &component_edges[first_edge..] {
            if source >= end {
                break;
            }
            if target <= end {
                reached[target] |= reached[source];
            }
        }
        for (bit, &pivot) in batch.iter().enumerate() {
            on_cycle[pivot] = reached[source_component(pivot)] & (1 << bit) != 0;
        }
    }
    let cyclic_pivots = pivots
        .iter()
        .zip(on_cycle)
        .filter(|(_, on_cycle)| *on_cycle);
    cyclic_pivots.map(|(&pivot, _)| pivot).collect()
}

/// How a search reached a node.
#[derive(Clone, Copy, Default)]
struct Visit {
    /// The number of the search. Searches are numbered from 1.
    search: usize,
    /// The node's predecessor in that search.
    parent: usize,
}

/// Reusable state for repeated breadth-first searches in one graph.
pub(crate) struct PathFinder {
    /// For each node, the targets of its outgoing edges.
    successors: Vec<Vec<usize>>,
    /// For each node, the last visit by any search.
    visits: Vec<Visit>,
    /// The number of searches so far, which is also the number of the current search.
    search_count: usize,
    /// The number of edges that all searches together have visited.
    edges_visited: usize,
}

impl PathFinder {
    /// Builds a graph with `node_count` nodes and the given edges.
    pub(crate) fn new(
        node_count: usize,
        edges: impl Iterator<Item = (usize, usize)>,
    ) -> PathFinder {
        let mut successors = vec![Vec::new(); node_count];
        for (source, target) in edges {
            successors[source].push(target);
        }
        PathFinder {
            successors,
            visits: vec![Visit::default(); node_count],
            search_count: 0,
            edges_visited: 0,
        }
    }

    /// Returns the nodes of the shortest cycle that contains one of the `pivots` and satisfies
    /// `is_acceptable`. The caller must pass only pivots that lie on some cycle. If the searches
    /// exceed `MAX_EDGES_VISITED`, this method returns the shortest cycle found so far.
    pub(crate) fn shortest_cycle(
        &mut self,
        pivots: impl Iterator<Item = (usize, usize)>,
        is_acceptable: impl Fn(&[usize]) -> bool,
    ) -> Option<Vec<usize>> {
        let mut best: Option<Vec<usize>> = None;
        for (source, target) in pivots {
            let max_nodes = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            if max_nodes < 2 || self.edges_visited > MAX_EDGES_VISITED {
                break;
            }
            if let Some(path) = self.shortest_path(target, source, max_nodes)
                && is_acceptable(&path)
            {
                best = Some(path);
            }
        }
        best
    }

    /// Returns the nodes of the shortest path from `start` to `end`, including both ends. Returns
    /// `None` if there is no path with at most `max_nodes` nodes.
    fn shortest_path(&mut self, start: usize, end: usize, max_nodes: usize) -> Option<Vec<usize>> {
        self.search_count += 1;
        let search = self.search_count;
        self.visits[start] = Visit {
            search,
            parent: start,
        };
        let mut queue = VecDeque::from([(start, 1)]);
        while let Some((node, length)) = queue.pop_front() {
            if node == end {
                return Some(self.reconstruct_path(start, end));
            }
            if length == max_nodes {
                break;
            }
            self.edges_visited += self.successors[node].len();
            for &next in &self.successors[node] {
                if self.visits[next].search != search {
                    self.visits[next] = Visit {
                        search,
                        parent: node,
                    };
                    queue.push_back((next, length + 1));
                }
            }
        }
        None
    }

    fn reconstruct_path(&self, start: usize, end: usize) -> Vec<usize> {
        let parent_of = |&node: &usize| (node != start).then(|| self.visits[node].parent);
        let mut path: Vec<usize> = std::iter::successors(Some(end), parent_of).collect();
        path.reverse();
        path
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use test_support::seeds::property_cases;

    use super::*;

    #[test]
    fn pivots_are_checked_correctly_across_batches() {
        // There are more pivots than fit into one batch. Each pivot leads from node 0 to another
        // node, and every third of those nodes has an edge back to node 0.
        let n = 600;
        let pivots: Vec<_> = (1..n).map(|i| (0, i)).collect();
        let edges: Vec<_> = (1..n).filter(|i| i % 3 == 0).map(|i| (i, 0)).collect();
        let actual = pivots_on_cycles(n, &pivots, &edges);
        let expected: Vec<_> = (1..n).filter(|i| i % 3 == 0).map(|i| (0, i)).collect();
        assert_eq!(actual, expected);
    }

    proptest! {
        #![proptest_config(property_cases(512))]
        #[test]
        fn pivots_on_cycles_matches_breadth_first_search(
            edges in prop::collection::vec((0..20_usize, 0..20_usize), 0..40),
            pivots in prop::collection::vec((0..20_usize, 0..20_usize), 0..300),
        ) {
            let mut paths = PathFinder::new(20, edges.iter().copied());
            let mut has_path_back = |&(source, target): &(usize, usize)| {
                paths.shortest_path(target, source, usize::MAX).is_some()
            };
            let expected: Vec<_> = pivots.iter().copied().filter(&mut has_path_back).collect();
            prop_assert_eq!(pivots_on_cycles(20, &pivots, &edges), expected);
        }
    }
}
