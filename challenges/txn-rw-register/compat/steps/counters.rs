//! Kept only for backward compatibility. Read `src/programs/step4_counters.rs` instead.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::micro_op::write_set;
use crate::hardened::store::Store;
use crate::hardened::timestamp::{Clock, Timestamp};
use crate::steps::node::{Install, Step};
use crate::steps::writes::deliver_to_all;

/// Replicates the writes of each transaction, along with a Lamport timestamp.
#[derive(Default)]
pub struct Counters {
    /// `Clock` normally also follows the wall clock. This step always passes a wall-clock time of zero to `tick`, which
    /// leaves a plain Lamport clock.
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

/// Commits a transaction's write set (its last write to each register), and sends the write set to all peers.
/// `next_time` supplies the commit time. Does nothing for a read-only transaction.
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

/// Applies another node's write set. Also advances `clock`, so that this node's future transactions are ordered after
/// that write set.
pub(super) fn apply_remote(clock: &Clock, message: &Install, store: &mut Store, cx: &Context) {
    let time = message.at.unwrap_or_default();
    clock.observe(time);
    store.apply(Timestamp::for_node(time, cx.sender(), cx), &message.writes);
}
