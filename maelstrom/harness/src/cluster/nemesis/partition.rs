//! Network partitions, which cut the links between groups of nodes.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};

use super::{Fault, FaultContext, FaultRecord};
use crate::cluster::net::{EndpointId, FaultId};
use crate::edn::Value;
use crate::tools::seed::ChaCha8Rng;

/// The links that a partition cuts. Maps each node to the senders that it cannot hear. Nodes are identified by their
/// indices.
pub(crate) type Blocked = BTreeMap<usize, BTreeSet<usize>>;

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PartitionKind {
    /// Isolates one node from the rest.
    One,
    /// Isolates just under a third of the nodes. In a cluster of three or fewer nodes, no node is isolated.
    MinorityThird,
    /// Splits the cluster into halves. If the number of nodes is odd, one side is a majority.
    Majority,
    /// Each node receives messages from a majority of the nodes, but this majority differs from node to node.
    MajoritiesRing,
    /// Cuts the link between two nodes in one direction only.
    OneWay,
}

impl PartitionKind {
    /// The four kinds that Maelstrom supports. ("Upstream" means Maelstrom, on which this crate is modeled.)
    const UPSTREAM: [PartitionKind; 4] = [
        PartitionKind::One,
        PartitionKind::MinorityThird,
        PartitionKind::Majority,
        PartitionKind::MajoritiesRing,
    ];

    fn name(self) -> &'static str {
        match self {
            PartitionKind::One => "one",
            PartitionKind::MinorityThird => "minority-third",
            PartitionKind::Majority => "majority",
            PartitionKind::MajoritiesRing => "majorities-ring",
            PartitionKind::OneWay => "one-way",
        }
    }

    fn sample(self, node_count: usize, rng: &mut ChaCha8Rng) -> Blocked {
        let mut nodes: Vec<usize> = (0..node_count).collect();
        nodes.shuffle(rng);
        match self {
            PartitionKind::One => split_nodes(&nodes, 1),
            PartitionKind::MinorityThird => split_nodes(&nodes, node_count.saturating_sub(1) / 3),
            PartitionKind::Majority => split_nodes(&nodes, node_count / 2),
            PartitionKind::MajoritiesRing if node_count <= 5 => small_ring(&nodes),
            PartitionKind::MajoritiesRing => large_ring(node_count, rng),
            PartitionKind::OneWay => match nodes[..] {
                [receiver, sender, ..] => BTreeMap::from([(receiver, BTreeSet::from([sender]))]),
                _ => BTreeMap::new(),
            },
        }
    }
}

/// Cuts off the first `size` nodes from the others.
pub(super) fn split_nodes(nodes: &[usize], size: usize) -> Blocked {
    let (left, right) = nodes.split_at(size.min(nodes.len()));
    let mut blocked: Blocked = nodes.iter().map(|&node| (node, BTreeSet::new())).collect();
    for &a in left {
        for &b in right {
            blocked.entry(a).or_default().insert(b);
            blocked.entry(b).or_default().insert(a);
        }
    }
    blocked
}

/// Builds a `MajoritiesRing` partition for a small cluster. The nodes form a ring, and each node receives messages only
/// from a window of adjacent nodes. The window is centered on the node, and is just large enough to be a majority.
fn small_ring(ring: &[usize]) -> Blocked {
    let node_count = ring.len();
    let majority = node_count / 2 + 1;
    let window = |start: usize| (0..majority).map(move |k| ring[(start + k) % node_count]);
    let mut blocked = Blocked::new();
    for start in 0..node_count {
        let reachable: BTreeSet<usize> = window(start).collect();
        let middle_node = ring[(start + majority / 2) % node_count];
        let unreachable = ring
            .iter()
            .copied()
            .filter(|node| !reachable.contains(node));
        blocked.insert(middle_node, unreachable.collect());
    }
    blocked
}

/// Builds a `MajoritiesRing` partition for a large cluster. Initially, each node is linked only to itself. The function
/// then repeatedly links two nodes of the lowest degree (number of links), until every node is linked to a majority.
fn large_ring(node_count: usize, rng: &mut ChaCha8Rng) -> Blocked {
    let majority = node_count / 2 + 1;
    let mut links = LinkGraph::new(node_count);
    for degree in 1..majority {
        while let Some(node) = links.sample(degree, None, rng) {
            // The node is not linked to a majority yet, so there are peers that it has no link to. Among these peers,
            // choose one with the lowest degree.
            let peer = (degree..node_count)
                .find_map(|peer_degree| links.sample(peer_degree, Some(node), rng));
            links.add(node, peer.expect("the node is not linked to all others"));
        }
    }
    let blocked_senders = |node: usize| {
        let peers = 0..node_count;
        peers.filter(|&peer| !links.is_linked(node, peer)).collect()
    };
    (0..node_count)
        .map(|node| (node, blocked_senders(node)))
        .collect()
}

/// A graph of the links between nodes. It can sample a node of a given degree in expected constant time. Sampling must
/// be fast, because a cluster of a thousand nodes needs a quarter of a million links.
struct LinkGraph {
    node_count: usize,
    adjacency_matrix: Vec<bool>,
    /// The nodes, grouped by degree.
    nodes_by_degree: Vec<Vec<usize>>,
    degree: Vec<usize>,
    /// For each node, its position in `nodes_by_degree[degree[node]]`.
    position: Vec<usize>,
}

/// The maximum number of random picks in `LinkGraph::sample`. If no pick is eligible, the method scans the whole list.
const MAX_SAMPLE_ATTEMPTS: usize = 16;

impl LinkGraph {
    /// Creates a graph in which each node is linked only to itself.
    fn new(node_count: usize) -> LinkGraph {
        let mut nodes_by_degree = vec![Vec::new(); node_count + 1];
        nodes_by_degree[1] = (0..node_count).collect();
        let adjacency_matrix =
            (0..node_count * node_count).map(|cell| cell / node_count == cell % node_count);
        LinkGraph {
            node_count,
            adjacency_matrix: adjacency_matrix.collect(),
            nodes_by_degree,
            degree: vec![1; node_count],
            position: (0..node_count).collect(),
        }
    }

    fn is_linked(&self, a: usize, b: usize) -> bool {
        self.adjacency_matrix[a * self.node_count + b]
    }

    /// Samples a node of the given degree. If `unlinked_to` is given, a node is eligible only if it has no link to
    /// `unlinked_to`. Returns `None` if no node is eligible.
    fn sample(
        &self,
        degree: usize,
        unlinked_to: Option<usize>,
        rng: &mut ChaCha8Rng,
    ) -> Option<usize> {
        let nodes = &self.nodes_by_degree[degree];
        let is_eligible =
            |node: usize| unlinked_to.is_none_or(|other| !self.is_linked(node, other));
        for _ in 0..MAX_SAMPLE_ATTEMPTS {
            let node = *nodes.choose(rng)?;
            if is_eligible(node) {
                return Some(node);
            }
        }
        nodes
            .iter()
            .filter(|node| is_eligible(**node))
            .choose(rng)
            .copied()
    }

    fn add(&mut self, a: usize, b: usize) {
        for (node, other) in [(a, b), (b, a)] {
            self.adjacency_matrix[node * self.node_count + other] = true;
            let nodes = &mut self.nodes_by_degree[self.degree[node]];
            nodes.swap_remove(self.position[node]);
            if let Some(&moved_node) = nodes.get(self.position[node]) {
                self.position[moved_node] = self.position[node];
            }
            self.degree[node] += 1;
            let nodes = &mut self.nodes_by_degree[self.degree[node]];
            self.position[node] = nodes.len();
            nodes.push(node);
        }
    }
}

/// A fault that cuts links between nodes. A [`PartitionKind`] determines which links are cut.
pub struct Partition {
    kinds: Vec<PartitionKind>,
    /// The links to cut, if they are not chosen at random.
    links: Option<Blocked>,
    /// The ID of the network fault that cuts the links, or `None` while the partition is not active.
    fault_id: Option<FaultId>,
}

impl Partition {
    /// Creates a partition fault. Each time the fault starts, it chooses one of `kinds` at random.
    pub fn of(kinds: impl Into<Vec<PartitionKind>>) -> Partition {
        Partition {
            kinds: kinds.into(),
            links: None,
            fault_id: None,
        }
    }

    /// Creates a partition that cuts exactly these links.
    pub(crate) fn of_links(links: Blocked) -> Partition {
        Partition {
            links: Some(links),
            ..Partition::halves()
        }
    }

    /// Creates a partition fault that chooses among Maelstrom's four kinds.
    pub fn any() -> Partition {
        Partition::of(PartitionKind::UPSTREAM)
    }

    /// Creates a partition that splits the cluster into halves.
    pub fn halves() -> Partition {
        Partition::of([PartitionKind::Majority])
    }

    /// Creates a partition that isolates one node.
    pub fn one() -> Partition {
        Partition::of([PartitionKind::One])
    }

    /// Creates a partition that cuts one link in one direction only.
    pub fn one_way() -> Partition {
        Partition::of([PartitionKind::OneWay])
    }
}

impl Fault for Partition {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let kind = *self
            .kinds
            .choose(cx.rng)
            .expect("a partition has at least one kind");
        if cx.nodes.len() < 2 {
            let text = "a partition of a single node cuts nothing".to_owned();
            cx.warnings.push(text);
        }
        let links = self.links.clone();
        let blocked = links.unwrap_or_else(|| kind.sample(cx.nodes.len(), cx.rng));
        let (fault_id, result) = cut_links(&blocked, cx);
        if let Some(previous_id) = self.fault_id.replace(fault_id) {
            cx.faults.borrow_mut().remove(previous_id);
        }
        FaultRecord {
            f: "start-partition",
            request: Value::keyword(kind.name()),
            result,
        }
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        if let Some(fault_id) = self.fault_id.take() {
            cx.faults.borrow_mut().remove(fault_id);
        }
        partition_end_record(cx)
    }

    fn name(&self) -> String {
        match &self.kinds[..] {
            [kind] => format!("partition {}", kind.name()),
            kinds if *kinds == PartitionKind::UPSTREAM => "partition".to_owned(),
            kinds => {
                let names: Vec<_> = kinds.iter().map(|kind| kind.name()).collect();
                format!("partition {}", names.join("|"))
            }
        }
    }
}

/// Cuts the links in `blocked`. Returns the ID of the new network fault, and the value to record in the history.
pub(super) fn cut_links(blocked: &Blocked, cx: &FaultContext<'_>) -> (FaultId, Value) {
    let endpoint = |node: &usize| EndpointId::of_node(*node);
    let blocked_endpoints = blocked.iter().map(|(node, blocked_senders)| {
        (
            endpoint(node),
            blocked_senders.iter().map(endpoint).collect(),
        )
    });
    let fault_id = cx.faults.borrow_mut().cut(blocked_endpoints.collect());
    (fault_id, links_to_edn(blocked, cx))
}

/// Returns a value such as `[:isolated {"n1" #{"n2"}}]`.
fn links_to_edn(blocked: &Blocked, cx: &FaultContext<'_>) -> Value {
    let name = |node: &usize| Value::from(cx.nodes[*node].as_str());
    let entries = blocked
        .iter()
        .map(|(node, blocked_senders)| (name(node), Value::set(blocked_senders.iter().map(name))));
    Value::Vector([Value::keyword("isolated"), Value::Map(entries.collect())].into())
}

/// Ends a partition, and returns the history record for that.
pub(crate) fn end_partition(id: FaultId, cx: &FaultContext<'_>) -> FaultRecord {
    cx.faults.borrow_mut().remove(id);
    partition_end_record(cx)
}

/// Returns the history record for a partition that has just ended. If others are still active, the result lists the links
/// that remain cut, because nothing else says which partition ended.
fn partition_end_record(cx: &FaultContext<'_>) -> FaultRecord {
    let faults = cx.faults.borrow();
    let result = if faults.partitions().next().is_none() {
        Value::keyword("network-healed")
    } else {
        let node =
            |endpoint: &EndpointId| Some(endpoint.index()).filter(|&node| node < cx.nodes.len());
        let mut remaining = Blocked::new();
        for (receiver, senders) in faults.partitions().flatten() {
            if let Some(receiver) = node(receiver) {
                let blocked_senders = remaining.entry(receiver).or_default();
                blocked_senders.extend(senders.iter().filter_map(node));
            }
        }
        links_to_edn(&remaining, cx)
    };
    FaultRecord {
        f: "stop-partition",
        request: Value::Nil,
        result,
    }
}

/// Returns the indices of a random subset of the nodes. The subset's size is a random number from 1 to `max_size`.
pub(super) fn random_subset(
    node_count: usize,
    max_size: usize,
    rng: &mut ChaCha8Rng,
) -> Vec<usize> {
    let size = rng.random_range(1..=max_size.max(1)).min(node_count);
    let mut nodes: Vec<usize> = (0..node_count).sample(rng, size);
    nodes.sort();
    nodes
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn samples(kind: PartitionKind, node_count: usize) -> impl Iterator<Item = Blocked> {
        (0..50).map(move |seed| kind.sample(node_count, &mut ChaCha8Rng::seed_from_u64(seed)))
    }

    fn blocked_counts(blocked: &Blocked) -> Vec<usize> {
        let mut blocked_counts: Vec<usize> = blocked.values().map(BTreeSet::len).collect();
        blocked_counts.sort_unstable();
        blocked_counts
    }

    #[test]
    fn single_node_is_isolated_in_both_directions() {
        for blocked in samples(PartitionKind::One, 5) {
            assert_eq!(blocked_counts(&blocked), [1, 1, 1, 1, 4]);
        }
    }

    #[test]
    fn minority_third_isolates_less_than_a_third() {
        for blocked in samples(PartitionKind::MinorityThird, 3) {
            assert_eq!(blocked_counts(&blocked), [0, 0, 0]);
        }
        for blocked in samples(PartitionKind::MinorityThird, 7) {
            assert_eq!(blocked_counts(&blocked), [2, 2, 2, 2, 2, 5, 5]);
        }
    }

    #[test]
    fn every_node_in_a_ring_hears_a_majority() {
        for node_count in [3, 5, 6, 7, 25] {
            for blocked in samples(PartitionKind::MajoritiesRing, node_count) {
                for blocked_senders in blocked.values() {
                    assert!(
                        node_count - blocked_senders.len() > node_count / 2,
                        "{blocked:?}"
                    );
                }
                // In a small ring, each node must hear a different majority.
                if node_count <= 5 {
                    let views: BTreeSet<_> = blocked.values().collect();
                    assert_eq!(views.len(), node_count, "{blocked:?}");
                }
            }
        }
    }

    #[test]
    fn large_ring_degrees_stay_close_to_a_majority() {
        let node_count = 300;
        for blocked in samples(PartitionKind::MajoritiesRing, node_count).take(2) {
            for blocked_senders in blocked.values() {
                let reachable = node_count - blocked_senders.len();
                // A majority of 300 nodes is 151. Allow up to three extra links.
                assert!((151..=154).contains(&reachable), "{reachable}");
            }
        }
    }

    #[test]
    fn ring_of_two_nodes_cuts_nothing() {
        for blocked in samples(PartitionKind::MajoritiesRing, 2) {
            assert_eq!(blocked_counts(&blocked), [0, 0]);
        }
    }
}
