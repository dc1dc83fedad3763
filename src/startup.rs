//! Lets a node wait until the rest of its cluster is running.

use std::cell::Cell;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use crate::Context;

/// How long after `init` a node assumes that its cluster is running. On a busy machine, Maelstrom
/// has been seen to register n0 more than a second late. With a longer limit, a node that restarts
/// in an idle cluster would not have its data back for the final reads, which come 10 s after the
/// last fault.
pub(crate) const STARTUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Records whether a node has received a request since its `init`.
pub(crate) struct Startup {
    deadline: Instant,
    has_request: Cell<bool>,
    first_request: Notify,
}

impl Startup {
    pub(crate) fn new() -> Self {
        Self {
            deadline: Instant::now() + STARTUP_TIMEOUT,
            has_request: Cell::new(false),
            first_request: Notify::new(),
        }
    }

    pub(crate) fn record_request(&self) {
        if !self.has_request.replace(true) {
            self.first_request.notify_waiters();
        }
    }
}

impl Context {
    /// Waits until it is safe to send to other nodes and to services. Call it at the start of a
    /// [`background`](crate::Node::background) task that sends messages before any request has
    /// arrived.
    ///
    /// Maelstrom initializes some nodes before it has registered the others and its services. It
    /// ignores all later output of a node that writes to one of them too early. Clients start only
    /// after that, so the wait ends with the first request, from a client or from another node.
    /// Without a request, it ends 5 s after `init`, which is what it costs a node that restarts in
    /// an idle cluster: it begins to recover that much later, so its first read may be stale, if
    /// the workload allows that. A peer's heartbeat ends the wait sooner. The only node of a cluster
    /// does not wait.
    pub async fn wait_for_cluster(&self) {
        let startup = &self.shared.startup;
        if self.nodes().len() > 1 && !startup.has_request.get() {
            let _ = timeout_at(startup.deadline, startup.first_request.notified()).await;
        }
    }
}
