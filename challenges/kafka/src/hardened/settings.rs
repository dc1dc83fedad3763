//! The settings of a cluster. They must be the same on all nodes.

use std::time::Duration;

/// The replication factor and the batching delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Number of nodes that store a message before it is acknowledged; at least 1. The remaining nodes receive it
    /// asynchronously, so that they can serve polls. With one replica a message is acknowledged as soon as its leader
    /// has it, and is lost if that node is killed.
    pub replicas: usize,
    /// The total time that a send may be delayed for batching, on the way to the leader and back.
    pub budget: Duration,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            replicas: 3,
            budget: Duration::from_millis(5),
        }
    }
}

impl Settings {
    /// Returns these settings with `replicas` capped at the number of nodes.
    pub(crate) fn for_nodes(self, nodes: usize) -> Self {
        Self {
            replicas: self.replicas.min(nodes),
            ..self
        }
    }

    /// Returns the minimum number of in-sync replicas for a commit. It is normally 2, so that a message survives the
    /// failure of one node. If `replicas` is 1, the minimum is 1 too.
    pub(crate) fn quorum(&self) -> usize {
        self.replicas.min(2)
    }
}
