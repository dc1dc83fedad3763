//! Step 5 of the lesson: order transactions with a hybrid logical clock, which is a Lamport clock that also keeps up
//! with the wall clock. Of two conflicting writes, the more recent one now wins.
//!
//! As in step 4, each write transaction costs two messages per peer: one with the writes, and an acknowledgement.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::store::Store;
use crate::hardened::timestamp::Clock;
use crate::steps::counters::{apply_remote, commit_at};
use crate::steps::node::{Install, Step};

/// Replicates the writes of each transaction, along with a timestamp from a hybrid logical clock.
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
