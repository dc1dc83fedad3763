//! The settings that determine where the online shop stores its data. These settings must not change when a node
//! restarts.

use std::collections::{BTreeMap, BTreeSet};

use glomers::NodeId;
use raft::Persistent;
use serde::{Deserialize, Serialize};

use crate::hardened::placement::Placement;
use crate::hardened::sharding::Sharding;
use crate::hardened::shop::{Command, Shard, ShardId};

/// The settings that assign keys to shards, and shards to nodes. Each shard is a Raft group. If these settings changed,
/// a node would look for a product in the wrong shard, or start an empty duplicate of an existing Raft group.
#[derive(Serialize, Deserialize)]
pub(super) struct Layout {
    /// The number of shards.
    shards: u32,
    /// The initial nodes, which hold the shards when the cluster is created. All other nodes are spares, which join the
    /// Raft groups later.
    first_nodes: BTreeSet<NodeId>,
}

impl Layout {
    pub(super) fn from_placement(placement: &Placement) -> Self {
        Self {
            shards: placement.shard_count(),
            first_nodes: placement.initial_nodes().iter().cloned().collect(),
        }
    }

    /// Compares this layout with `stored`, the layout found in a node's log. Returns a description of the difference,
    /// or `None` if the layouts match.
    pub(super) fn describe_mismatch(&self, stored: &Self) -> Option<String> {
        if stored.shards != self.shards {
            return Some(format!(
                "was written with --shards {}, not {}",
                stored.shards, self.shards
            ));
        }
        if stored.first_nodes != self.first_nodes {
            return Some(format!(
                "was written when the nodes other than --spares were {:?}, not {:?}",
                stored.first_nodes, self.first_nodes
            ));
        }
        None
    }

    /// Returns an error message if the stored data cannot have been written with this layout's shard count. `groups`
    /// holds the persistent Raft state of each shard.
    ///
    /// This check is needed for logs that were written by release 0.1.0, which did not store the layout.
    pub(super) fn find_shard_conflict(
        &self,
        groups: &BTreeMap<ShardId, Persistent<Command>>,
    ) -> Option<String> {
        let shards = self.shards;
        let sharding = Sharding::new(0..shards);
        let evidence = groups.iter().find_map(|(&shard, group)| {
            if shard >= shards {
                return Some(format!("it has shard {shard}"));
            }
            let misplaced_product = product_names(group)
                .into_iter()
                .find(|product| sharding.shard_of_product(product) != shard)?;
            Some(format!(
                "it has product {misplaced_product} in shard {shard}"
            ))
        })?;
        Some(format!(
            "was not written with --shards {shards} ({evidence})"
        ))
    }
}

/// Returns the product names that appear in a Raft group's snapshot or in the `Restock` commands of its log.
fn product_names(group: &Persistent<Command>) -> Vec<String> {
    // A snapshot that cannot be parsed is safe to ignore here. The node will stop later, when the Raft group tries to
    // apply that snapshot.
    let snapshot = group.snapshot.as_ref();
    let shard: Option<Shard> =
        snapshot.and_then(|snapshot| serde_json::from_str(&snapshot.data).ok());
    let snapshot_products = shard.iter().flat_map(Shard::products).map(|(name, _)| name);
    let restocked_products = group
        .log
        .entries()
        .iter()
        .filter_map(|entry| match &entry.command {
            Some(Command::Restock { product, .. }) => Some(product),
            _ => None,
        });
    snapshot_products
        .chain(restocked_products)
        .cloned()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layout(shards: u32, nodes: &[&str], spares: usize) -> Layout {
        let nodes: Vec<NodeId> = nodes.iter().map(|node| NodeId::from(*node)).collect();
        Layout::from_placement(&Placement::new(shards, &nodes, spares))
    }

    #[test]
    fn layout_allows_new_spares_but_not_new_initial_nodes() {
        let stored = layout(8, &["n0", "n1", "n2"], 1);
        let more_spares = layout(8, &["n0", "n1", "n2", "n3"], 2);
        assert_eq!(more_spares.describe_mismatch(&stored), None);
        let no_spares = layout(8, &["n0", "n1", "n2"], 0);
        let difference = no_spares
            .describe_mismatch(&stored)
            .expect("n2 was a spare");
        assert!(difference.contains("--spares"), "{difference}");
    }

    #[test]
    fn log_without_a_layout_is_rejected_if_the_shard_count_is_too_low() {
        let groups = BTreeMap::from([(3, Persistent::default())]);
        assert_eq!(layout(4, &["n0"], 0).find_shard_conflict(&groups), None);
        let conflict = layout(3, &["n0"], 0).find_shard_conflict(&groups);
        let expected = "was not written with --shards 3 (it has shard 3)";
        assert_eq!(conflict.as_deref(), Some(expected));
    }
}
