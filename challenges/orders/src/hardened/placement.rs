//! Assigns shards to nodes, both initially and after more nodes have joined.

use std::collections::BTreeMap;

use glomers::NodeId;

use crate::hardened::ring::Ring;
use crate::hardened::shop::ShardId;

/// Number of replicas of a shard.
pub(crate) const REPLICAS: usize = 3;

/// The shard that records which nodes have joined the cluster.
pub(crate) const CONFIGURATION_SHARD: ShardId = 0;

/// The nodes that could hold a shard, with the most preferred node first.
pub(crate) type Ranking = Vec<NodeId>;

/// Places shards on nodes with a consistent-hash ring.
#[derive(Clone, Debug)]
pub(crate) struct Placement {
    shard_count: u32,
    nodes: Vec<NodeId>,
    /// The first `initial_node_count` entries of `nodes` hold shards from the start. The remaining nodes are *spares*,
    /// which join the cluster later.
    initial_node_count: usize,
}

impl Placement {
    /// Creates a placement. The last `spare_count` entries of `nodes` are spares. The count is capped, so that at least
    /// one node holds shards from the start.
    pub(crate) fn new(shard_count: u32, nodes: &[NodeId], spare_count: usize) -> Self {
        Self {
            shard_count,
            nodes: nodes.to_vec(),
            initial_node_count: nodes.len().saturating_sub(spare_count).max(1),
        }
    }

    /// Returns the number of shards.
    pub(crate) fn shard_count(&self) -> u32 {
        self.shard_count
    }

    /// Returns the nodes that are not spares.
    pub(crate) fn initial_nodes(&self) -> &[NodeId] {
        &self.nodes[..self.initial_node_count.min(self.nodes.len())]
    }

    /// Returns whether any node is a spare.
    pub(crate) fn has_spares(&self) -> bool {
        self.initial_node_count < self.nodes.len()
    }

    /// Returns the index of a node among the spares, or `None` if it is not a spare.
    pub(crate) fn spare_index(&self, node: &str) -> Option<usize> {
        let spares = &self.nodes[self.initial_nodes().len()..];
        spares.iter().position(|spare| **spare == *node)
    }

    /// Returns the initial replicas of each shard.
    pub(crate) fn initial_replicas(&self) -> BTreeMap<ShardId, Ranking> {
        let mut rankings = self.rankings(&[]);
        for ranking in rankings.values_mut() {
            ranking.truncate(REPLICAS);
        }
        rankings
    }

    /// Returns a list of nodes to contact for each shard. A shard may have moved to any node, so each list contains all
    /// nodes, starting with the shard's initial replicas.
    pub(crate) fn contacts(&self) -> BTreeMap<ShardId, Ranking> {
        let mut rankings = self.initial_replicas();
        for ranking in rankings.values_mut() {
            let others: Vec<NodeId> = self
                .nodes
                .iter()
                .filter(|node| !ranking.contains(node))
                .cloned()
                .collect();
            ranking.extend(others);
        }
        rankings
    }

    /// Ranks the nodes for each shard. The first `REPLICAS` live nodes in a ranking should hold the shard. `joined`
    /// lists the spares that have joined the cluster.
    ///
    /// When a node joins, the existing nodes keep their relative order in every ranking. A replica therefore moves only
    /// if the new node displaces it.
    pub(crate) fn rankings(&self, joined: &[NodeId]) -> BTreeMap<ShardId, Ranking> {
        let joined = joined
            .iter()
            .filter(|node| !self.initial_nodes().contains(node));
        let members: Vec<NodeId> = self.initial_nodes().iter().chain(joined).cloned().collect();
        let ring = Ring::new(&members);
        let ranking = |shard| {
            let owners = ring.owners(&format!("shard{shard}"), members.len());
            let owners = owners.iter().map(|owner| members[*owner as usize].clone());
            (shard, owners.collect())
        };
        (0..self.shard_count).map(ranking).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARDS: u32 = 32;

    fn nodes(count: usize) -> Vec<NodeId> {
        (0..count).map(|node| format!("n{node}").into()).collect()
    }

    fn replica_sets(placement: &Placement, joined: &[NodeId]) -> BTreeMap<ShardId, Ranking> {
        let mut rankings = placement.rankings(joined);
        for ranking in rankings.values_mut() {
            ranking.truncate(REPLICAS);
        }
        rankings
    }

    #[test]
    fn spares_have_no_replicas_before_joining() {
        let nodes = nodes(7);
        let placement = Placement::new(SHARDS, &nodes, 2);
        for (shard, replicas) in placement.initial_replicas() {
            assert_eq!(replicas.len(), REPLICAS);
            assert!(replicas.iter().all(|node| nodes[..5].contains(node)));
            let contacts = &placement.contacts()[&shard];
            assert_eq!((&contacts[..REPLICAS], contacts.len()), (&replicas[..], 7));
        }
        assert_eq!(replica_sets(&placement, &[]), placement.initial_replicas());
        assert_eq!(
            [0, 5, 6].map(|index| placement.spare_index(&nodes[index])),
            [None, Some(0), Some(1)]
        );
    }

    #[test]
    fn replicas_move_only_to_the_joining_node() {
        let nodes = nodes(8);
        let placement = Placement::new(SHARDS, &nodes, 3);
        for joined_count in 1..=3 {
            let joined = &nodes[5..5 + joined_count];
            let (new_node, previously_joined) = joined.split_last().expect("a node joins");
            let before = replica_sets(&placement, previously_joined);
            let after = replica_sets(&placement, joined);
            let mut moved_count = 0;
            for (shard, replicas) in &after {
                let newcomers = replicas.iter().filter(|node| !before[shard].contains(node));
                for newcomer in newcomers {
                    assert_eq!(newcomer, new_node, "a replica moved between old nodes");
                    moved_count += 1;
                }
            }
            assert!(moved_count > 0, "{new_node} received no replica");
        }
    }

    #[test]
    fn first_node_is_never_a_spare() {
        let placement = Placement::new(4, &["n0".into()], 1);
        assert!(
            placement
                .initial_replicas()
                .values()
                .all(|replicas| *replicas == ["n0".into()])
        );
    }
}
