//! The settings of a cluster. They must be the same on all nodes.

use std::time::Duration;

/// The replication factor and the batching delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The number of nodes that store a message before it is acknowledged. It must be at least 1. The remaining nodes
    /// receive the message asynchronously, so that they can serve polls.
    ///
    /// If `replicas` is 1, only the leader stores a message before the acknowledgement. Killing the leader can then
    /// lose the message.
    pub replicas: usize,
    /// The maximum delay that batching may add to a client's `send` request. This budget covers the whole round trip to
    /// the leader.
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

    /// Returns the minimum number of in-sync replicas, including the leader, that are needed to commit a message.
    /// Unlike a majority quorum, this number does not grow with the cluster. It is normally 2, so that a message
    /// survives the failure of one node. If `replicas` is 1, the result is 1.
    pub(crate) fn quorum(&self) -> usize {
        self.replicas.min(2)
    }
}
