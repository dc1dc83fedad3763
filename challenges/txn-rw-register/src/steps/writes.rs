//! Step 2: replicate each write in its own message.
//!
//! **Wrong**: other nodes see part of a transaction, and values that it went on to overwrite.

use glomers::prelude::*;

use crate::Write;
use crate::hardened::store::Store;
use crate::steps::node::{Install, Step};

/// Replicates each write separately.
pub struct Writes;

impl Step for Writes {
    fn commit(&self, writes: Vec<Write>, store: &mut Store, cx: &Context) {
        store.overwrite(&writes);
        for write in writes {
            deliver_to_all(None, &[write], cx);
        }
    }
}

/// Sends each other node one message with these writes, and retries until it is acknowledged.
pub(super) fn deliver_to_all(at: Option<u64>, writes: &[Write], cx: &Context) {
    for node in cx.peers() {
        let writes = writes.to_vec();
        cx.deliver(node, Install { at, writes });
    }
}
