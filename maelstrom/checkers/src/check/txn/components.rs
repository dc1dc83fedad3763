//! Finds strongly connected components: the parts of a graph in which every node can reach every
//! other node. Every cycle lies within one component.
//!
//! [`cyclic_components`] works on the dependency graph of all transactions in a history, which may
//! be large. [`Components`] works on any small graph, given as a list of edges.

use super::graph::{Graph, Node};
use super::order::RealTime;

/// Returns the strongly connected components that have more than one transaction. Besides the edges
/// of `graph`, the search follows the real-time order: T1 precedes T2 if T1 committed before T2
/// began.
///
/// Each component lists its transactions in ascending order. The components are sorted by their
/// first transaction.
pub(crate) fn cyclic_components(graph: &Graph, real_time: &RealTime) -> Vec<Vec<Node>> {
    let transaction_count = graph.node_count();
    // To represent the real-time order with few edges, add extra nodes called *moments*. Each
    // moment stands for the completion of one committed transaction. The moments are numbered
    // chronologically, after all transactions.
    //
    // There are three kinds of extra edge. Each committed transaction points to its moment. Each
    // moment points to the next moment. Each transaction has an incoming edge from the latest
    // moment that precedes its start.
    let predecessor = |node: usize, edge_index: usize| {
        if let Some(moment) = node.checked_sub(transaction_count) {
            return match edge_index {
                0 => Some(real_time.transaction_ending_at(moment)),
                1 if moment > 0 => Some(node - 1),
                _ => None,
            };
        }
        // A transaction's own edges come first, followed by the edge from a moment.
        let edges = graph.links_to(node);
        if edge_index == edges.len() {
            let moment = real_time.moment_before(node)?;
            return Some(transaction_count + moment);
        }
        edges.get(edge_index).map(|edge| edge.source())
    };
    let mut cyclic_components = Vec::new();
    for_each_component(
        transaction_count + real_time.moment_count(),
        predecessor,
        |component| {
            if component.len() > 1 {
                let nodes = component.iter().copied();
                let mut members: Vec<Node> =
                    nodes.filter(|&node| node < transaction_count).collect();
                members.sort_unstable();
                cyclic_components.push(members);
            }
        },
    );
    cyclic_components.sort_unstable();
    cyclic_components
}

/// Calls `yield_component` for each strongly connected component, in topological order.
/// `predecessor(node, i)` returns the source of the node's `i`th incoming edge, or `None` if `i` is
/// past the last edge.
///
/// This is Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972) on the
/// reversed edges, with an explicit stack instead of recursion.
fn for_each_component(
    node_count: usize,
    predecessor: impl Fn(Node, usize) -> Option<Node>,
    mut yield_component: impl FnMut(&[Node]),
) {
    const UNVISITED: u32 = 0;
    const DONE: u32 = u32::MAX;
    // Tarjan's preorder number and lowlink of each node.
    let mut preorder = vec![UNVISITED; node_count];
    let mut lowlink = preorder.clone();
    let mut visit_count = UNVISITED;
    // `stack` holds the visited nodes whose component has not been yielded yet. `path` is the
    // current path of the depth-first search. It stores each node with the index of the next edge
    // to follow.
    let mut stack: Vec<Node> = Vec::new();
    let mut path: Vec<(Node, usize)> = Vec::new();
    for root in 0..node_count {
        let mut next_node = (preorder[root] == UNVISITED).then_some(root);
        loop {
            if let Some(node) = next_node.take() {
                visit_count += 1;
                preorder[node] = visit_count;
                lowlink[node] = visit_count;
                stack.push(node);
                path.push((node, 0));
            }
            let Some((node, edge_index)) = path.last_mut() else {
                break;
            };
            let node = *node;
            if let Some(source) = predecessor(node, *edge_index) {
                *edge_index += 1;
                match preorder[source] {
                    UNVISITED => next_node = Some(source),
                    DONE => {}
                    preorder => lowlink[node] = lowlink[node].min(preorder),
                }
                continue;
            }
            path.pop();
            if let Some(&(parent, _)) = path.last() {
                lowlink[parent] = lowlink[parent].min(lowlink[node]);
            }
            if lowlink[node] == preorder[node] {
                let start = stack
                    .iter()
                    .rposition(|&other| other == node)
                    .expect("the node is on the stack");
                for &node in &stack[start..] {
                    preorder[node] = DONE;
                }
                yield_component(&stack[start..]);
                stack.truncate(start);
            }
        }
    }
}

/// The strongly connected components of a graph.
#[derive(Default)]
pub(crate) struct Components {
    /// The component number of each node. Components are numbered in topological order, so an edge
    /// never leads to a lower number. Where the edges allow it, the numbering follows the order of
    /// the nodes. For example, if the nodes are in chronological order, the components are roughly
    /// in that order too.
    pub component_of: Vec<usize>,
    /// The nodes of each component, in ascending order.
    pub members: Vec<Vec<Node>>,
}

impl Components {
    /// Computes the components of the graph with the given edges.
    pub(crate) fn from_edges(
        node_count: usize,
        edges: impl Iterator<Item = (Node, Node)>,
    ) -> Components {
        let mut sources = vec![Vec::new(); node_count];
        for (source, target) in edges {
            sources[target].push(source);
        }
        let predecessor = |node: Node, edge_index: usize| sources[node].get(edge_index).copied();
        let mut component_of = vec![0; node_count];
        let mut members = Vec::new();
        for_each_component(node_count, predecessor, |component| {
            for &node in component {
                component_of[node] = members.len();
            }
            let mut component = component.to_vec();
            component.sort_unstable();
            members.push(component);
        });
        Components {
            component_of,
            members,
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use test_support::seeds::seeds;

    use super::*;
    use crate::check::txn::graph::Relation;

    #[test]
    fn long_cycle_does_not_overflow_the_stack() {
        let n = 100_000;
        let components = Components::from_edges(n, (0..n).map(|i| (i, (i + 1) % n)));
        assert_eq!(components.members, [Vec::from_iter(0..n)]);
    }

    #[test]
    fn components_match_mutual_reachability() {
        for seed in seeds(1_000) {
            let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(seed);
            let node_count = rng.random_range(1..9);
            let mut random_edge = || {
                (
                    rng.random_range(0..node_count),
                    rng.random_range(0..node_count),
                )
            };
            let edges: Vec<(Node, Node)> = (0..2 * node_count).map(|_| random_edge()).collect();
            let mut reaches = vec![vec![false; node_count]; node_count];
            for (node, reached) in reaches.iter_mut().enumerate() {
                reached[node] = true;
            }
            for _ in 0..node_count {
                for &(source, target) in &edges {
                    for reached in &mut reaches {
                        reached[target] |= reached[source];
                    }
                }
            }
            let components = Components::from_edges(node_count, edges.iter().copied());
            for (a, b) in (0..node_count).flat_map(|a| (0..node_count).map(move |b| (a, b))) {
                let same_component = components.component_of[a] == components.component_of[b];
                assert_eq!(same_component, reaches[a][b] && reaches[b][a]);
                assert!(!reaches[a][b] || components.component_of[a] <= components.component_of[b]);
            }
        }
    }

    #[test]
    fn implicit_real_time_edges_match_explicit_edges() {
        for seed in seeds(1_000) {
            let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(seed);
            let node_count = rng.random_range(1..9);
            let mut random_edge = || {
                (
                    rng.random_range(0..node_count),
                    rng.random_range(0..node_count),
                )
            };
            let edges: Vec<(Node, Node)> = (0..node_count).map(|_| random_edge()).collect();
            // The start time of each transaction, and its end time if it committed.
            let spans: Vec<(usize, Option<usize>)> = (0..node_count)
                .map(|node| {
                    (
                        rng.random_range(0..=node),
                        rng.random_bool(0.8).then_some(node),
                    )
                })
                .collect();
            let pairs = (0..node_count).flat_map(|a| (0..node_count).map(move |b| (a, b)));
            let real_time_edges =
                pairs.filter(|&(a, b)| spans[a].1.is_some_and(|end| end < spans[b].0));
            let mut expected =
                Components::from_edges(node_count, edges.iter().copied().chain(real_time_edges))
                    .members;
            expected.retain(|members| members.len() > 1);
            expected.sort_unstable();
            let graph = Graph::build(node_count, |node, add_edge| {
                let edges = edges.iter().filter(|edge| edge.1 == node);
                for edge in edges {
                    add_edge(edge.0, Relation::Wr);
                }
            });
            let real_time = RealTime::new(spans.iter().copied());
            assert_eq!(cyclic_components(&graph, &real_time), expected);
        }
    }
}
