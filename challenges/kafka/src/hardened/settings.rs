//! The settings of a cluster. They must be the same on all nodes.

use std::time::Duration;

/// The replication factor and the batching delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The desired number of in-sync replicas, which must be at least 1. They store each message before it is
    /// acknowledged. The other nodes receive the message later, so that they can serve polls too.
    ///
    /// A shard can fail over only while one of its in-sync replicas is left. [`Settings::for_cluster`] chooses a number
    /// that no minority of the nodes reaches. With a lower number, the crash of `replicas` nodes can lose messages.
    ///
    /// If `replicas` is 1, only the leader stores a message before the acknowledgement. Killing the leader can then
    /// lose the message.
    pub replicas: usize,
    /// The maximum delay that batching may add to a `send` or a `commit_offsets`. The request and its reply share this
    /// budget on their way to and from the leader.
    pub budget: Duration,
}

impl Default for Settings {
    /// Returns the settings for up to six nodes: three replicas, and a budget of 5 ms.
    fn default() -> Self {
        Self {
            replicas: 3,
            budget: Duration::from_millis(5),
        }
    }
}

impl Settings {
    /// Returns the default settings for a cluster of `node_count` nodes. Beyond six nodes, there is one replica more
    /// than the largest minority, so that every shard keeps its data and fails over when any minority fails.
    pub fn for_cluster(node_count: usize) -> Self {
        let default = Self::default();
        Self {
            replicas: default.replicas.max(node_count.div_ceil(2)),
            ..default
        }
    }

    /// Returns these settings with `replicas` capped at the number of nodes.
    pub(crate) fn for_nodes(self, nodes: usize) -> Self {
        Self {
            replicas: self.replicas.min(nodes),
            ..self
        }
    }

    /// Returns the default for the minimum number of in-sync replicas, including the leader. Failures can leave fewer
    /// than `replicas` nodes in sync, and the leader stops committing if their number falls below this minimum.
    ///
    /// It is one more than the largest minority, and at least 2, so that either node of two may crash. It never exceeds
    /// `replicas`.
    pub(crate) fn default_min_in_sync(&self, node_count: usize) -> usize {
        node_count.div_ceil(2).max(2).min(self.replicas)
    }
}
