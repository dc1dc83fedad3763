//! Kept only for backward compatibility. Read `src/programs/variant_tree.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::retry::Retry;

/// The maximum number of children per node.
const BRANCHING_FACTOR: usize = 4;

/// Sends each value to this node's neighbors in the tree, and retries until they acknowledge it.
pub struct Tree;

impl Step for Tree {
    fn neighbours(&self, _suggested_neighbors: &[NodeId], cx: &Context) -> Vec<NodeId> {
        let nodes = cx.nodes();
        let own_index = nodes.iter().position(|node| **node == *cx.id());
        let own_index = own_index.expect("a node is in the list of nodes");
        let parent = own_index
            .checked_sub(1)
            .map(|index| index / BRANCHING_FACTOR);
        let children = own_index * BRANCHING_FACTOR + 1..=(own_index + 1) * BRANCHING_FACTOR;
        parent
            .into_iter()
            .chain(children)
            .filter_map(|index| nodes.get(index).cloned())
            .collect()
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context) {
        Retry.pass_on(value, neighbor, cx);
    }
}
