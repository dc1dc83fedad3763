//! Step 2: primary-backup replication. The live node with the highest ID is the primary.
//!
//! **Wrong**: each side of a partition assumes that the other side has crashed and elects its own primary, so both
//! sides sell the same items.

use std::rc::Rc;

use glomers::prelude::*;
use leader_election::Bully;
use leader_election::bully::Message;

use crate::steps::primary::{ExecutedCommand, PrimaryBackup, Step};

/// Uses the leader elected by the Bully algorithm as the primary.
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

    fn replicate_and_reply(
        &self,
        replicas: &PrimaryBackup,
        executed: ExecutedCommand,
        cx: &Context,
    ) {
        let replicas = replicas.clone();
        cx.spawn_with(async move |cx| {
            replicas.replicate(&cx, &executed).await;
            // All live backups have the command. The client may have timed out by now.
            let _ = executed.reply_sender.send(executed.output);
        });
    }

    fn join_cluster(&self, replicas: &PrimaryBackup, cx: &Context) {
        let (bully, replicas) = (Rc::clone(&self.0), replicas.clone());
        cx.spawn_with(async move |cx| {
            // Copy the state from the primary first, because a restarted node has lost its state.
            replicas.fetch_all_states(&cx).await;
            replicas.set_ready();
            bully.run(&cx).await;
        });
    }

    fn receive_bully(&self, cx: &Context, message: Message) {
        self.0.receive(cx, message);
    }
}
