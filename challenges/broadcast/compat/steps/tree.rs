//! Kept only for backward compatibility. Read `src/programs/variant_tree.rs` instead.

use glomers::prelude::*;

use crate::programs::variant_tree;
use crate::steps::node::Step;
use crate::steps::retry::Retry;

/// Sends each value to this node's neighbors in the tree, and retries until they acknowledge it.
pub struct Tree;

impl Step for Tree {
    fn neighbours(&self, _suggested_neighbors: &[NodeId], cx: &Context) -> Vec<NodeId> {
        variant_tree::MyNode::new(cx).neighbors(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context) {
        Retry.pass_on(value, neighbor, cx);
    }
}
