//! The settings of a cluster. They must be the same on all nodes.

use std::time::Duration;

/// The replication factor and the batching delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The desired number of in-sync replicas, which must be at least 1. They store each message before it is
    /// acknowledged. The other nodes receive the message later, so that they can serve polls too.
    ///
    /// A shard can fail over only while one of its in-sync replicas is left. `None` means one more than the largest
    /// minority, and at least 3. With a lower number, the loss of `replicas` disks can lose messages.
    ///
    /// If `replicas` is 1, only the leader stores a message before the acknowledgement. Its shard is then unavailable
    /// while the leader is down, and is lost with the leader's disk.
    pub replicas: Option<usize>,
    /// The minimum number of in-sync replicas, including the leader, from 1 to `replicas`. Failures can leave fewer than
    /// `replicas` nodes in sync, and the leader stops committing if their number falls below this minimum.
    ///
    /// `None` means one more than the largest minority, and at least 2, so that either of two disks may be lost. That
    /// default never exceeds `replicas`.
    pub min_in_sync: Option<usize>,
    /// The maximum delay that batching may add to a `send` or a `commit_offsets`. The request and its reply share this
    /// budget on their way to and from the leader.
    pub budget: Duration,
}

impl Default for Settings {
    /// Returns a budget of 5 ms, and enough replicas that every shard keeps its data and fails over when any minority
    /// fails.
    fn default() -> Self {
        Self {
            replicas: None,
            min_in_sync: None,
            budget: Duration::from_millis(5),
        }
    }
}

impl Settings {
    /// Returns the number of replicas in a cluster of `node_count` nodes. It never exceeds `node_count`.
    pub(crate) fn replicas_for(&self, node_count: usize) -> usize {
        let default = node_count.div_ceil(2).max(3);
        self.replicas.unwrap_or(default).min(node_count)
    }

    /// Returns the minimum number of in-sync replicas in a cluster of `node_count` nodes.
    pub(crate) fn min_in_sync_for(&self, node_count: usize) -> usize {
        let replicas = self.replicas_for(node_count);
        let default = node_count.div_ceil(2).max(2).min(replicas);
        self.min_in_sync.unwrap_or(default)
    }

    /// Returns an error unless `min_in_sync` is between 1 and the number of replicas.
    pub(crate) fn check(&self, node_count: usize) -> Result<(), String> {
        let replicas = self.replicas_for(node_count);
        match self.min_in_sync {
            Some(count) if !(1..=replicas).contains(&count) => Err(format!(
                "--min-in-sync is {count}, but must be between 1 and the number of replicas, which is {replicas}"
            )),
            _ => Ok(()),
        }
    }
}
