//! Step 1 of the lesson: execute transactions on the node's own registers, and replicate nothing.
//!
//! **Wrong** if there are several nodes: a node never sees the writes of another node.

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
