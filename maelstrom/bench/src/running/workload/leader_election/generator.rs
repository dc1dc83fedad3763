//! Chooses which node to query next.

use super::leader_query;
use crate::generator::{Generator, Next, Turn};

/// Queries the nodes in round-robin order. Skips a node whose client threads are all busy, so that an unresponsive node
/// does not reduce the query rate of the others.
pub(super) struct EveryNode {
    nodes: Vec<String>,
    next: usize,
}

impl EveryNode {
    pub fn new(nodes: Vec<String>) -> EveryNode {
        EveryNode { nodes, next: 0 }
    }
}

impl Generator for EveryNode {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let count = self.nodes.len();
        for node in (self.next..self.next + count).map(|node| node % count) {
            let mut threads = (node..turn.threads.len()).step_by(count);
            if let Some(thread) = threads.find(|&thread| turn.threads.is_free(thread)) {
                self.next = node + 1;
                return Next::invoke(thread, turn.now, leader_query(&self.nodes[node]));
            }
        }
        Next::Wait(None)
    }
}
