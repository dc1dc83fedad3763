//! A variant of step 2: products are sharded, and the first live replica of each shard is its primary.
//!
//! **Wrong** in a partition, like step 2. A crash can also lose an order, because the primary replies before it
//! replicates.

use glomers::prelude::*;

use crate::steps::primary::{Executed, PrimaryBackup, Step};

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

    fn finish(&self, replicas: &PrimaryBackup, executed: Executed, cx: &Context) {
        replicas.send(cx, &executed);
        // The client may have timed out.
        let _ = executed.client.send(executed.output);
    }

    fn join(&self, replicas: &PrimaryBackup, _: &Context) {
        replicas.set_ready();
    }
}
