//! Kept only for backward compatibility. Read `src/programs/step5_clocks.rs` instead.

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
