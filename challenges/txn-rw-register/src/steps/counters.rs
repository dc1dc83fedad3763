//! Step 4: order transactions with a Lamport clock, and let the greatest timestamp win.
//!
//! Replicas converge. But during a partition the clock advances faster on the busier side, so that side's earlier
//! writes win over later writes from the other side.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::store::Store;
use crate::hardened::timestamp::{Clock, Timestamp};
use crate::steps::node::{Install, Step};
use crate::steps::write_sets::write_set;
use crate::steps::writes::deliver_to_all;

/// Replicates write sets with Lamport timestamps.
#[derive(Default)]
pub struct Counters {
    /// A hybrid logical clock. This step always passes it a wall-clock time of zero, which makes it a Lamport clock.
    clock: Clock,
}

impl Step for Counters {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context) {
        commit_at(|| self.clock.tick(Duration::ZERO), writes, store, cx);
    }

    fn install(&self, message: &Install, store: &mut Store, cx: &Context) {
        apply_remote(&self.clock, message, store, cx);
    }
}

/// Commits a transaction's write set (its last write to each register) at the time that `next_time` returns, and sends
/// the write set to all peers. Does nothing for a read-only transaction.
pub(super) fn commit_at(
    next_time: impl FnOnce() -> u64,
    writes: Vec<Write>,
    store: &mut Store,
    cx: &Context,
) {
    let write_set = write_set(writes);
    if !write_set.is_empty() {
        let time = next_time();
        store.apply(Timestamp::for_node(time, cx.id(), cx), &write_set);
        deliver_to_all(Some(time), &write_set, cx);
    }
}

/// Applies another node's write set. Also advances the clock, so that any transaction that reads these writes gets a
/// later timestamp.
pub(super) fn apply_remote(clock: &Clock, message: &Install, store: &mut Store, cx: &Context) {
    let time = message.at.unwrap_or_default();
    clock.observe(time);
    store.apply(Timestamp::for_node(time, cx.sender(), cx), &message.writes);
}
