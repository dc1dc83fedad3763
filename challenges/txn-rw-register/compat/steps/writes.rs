//! Kept only for backward compatibility. Read `src/programs/step2_writes.rs` instead.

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

/// Sends each peer one message that contains `writes`, and retries until the peer acknowledges the message.
/// `commit_time` is the transaction's logical time, or `None` if the calling step has no clock.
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
