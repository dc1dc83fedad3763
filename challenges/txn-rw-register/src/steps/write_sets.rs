//! Step 3 of the lesson: replicate each transaction's *write set* in one message. The write set holds the transaction's
//! last write to each register.
//!
//! **Wrong**: if two replicas receive the same write sets in different orders, the replicas diverge.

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

/// Returns a transaction's last write to each register. Earlier writes must not be replicated, because other nodes
/// could then read intermediate values.
pub(crate) fn write_set(writes: Vec<Write>) -> Vec<Write> {
    let last_writes: BTreeMap<Key, Integer> = writes.into_iter().collect();
    last_writes.into_iter().collect()
}
