//! Step 4: order transactions with a Lamport clock, and let the greatest timestamp win.
//!
//! Replicas converge. But during a partition the busier side counts faster, so its early writes win
//! over later writes of the other side.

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
    /// With a wall clock of zero, a hybrid logical clock is a Lamport clock.
    clock: Clock,
}

impl Step for Counters {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context) {
        commit_at(|| self.clock.tick(Duration::ZERO), writes, store, cx);
    }

    fn install(&self, sent: &Install, store: &mut Store, cx: &Context) {
        apply_remote(&self.clock, sent, store, cx);
    }
}

/// Commits a write set with the time that `next` returns.
pub(super) fn commit_at(
    next: impl FnOnce() -> u64,
    writes: Vec<Write>,
    store: &mut Store,
    cx: &Context,
) {
    let write_set = write_set(writes);
    if !write_set.is_empty() {
        let at = next();
        store.apply(Timestamp::of_node(at, cx.id(), cx), &write_set);
        deliver_to_all(Some(at), &write_set, cx);
    }
}

/// Applies another node's write set. Any transaction that reads from it gets a later timestamp.
pub(super) fn apply_remote(clock: &Clock, sent: &Install, store: &mut Store, cx: &Context) {
    let at = sent.at.unwrap_or_default();
    clock.observe(at);
    store.apply(Timestamp::of_node(at, cx.sender(), cx), &sent.writes);
}
