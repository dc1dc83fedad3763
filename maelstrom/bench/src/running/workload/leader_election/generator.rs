//! Who is asked next.

use super::ask;
use crate::generator::{Generator, Next, Turn};

/// Asks every node in turn. A node whose client threads all wait for an answer is skipped, so that
/// the others are asked at the same rate while one is silent.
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
                return Next::invoke(thread, turn.now, ask(&self.nodes[node]));
            }
        }
        Next::Wait(None)
    }
}
