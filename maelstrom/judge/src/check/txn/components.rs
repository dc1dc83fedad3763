//! Finds strongly connected components: the parts of a graph in which every node can reach every
//! other node. Every cycle lies within one component.
//!
//! [`cyclic_components`] handles the graph of a whole history, which may be large. [`Components`] handles any
//! small graph.

use super::graph::{Graph, Node};
use super::order::RealTime;

/// Returns the strongly connected components of the graph combined with the real-time order, if
/// they have more than one transaction. Each component is sorted, and the components are sorted by
/// their first transaction.
pub fn cyclic_components(graph: &Graph, time: &RealTime) -> Vec<Vec<Node>> {
    let nodes = graph.nodes();
    // The vertices are the transactions, followed by the moments of `time`.
    let predecessor = |vertex: usize, link: usize| match vertex.checked_sub(nodes) {
        Some(moment) => match link {
            0 => Some(time.ended_at(moment)),
            1 if moment > 0 => Some(vertex - 1),
            _ => None,
        },
        None => {
            let links = graph.links_to(vertex);
            let moment = || time.moment_before(vertex).filter(|_| link == links.len());
            let first = links.get(link).map(|edge| edge.first());
            first.or_else(|| Some(nodes + moment()?))
        }
    };
    let mut cyclic_components = Vec::new();
    each_component(nodes + time.moments(), predecessor, |component| {
        if component.len() > 1 {
            let transactions = component.iter().copied();
            let mut members: Vec<Node> = transactions.filter(|&vertex| vertex < nodes).collect();
            members.sort_unstable();
            cyclic_components.push(members);
        }
    });
    cyclic_components.sort_unstable();
    cyclic_components
}

/// Yields the strongly connected components of a graph in topological order. `before(node, i)`
/// returns the source of the node's `i`th incoming edge.
///
/// This is Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972) on the
/// reversed edges, with an explicit stack instead of recursion.
fn each_component(
    nodes: usize,
    predecessor: impl Fn(Node, usize) -> Option<Node>,
    mut yield_component: impl FnMut(&[Node]),
) {
    const UNSEEN: u32 = 0;
    const DONE: u32 = u32::MAX;
    // Tarjan's preorder number and lowlink of each node.
    let mut number = vec![UNSEEN; nodes];
    let mut lowlink = number.clone();
    let mut visited = UNSEEN;
    // `open` holds the nodes whose component is not complete. `path` holds the nodes on the path to
    // the current node, each with its next edge to follow.
    let mut open: Vec<Node> = Vec::new();
    let mut path: Vec<(Node, usize)> = Vec::new();
    for root in 0..nodes {
        let mut next_node = (number[root] == UNSEEN).then_some(root);
        loop {
            if let Some(node) = next_node.take() {
                visited += 1;
                (number[node], lowlink[node]) = (visited, visited);
                open.push(node);
                path.push((node, 0));
            }
            let Some((node, link)) = path.last_mut() else {
                break;
            };
            let node = *node;
            if let Some(first) = predecessor(node, *link) {
                *link += 1;
                match number[first] {
                    UNSEEN => next_node = Some(first),
                    DONE => {}
                    number => lowlink[node] = lowlink[node].min(number),
                }
                continue;
            }
            path.pop();
            if let Some(&(parent, _)) = path.last() {
                lowlink[parent] = lowlink[parent].min(lowlink[node]);
            }
            if lowlink[node] == number[node] {
                let start = open.iter().rposition(|&other| other == node);
                let start = start.expect("the node is open");
                open[start..].iter().for_each(|&node| number[node] = DONE);
                yield_component(&open[start..]);
                open.truncate(start);
            }
        }
    }
}

/// Strongly connected components.
#[derive(Default)]
pub struct Components {
    /// The component number of each node. Edges never lead to a component with a lower number. If
    /// the nodes are numbered chronologically, so are the components, as far as the edges allow.
    pub of: Vec<usize>,
    /// The nodes of each component, ascending.
    pub members: Vec<Vec<Node>>,
}

impl Components {
    /// Computes the components of the graph with the given edges.
    pub fn of(nodes: usize, links: impl Iterator<Item = (Node, Node)>) -> Components {
        let mut links_to = vec![Vec::new(); nodes];
        links.for_each(|(first, second)| links_to[second].push(first));
        let predecessor = |node: Node, link: usize| links_to[node].get(link).copied();
        let (mut of, mut members) = (vec![0; nodes], Vec::new());
        each_component(nodes, predecessor, |component| {
            component.iter().for_each(|&node| of[node] = members.len());
            let mut component = component.to_vec();
            component.sort_unstable();
            members.push(component);
        });
        Components { of, members }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};

    use super::*;
    use crate::check::txn::graph::Relation;

    #[test]
    fn cycle_of_a_hundred_thousand_does_not_overflow_the_stack() {
        let n = 100_000;
        let components = Components::of(n, (0..n).map(|i| (i, (i + 1) % n)));
        assert_eq!(components.members, [Vec::from_iter(0..n)]);
    }

    #[test]
    fn nodes_are_in_one_component_if_each_reaches_the_other() {
        let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(1);
        for _ in 0..1_000 {
            let nodes = rng.random_range(1..9);
            let mut link = || (rng.random_range(0..nodes), rng.random_range(0..nodes));
            let links: Vec<(Node, Node)> = (0..2 * nodes).map(|_| link()).collect();
            let mut reaches = vec![vec![false; nodes]; nodes];
            (0..nodes).for_each(|node| reaches[node][node] = true);
            for _ in 0..nodes {
                for &(first, second) in &links {
                    (0..nodes).for_each(|node| reaches[node][second] |= reaches[node][first]);
                }
            }
            let components = Components::of(nodes, links.iter().copied());
            for (a, b) in (0..nodes).flat_map(|a| (0..nodes).map(move |b| (a, b))) {
                let together = components.of[a] == components.of[b];
                assert_eq!(together, reaches[a][b] && reaches[b][a]);
                assert!(!reaches[a][b] || components.of[a] <= components.of[b]);
            }
        }
    }

    #[test]
    fn components_with_real_time_match_explicit_real_time_links() {
        let mut rng = rand_chacha::ChaCha8Rng::seed_from_u64(2);
        for _ in 0..1_000 {
            let nodes = rng.random_range(1..9);
            let mut link = || (rng.random_range(0..nodes), rng.random_range(0..nodes));
            let links: Vec<(Node, Node)> = (0..nodes).map(|_| link()).collect();
            let spans: Vec<(usize, Option<usize>)> = (0..nodes)
                .map(|node| {
                    (
                        rng.random_range(0..=node),
                        rng.random_bool(0.8).then_some(node),
                    )
                })
                .collect();
            let pairs = (0..nodes).flat_map(|a| (0..nodes).map(move |b| (a, b)));
            let in_time = pairs.filter(|&(a, b)| spans[a].1.is_some_and(|end| end < spans[b].0));
            let mut expected = Components::of(nodes, links.iter().copied().chain(in_time)).members;
            expected.retain(|members| members.len() > 1);
            expected.sort_unstable();
            let graph = Graph::of(nodes, |node, add| {
                let links = links.iter().filter(|link| link.1 == node);
                links.for_each(|link| add(link.0, Relation::Wr));
            });
            let time = RealTime::new(spans.iter().copied());
            assert_eq!(cyclic_components(&graph, &time), expected);
        }
    }
}
