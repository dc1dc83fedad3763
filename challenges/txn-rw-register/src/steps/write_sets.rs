//! Step 3: replicate all writes of a transaction together, as its write set.
//!
//! **Wrong**: replicas diverge if they receive two write sets in different orders.

use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::hardened::store::Store;
use crate::steps::node::Step;
use crate::steps::writes::deliver_to_all;
use crate::{Integer, Key, Write};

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

/// Returns the last write to each register. The earlier writes must not be replicated, or other nodes could read values
/// that the transaction later overwrote.
pub(crate) fn write_set(writes: Vec<Write>) -> Vec<Write> {
    let last_writes: BTreeMap<Key, Integer> = writes.into_iter().collect();
    last_writes.into_iter().collect()
}
