//! Step 2: primary-backup replication. The live node with the highest ID is the primary.
//!
//! **Wrong**: each side of a partition suspects the other and has its own primary, so both sell the same items.

use std::rc::Rc;

use glomers::prelude::*;
use leader_election::Bully;
use leader_election::bully::Message;

use crate::steps::primary::{Executed, PrimaryBackup, Step};

/// Follows the coordinator of the Bully algorithm.
pub(crate) struct HighestId(Rc<Bully>);

impl HighestId {
    pub(crate) fn new(cx: &Context) -> Self {
        Self(Rc::new(Bully::new(cx)))
    }
}

impl Step for HighestId {
    fn primary(&self, _: &PrimaryBackup, _: &[NodeId], cx: &Context) -> Option<NodeId> {
        self.0.leader(cx).map(|(leader, _)| leader)
    }

    fn finish(&self, replicas: &PrimaryBackup, executed: Executed, cx: &Context) {
        let replicas = replicas.clone();
        cx.spawn_with(async move |cx| {
            replicas.replicate(&cx, &executed).await;
            // All live backups have the command. The client may have timed out by now.
            let _ = executed.client.send(executed.output);
        });
    }

    fn join(&self, replicas: &PrimaryBackup, cx: &Context) {
        let (bully, replicas) = (Rc::clone(&self.0), replicas.clone());
        cx.spawn_with(async move |cx| {
            // Copy the state from the primary first, because a restarted node has lost its own.
            replicas.copy_all(&cx).await;
            replicas.set_ready();
            bully.run(&cx).await;
        });
    }

    fn receive_bully(&self, cx: &Context, message: Message) {
        self.0.receive(cx, message);
    }
}
