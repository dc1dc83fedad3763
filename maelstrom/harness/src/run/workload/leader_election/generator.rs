//! The operation generator of the leader election workload. Each operation asks a node who the leader is.

use super::leader_query;
use crate::cluster::generator::{Generator, Next, Turn};

/// Queries the nodes in round-robin order. Skips a node whose client threads are all busy, so that an unresponsive node
/// does not reduce the rate at which the other nodes are queried.
pub(super) struct RoundRobinQueries {
    nodes: Vec<String>,
    next_node: usize,
}

impl RoundRobinQueries {
    pub(super) fn new(nodes: Vec<String>) -> RoundRobinQueries {
        RoundRobinQueries {
            nodes,
            next_node: 0,
        }
    }
}

impl Generator for RoundRobinQueries {
    fn next(&mut self, context: &mut Turn<'_>) -> Next {
        let node_count = self.nodes.len();
        for node in (self.next_node..self.next_node + node_count).map(|node| node % node_count) {
            let mut threads = (node..context.threads.len()).step_by(node_count);
            if let Some(thread) = threads.find(|&thread| context.threads.is_free(thread)) {
                self.next_node = node + 1;
                return Next::invoke(thread, context.now, leader_query(&self.nodes[node]));
            }
        }
        Next::Wait(None)
    }
}
