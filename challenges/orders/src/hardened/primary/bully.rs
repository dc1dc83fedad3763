//! Primary-backup replication in which the live node with the highest ID is the primary.
//!
//! **Wrong** during a partition: each side assumes that the other side has crashed, and elects its own primary. The two
//! primaries can then sell the same item twice.

use std::rc::Rc;

use glomers::prelude::*;

use super::election::{Bully, Message};
use super::{ExecutedCommand, PrimaryBackup, Scheme};

/// Chooses the primary with the Bully leader election algorithm.
pub(crate) struct HighestId(Rc<Bully>);

impl HighestId {
    pub(crate) fn new(cx: &Context) -> Self {
        Self(Rc::new(Bully::new(cx)))
    }
}

impl Scheme for HighestId {
    fn primary(&self, _: &PrimaryBackup, _: &[NodeId], cx: &Context) -> Option<NodeId> {
        self.0.leader(cx)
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
            // All live backups now have the command. The output is discarded if the request has timed out.
            let _ = executed.reply_sender.send(executed.output);
        });
    }

    fn join_cluster(&self, replicas: &PrimaryBackup, cx: &Context) {
        let bully = Rc::clone(&self.0);
        let replicas = replicas.clone();
        cx.spawn_with(async move |cx| {
            // A restarted node has lost its state. Fetch the primary's state before joining the election.
            replicas.fetch_all_states(&cx).await;
            replicas.set_ready();
            bully.run(&cx).await;
        });
    }

    fn receive_bully(&self, cx: &Context, message: Message) {
        self.0.receive(cx, message);
    }
}
