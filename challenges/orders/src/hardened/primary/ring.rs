//! Sharding without consensus. A consistent-hash ring assigns products to shards. Each shard has an ordered list of
//! member nodes, and the first live member is the primary.
//!
//! **Wrong**: during a partition, each side has its own primary, so the same item can be sold twice. A
//! crash can also lose an order, because the primary replies without waiting for the backups.

use glomers::prelude::*;

use super::{ExecutedCommand, PrimaryBackup, Scheme};

/// Chooses a shard's first live member to be the primary.
pub(crate) struct FirstLive;

impl Scheme for FirstLive {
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
        // The output is discarded if the request has timed out.
        let _ = executed.reply_sender.send(executed.output);
    }

    fn join_cluster(&self, replicas: &PrimaryBackup, _: &Context) {
        replicas.set_ready();
    }
}
