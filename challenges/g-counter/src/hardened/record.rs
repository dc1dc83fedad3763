//! What a node keeps in its journal if it acknowledges adds before seq-kv has them.
//!
//! The runtime syncs a record before any later message leaves the node. So the journal has an add before its client gets
//! the acknowledgement, and before seq-kv gets a share that includes it.

use glomers::prelude::*;

/// The version of the stored records. It must change whenever an older log can no longer be read as [`Record`]s.
const FORMAT_VERSION: u32 = 1;

/// The sum of this node's adds, in two parts. Each record replaces the one before it.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The total of the node's share, including adds that seq-kv may not have yet. The share in seq-kv is larger only if
    /// the journal has been lost, or the node has run without it. The node then continues from that share.
    pub total: u128,
    /// The adds that the node has accepted while it did not know its share in seq-kv. No share includes them, so they
    /// count in either case.
    pub early: u128,
}

impl Record {
    /// Returns the latest record, or zeros if there is none. Fails if the journal cannot be opened.
    pub(super) fn recover(cx: &Context) -> Result<Self> {
        let mut latest = Self::default();
        cx.open_journal("g-counter", FORMAT_VERSION, |record| latest = record)?;
        Ok(latest)
    }

    pub(super) fn store(self, cx: &Context) {
        if cx.is_snapshot_due() {
            cx.store_snapshot([self]);
        } else {
            cx.store(&self);
        }
    }
}
