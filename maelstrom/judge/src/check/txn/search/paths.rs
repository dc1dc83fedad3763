//! Path searches that determine which links lie on a cycle, and find the shortest such cycle.

use std::collections::VecDeque;

use crate::check::txn::components::Components;

/// The number of links per class that the search may follow while it looks for a shorter example.
const MAX_EFFORT: usize = 1_000_000;

/// Returns the `pivots` that lie on a cycle: their target reaches their source through `links`.
///
/// The components of `links` are sorted topologically. A pivot whose target comes after its source
/// in that order cannot lie on a cycle. With chronologically numbered nodes, that eliminates nearly
/// all pivots. Reachability for the rest is propagated through the components in batches of 128,
/// with one bit per pivot, and only from the batch's first target to its last source.
///
/// This takes O(links × pivots / 128) time in the worst case. It takes O(links + pivots) if the two
/// nodes of each pivot are close in time, as accesses to the same key are.
pub fn pivots_on_cycles(
    size: usize,
    pivots: &[(usize, usize)],
    links: &[(usize, usize)],
) -> Vec<(usize, usize)> {
    let component_of = Components::of(size, links.iter().copied()).of;
    let mut forward: Vec<(usize, usize)> = links
        .iter()
        .map(|&(first, second)| (component_of[first], component_of[second]))
        .filter(|(first, second)| first != second)
        .collect();
    forward.sort();
    forward.dedup();

    let mut candidates: Vec<usize> = (0..pivots.len())
        .filter(|&pivot| component_of[pivots[pivot].1] <= component_of[pivots[pivot].0])
        .collect();
    candidates.sort_by_key(|&pivot| component_of[pivots[pivot].1]);
    let mut on_cycle = vec![false; pivots.len()];
    let mut reached = vec![0_u128; size];
    for batch in candidates.chunks(u128::BITS as usize) {
        let ends = batch.iter().map(|&pivot| component_of[pivots[pivot].0]);
        let (start, end) = (component_of[pivots[batch[0]].1], ends.max().unwrap_or(0));
        reached[start..=end].fill(0);
        for (bit, &pivot) in batch.iter().enumerate() {
            reached[component_of[pivots[pivot].1]] |= 1 << bit;
        }
        let links = &forward[forward.partition_point(|link| link.0 < start)..];
        for &(first, second) in links.iter().take_while(|link| link.0 < end) {
            if second <= end {
                reached[second] |= reached[first];
            }
        }
        for (bit, &pivot) in batch.iter().enumerate() {
            on_cycle[pivot] = reached[component_of[pivots[pivot].0]] & (1 << bit) != 0;
        }
    }
    let on_cycle = pivots
        .iter()
        .zip(on_cycle)
        .filter(|(_, on_cycle)| *on_cycle);
    on_cycle.map(|(&pivot, _)| pivot).collect()
}

/// Reusable state for repeated breadth-first searches in one graph.
pub struct Paths {
    links: Vec<Vec<usize>>,
    /// For each node, its predecessor and the number of the last search that reached it.
    from: Vec<(usize, usize)>,
    searches: usize,
    /// The total number of links followed.
    effort: usize,
}

impl Paths {
    /// Builds a graph of `size` nodes from its links.
    pub fn new(size: usize, all: impl Iterator<Item = (usize, usize)>) -> Paths {
        let mut links = vec![Vec::new(); size];
        all.for_each(|(first, second)| links[first].push(second));
        Paths {
            links,
            from: vec![(0, 0); size],
            searches: 0,
            effort: 0,
        }
    }

    /// Returns the shortest acceptable cycle through one of the `pivots`, each of which must lie on
    /// a cycle. If the effort limit is reached, returns the shortest cycle found so far.
    pub fn shortest_cycle(
        &mut self,
        pivots: impl Iterator<Item = (usize, usize)>,
        acceptable: impl Fn(&[usize]) -> bool,
    ) -> Option<Vec<usize>> {
        let mut best: Option<Vec<usize>> = None;
        for (first, second) in pivots {
            let max_nodes = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            if max_nodes < 2 || self.effort > MAX_EFFORT {
                break;
            }
            best = self
                .path(second, first, max_nodes)
                .filter(|path| acceptable(path))
                .or(best);
        }
        best
    }

    /// Returns the shortest path, including both ends, if it has at most `max_nodes` nodes.
    fn path(&mut self, start: usize, end: usize, max_nodes: usize) -> Option<Vec<usize>> {
        self.searches += 1;
        self.from[start] = (start, self.searches);
        let mut queue = VecDeque::from([(start, 1)]);
        while let Some((node, length)) = queue.pop_front() {
            if node == end {
                return Some(self.reconstruct_path(start, end));
            }
            if length == max_nodes {
                break;
            }
            self.effort += self.links[node].len();
            for &next in &self.links[node] {
                if self.from[next].1 != self.searches {
                    self.from[next] = (node, self.searches);
                    queue.push_back((next, length + 1));
                }
            }
        }
        None
    }

    fn reconstruct_path(&self, start: usize, end: usize) -> Vec<usize> {
        let back = |&node: &usize| (node != start).then(|| self.from[node].0);
        let mut path: Vec<usize> = std::iter::successors(Some(end), back).collect();
        path.reverse();
        path
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::check::tests::deterministic;

    #[test]
    fn pivots_are_checked_correctly_across_batches() {
        // Use more pivots than fit into one batch. Every third target links back to the source.
        let n = 600;
        let pivots: Vec<_> = (1..n).map(|i| (0, i)).collect();
        let links: Vec<_> = (1..n).filter(|i| i % 3 == 0).map(|i| (i, 0)).collect();
        let closed = pivots_on_cycles(n, &pivots, &links);
        let expected: Vec<_> = (1..n).filter(|i| i % 3 == 0).map(|i| (0, i)).collect();
        assert_eq!(closed, expected);
    }

    proptest! {
        #![proptest_config(deterministic())]
        #[test]
        fn pivots_are_closed_exactly_if_a_search_finds_a_path_back(
            links in prop::collection::vec((0..20_usize, 0..20_usize), 0..40),
            pivots in prop::collection::vec((0..20_usize, 0..20_usize), 0..300),
        ) {
            let mut paths = Paths::new(20, links.iter().copied());
            let mut leads_back = |&(first, second): &(usize, usize)| {
                paths.path(second, first, usize::MAX).is_some()
            };
            let expected: Vec<_> = pivots.iter().copied().filter(&mut leads_back).collect();
            prop_assert_eq!(pivots_on_cycles(20, &pivots, &links), expected);
        }
    }
}
