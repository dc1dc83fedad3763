//! Kept only for backward compatibility. Read `src/programs/step3_write_sets.rs` instead.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::micro_op::write_set;
use crate::hardened::store::Store;
use crate::steps::node::Step;
use crate::steps::writes::deliver_to_all;

/// Replicates the write set of each transaction.
pub struct WriteSets;

impl Step for WriteSets {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context) {
        let write_set = write_set(writes);
        store.overwrite(&write_set);
        if !write_set.is_empty() {
            deliver_to_all(None, &write_set, cx);
        }
    }
}
