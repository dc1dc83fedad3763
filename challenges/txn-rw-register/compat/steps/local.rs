//! Kept only for backward compatibility. Read `src/programs/step1_local.rs` instead.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::store::Store;
use crate::steps::node::Step;

/// Commits writes locally and does not replicate them.
pub struct Local;

impl Step for Local {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, _cx: &Context) {
        store.overwrite(&writes);
    }
}
