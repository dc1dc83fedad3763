//! The settings of a node.

use std::time::Duration;

use raft::StartMode;

/// The default request timeout. It is shorter than the five-second timeout of the workload's clients.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);

/// Settings of a node.
#[derive(Clone, Debug)]
pub struct Options {
    /// Number of shards. Must be the same on all nodes and across restarts.
    pub shards: u32,
    /// How long the node works on a client's request before it gives up. Should be less than the client's own timeout.
    pub request_timeout: Duration,
    /// Number of spare nodes. The spares are the last nodes in the node list. They start without shards, and are
    /// assigned shards after they register with the cluster. The number must be the same on all nodes.
    pub spares: usize,
    /// The spares register one at a time, and this is the delay before each registration. If it is zero, all spares
    /// register as soon as they start.
    pub join_interval: Duration,
    /// How long a node may be unresponsive before its replicas move to other nodes. If it is `None`, an unresponsive
    /// node keeps its replicas forever.
    pub replace_after: Option<Duration>,
    /// How long an order must go without requests before it may be evicted from memory.
    pub idle: Duration,
    /// The node compacts its log file when the file grows too large. A file smaller than this many bytes never counts
    /// as too large, but it can still be compacted for another reason, such as evicting idle orders.
    pub log_bytes_min: u64,
    /// What the node does if its disk is empty. With `None`, that depends on where the disk is.
    pub start_mode: Option<StartMode>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            shards: 8,
            request_timeout: REQUEST_TIMEOUT,
            spares: 0,
            join_interval: Duration::ZERO,
            replace_after: None,
            idle: Duration::from_secs(10),
            log_bytes_min: 1024 * 1024,
            start_mode: None,
        }
    }
}
