//! Step 5: order transactions with a hybrid logical clock, so that the later of two writes wins. Such a clock is a
//! Lamport clock that also keeps up with the wall clock.
//!
//! Each transaction that writes still costs two messages per peer: the writes and their acknowledgement.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::store::Store;
use crate::hardened::timestamp::Clock;
use crate::steps::counters::{apply_remote, commit_at};
use crate::steps::node::{Install, Step};

/// Replicates write sets with timestamps from a hybrid logical clock.
#[derive(Default)]
pub struct Clocks {
    clock: Clock,
}

impl Step for Clocks {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context) {
        commit_at(|| self.clock.tick(cx.wall_clock()), writes, store, cx);
    }

    fn install(&self, message: &Install, store: &mut Store, cx: &Context) {
        apply_remote(&self.clock, message, store, cx);
    }
}
