//! The state that the fast path and the repairs share.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Outbox;
use crate::logs::{Item, Logs};
use crate::rtt::Rtt;
use crate::star::Link;
use crate::timing::to_ms;

/// One node's logs and links. Nodes are identified by their index in the cluster's node list.
pub(crate) struct State<T: Item> {
    pub(crate) logs: Logs<T>,
    /// This node's hub. The first node has none.
    pub(crate) hub: Option<usize>,
    /// The links to this node's *neighbors*, which are its hub and its leaves. They never change.
    pub(crate) links: BTreeMap<usize, Link>,
    /// Whether the hub has failed to answer in time. The node then sends it no batches.
    pub(crate) is_stranded: bool,
    pub(crate) rtt: Rtt,
    pub(crate) outbox: Outbox<T>,
    pub(crate) started_at: Instant,
}

impl<T: Item> State<T> {
    /// Returns the timestamp that a message carries if it is sent now.
    pub(crate) fn timestamp(&self, now: Instant) -> u64 {
        to_ms(now - self.started_at)
    }

    /// Returns the time since this node sent the message with this timestamp, or `None` if it cannot have sent it.
    pub(crate) fn age(&self, timestamp: u64, now: Instant) -> Option<Duration> {
        let age_ms = self.timestamp(now).checked_sub(timestamp)?;
        Some(Duration::from_millis(age_ms))
    }
}
