//! Step 2: replicate each write in its own message.
//!
//! **Wrong**: other nodes can see part of a transaction, including intermediate values that the transaction later
//! overwrites.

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

/// Sends these writes to each peer in one message, and retries until that peer acknowledges the message. `commit_time`
/// is the transaction's logical time, or `None` in a step that has no clock.
pub(super) fn deliver_to_all(commit_time: Option<u64>, writes: &[Write], cx: &Context) {
    for node in cx.peers() {
        let writes = writes.to_vec();
        let message = Install {
            at: commit_time,
            writes,
        };
        cx.deliver(node, message);
    }
}
