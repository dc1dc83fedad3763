//! A variant of step 2 (primary-backup replication): a consistent-hash ring assigns products to shards, and the first
//! live replica of each shard is its primary.
//!
//! **Wrong** in a partition, like step 2: each side has its own primary, and both sell the same items. A crash can also
//! lose an order, because the primary replies before it replicates.

use glomers::prelude::*;

use crate::steps::primary::{ExecutedCommand, PrimaryBackup, Step};

/// Chooses the first live member of each shard as its primary.
pub(crate) struct FirstLive;

impl Step for FirstLive {
    fn primary(
        &self,
        replicas: &PrimaryBackup,
        members: &[NodeId],
        cx: &Context,
    ) -> Option<NodeId> {
        let is_live = |node: &&NodeId| ***node == *cx.id() || replicas.is_live(node);
        members.iter().find(is_live).cloned()
    }

    fn replicate_and_reply(
        &self,
        replicas: &PrimaryBackup,
        executed: ExecutedCommand,
        cx: &Context,
    ) {
        replicas.send_to_backups(cx, &executed);
        // The client may have timed out.
        let _ = executed.reply_sender.send(executed.output);
    }

    fn join_cluster(&self, replicas: &PrimaryBackup, _: &Context) {
        replicas.set_ready();
    }
}
