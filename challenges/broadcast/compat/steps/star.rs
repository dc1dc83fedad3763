//! Kept only for backward compatibility. Read `src/programs/step4_star.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;
use crate::steps::retry::Retry;

/// Sends each value to this node's neighbors in the star, and retries until they acknowledge it.
pub struct Star;

impl Step for Star {
    fn neighbours(&self, _suggested_neighbors: &[NodeId], cx: &Context) -> Vec<NodeId> {
        star(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context) {
        Retry.pass_on(value, neighbor, cx);
    }
}

/// Returns this node's neighbors in a star whose hub is the first node.
pub(super) fn star(cx: &Context) -> Vec<NodeId> {
    if is_hub(cx.id(), cx) {
        cx.peers().to_vec()
    } else {
        vec![cx.nodes()[0].clone()]
    }
}

/// Returns whether a node is the hub.
pub(super) fn is_hub(node: &str, cx: &Context) -> bool {
    *cx.nodes()[0] == *node
}
