//! Network partitions, which cut the links between groups of nodes.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};

use super::{Fault, FaultContext, FaultRecord};
use crate::edn::Value;
use crate::net::{EndpointId, FaultId};
use crate::seed::ChaCha8Rng;

/// For each node, the nodes from which it receives nothing.
pub(super) type Blocked = BTreeMap<usize, BTreeSet<usize>>;

/// The shape of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PartitionKind {
    /// One node against the rest.
    One,
    /// A third of the nodes, rounded down, against the rest. With three or fewer nodes, no node is cut off.
    MinorityThird,
    /// One half, rounded down, against the other.
    Majority,
    /// Every node receives messages from a majority, a different one for each node.
    MajoritiesRing,
    /// One node receives nothing from another, but can send to it.
    OneWay,
}

impl PartitionKind {
    /// The four kinds that Maelstrom chooses from.
    pub const UPSTREAM: [PartitionKind; 4] = [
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

    fn sample(self, count: usize, rng: &mut ChaCha8Rng) -> Blocked {
        let mut nodes: Vec<usize> = (0..count).collect();
        nodes.shuffle(rng);
        match self {
            PartitionKind::One => split(&nodes, 1),
            PartitionKind::MinorityThird => split(&nodes, count.saturating_sub(1) / 3),
            PartitionKind::Majority => split(&nodes, count / 2),
            PartitionKind::MajoritiesRing if count <= 5 => small_ring(&nodes),
            PartitionKind::MajoritiesRing => large_ring(count, rng),
            PartitionKind::OneWay => match nodes[..] {
                [receiver, sender, ..] => BTreeMap::from([(receiver, BTreeSet::from([sender]))]),
                _ => BTreeMap::new(),
            },
        }
    }
}

/// Cuts off the first `size` nodes from the others.
pub(super) fn split(nodes: &[usize], size: usize) -> Blocked {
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

/// Slides a majority-sized window around the ring. The node in the middle of each window receives messages only from
/// that window.
fn small_ring(ring: &[usize]) -> Blocked {
    let count = ring.len();
    let majority = count / 2 + 1;
    let window = |start: usize| (0..majority).map(move |k| ring[(start + k) % count]);
    (0..count)
        .map(|start| {
            let reachable: BTreeSet<usize> = window(start).collect();
            let middle_node = ring[(start + majority / 2) % count];
            (
                middle_node,
                ring.iter()
                    .copied()
                    .filter(|node| !reachable.contains(node))
                    .collect(),
            )
        })
        .collect()
}

/// Links the nodes with the lowest degree until every node is linked to a majority, including itself.
fn large_ring(count: usize, rng: &mut ChaCha8Rng) -> Blocked {
    let majority = count / 2 + 1;
    let mut links = Links::new(count);
    for degree in 1..majority {
        while let Some(node) = links.sample(degree, None, rng) {
            // A node that lacks a majority has unlinked peers. Link it to a peer with the lowest degree.
            let other = (degree..count).find_map(|other| links.sample(other, Some(node), rng));
            links.add(node, other.expect("the node is not linked to all others"));
        }
    }
    let blocked_senders = |node: usize| {
        let others = 0..count;
        others.filter(|&other| !links.has(node, other)).collect()
    };
    (0..count)
        .map(|node| (node, blocked_senders(node)))
        .collect()
}

/// A graph of links that can sample a node of a given degree in expected constant time. This matters because a thousand
/// nodes need a quarter of a million links.
struct Links {
    count: usize,
    linked: Vec<bool>,
    /// The nodes, grouped by degree.
    by_degree: Vec<Vec<usize>>,
    degree: Vec<usize>,
    /// The position of each node in its `by_degree` list.
    position: Vec<usize>,
}

/// The number of failed attempts after which rejection sampling gives up and scans the list of nodes.
const MAX_SAMPLES: usize = 16;

impl Links {
    /// Creates a graph in which each node is linked only to itself.
    fn new(count: usize) -> Links {
        let mut by_degree = vec![Vec::new(); count + 1];
        by_degree[1] = (0..count).collect();
        let linked = (0..count * count).map(|at| at / count == at % count);
        Links {
            count,
            linked: linked.collect(),
            by_degree,
            degree: vec![1; count],
            position: (0..count).collect(),
        }
    }

    fn has(&self, a: usize, b: usize) -> bool {
        self.linked[a * self.count + b]
    }

    /// Samples a node of this degree that is not linked to `unlinked_to`.
    fn sample(
        &self,
        degree: usize,
        unlinked_to: Option<usize>,
        rng: &mut ChaCha8Rng,
    ) -> Option<usize> {
        let nodes = &self.by_degree[degree];
        let is_eligible =
            |node: &&usize| unlinked_to.is_none_or(|unlinked_to| !self.has(**node, unlinked_to));
        for _ in 0..MAX_SAMPLES {
            if let Some(node) = Some(nodes.choose(rng)?).filter(is_eligible) {
                return Some(*node);
            }
        }
        nodes.iter().filter(is_eligible).choose(rng).copied()
    }

    fn add(&mut self, a: usize, b: usize) {
        for (node, other) in [(a, b), (b, a)] {
            self.linked[node * self.count + other] = true;
            let nodes = &mut self.by_degree[self.degree[node]];
            nodes.swap_remove(self.position[node]);
            if let Some(&moved) = nodes.get(self.position[node]) {
                self.position[moved] = self.position[node];
            }
            self.degree[node] += 1;
            let nodes = &mut self.by_degree[self.degree[node]];
            self.position[node] = nodes.len();
            nodes.push(node);
        }
    }
}

/// Cuts links between nodes in the shape of a [`PartitionKind`].
pub struct Partition {
    kinds: Vec<PartitionKind>,
    cut: Option<FaultId>,
}

impl Partition {
    /// Creates a partition whose kind is sampled from `kinds` at each start.
    pub fn of(kinds: impl Into<Vec<PartitionKind>>) -> Partition {
        Partition {
            kinds: kinds.into(),
            cut: None,
        }
    }

    /// Creates a partition of any of Maelstrom's four kinds.
    pub fn any() -> Partition {
        Partition::of(PartitionKind::UPSTREAM)
    }

    /// Creates a partition of one half against the other.
    pub fn halves() -> Partition {
        Partition::of([PartitionKind::Majority])
    }

    /// Creates a partition of one node against the rest.
    pub fn one() -> Partition {
        Partition::of([PartitionKind::One])
    }

    /// Creates a partition in which one node receives nothing from another.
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
        let blocked = kind.sample(cx.nodes.len(), cx.rng);
        let (cut, result) = isolate(&blocked, cx);
        if let Some(old) = self.cut.replace(cut) {
            cx.faults.borrow_mut().remove(old);
        }
        FaultRecord {
            f: "start-partition",
            request: Value::keyword(kind.name()),
            result,
        }
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        if let Some(cut) = self.cut.take() {
            cx.faults.borrow_mut().remove(cut);
        }
        healed()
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

/// Cuts links. Returns the fault's ID and the value to record in the history.
pub(super) fn isolate(blocked: &Blocked, cx: &FaultContext<'_>) -> (FaultId, Value) {
    let name = |node: &usize| Value::from(cx.nodes[*node].as_str());
    let blocked_edn = blocked
        .iter()
        .map(|(node, blocked_senders)| (name(node), Value::set(blocked_senders.iter().map(name))));
    let blocked_edn = Value::Map(blocked_edn.collect());
    let endpoint = |node: &usize| EndpointId::of_node(*node);
    let cut = blocked.iter().map(|(node, blocked_senders)| {
        (
            endpoint(node),
            blocked_senders.iter().map(endpoint).collect(),
        )
    });
    let cut = cx.faults.borrow_mut().cut(cut.collect());
    (
        cut,
        Value::Vector([Value::keyword("isolated"), blocked_edn].into()),
    )
}

/// Returns the record of a partition that has ended.
pub(super) fn healed() -> FaultRecord {
    FaultRecord {
        f: "stop-partition",
        request: Value::Nil,
        result: Value::keyword("network-healed"),
    }
}

/// Returns a random subset of the nodes, of a random size from 1 to `size_max`.
pub(super) fn random_subset(count: usize, size_max: usize, rng: &mut ChaCha8Rng) -> Vec<usize> {
    let size = rng.random_range(1..=size_max.max(1)).min(count);
    let mut nodes: Vec<usize> = (0..count).sample(rng, size);
    nodes.sort();
    nodes
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    fn samples(kind: PartitionKind, count: usize) -> impl Iterator<Item = Blocked> {
        (0..50).map(move |seed| kind.sample(count, &mut ChaCha8Rng::seed_from_u64(seed)))
    }

    fn sizes(blocked: &Blocked) -> Vec<usize> {
        let mut sizes: Vec<usize> = blocked.values().map(BTreeSet::len).collect();
        sizes.sort_unstable();
        sizes
    }

    #[test]
    fn partition_of_one_cuts_it_off_in_both_directions() {
        for blocked in samples(PartitionKind::One, 5) {
            assert_eq!(sizes(&blocked), [1, 1, 1, 1, 4]);
        }
    }

    #[test]
    fn third_of_three_nodes_is_not_cut_off() {
        for blocked in samples(PartitionKind::MinorityThird, 3) {
            assert_eq!(sizes(&blocked), [0, 0, 0]);
        }
        for blocked in samples(PartitionKind::MinorityThird, 7) {
            assert_eq!(sizes(&blocked), [2, 2, 2, 2, 2, 5, 5]);
        }
    }

    #[test]
    fn every_node_in_a_ring_hears_a_different_majority() {
        for count in [3, 5, 6, 7, 25] {
            for blocked in samples(PartitionKind::MajoritiesRing, count) {
                for blocked_senders in blocked.values() {
                    assert!(count - blocked_senders.len() > count / 2, "{blocked:?}");
                }
                if count <= 5 {
                    let views: BTreeSet<_> = blocked.values().collect();
                    assert_eq!(views.len(), count, "{blocked:?}");
                }
            }
        }
    }

    #[test]
    fn large_ring_links_no_node_to_many_more_than_a_majority() {
        let count = 300;
        for blocked in samples(PartitionKind::MajoritiesRing, count).take(2) {
            for blocked_senders in blocked.values() {
                let reachable = count - blocked_senders.len();
                assert!((151..=154).contains(&reachable), "{reachable}");
            }
        }
    }

    #[test]
    fn ring_of_two_nodes_cuts_nothing() {
        for blocked in samples(PartitionKind::MajoritiesRing, 2) {
            assert_eq!(sizes(&blocked), [0, 0]);
        }
    }
}
