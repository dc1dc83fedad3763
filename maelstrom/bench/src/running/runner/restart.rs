//! Repeats the setup of a restarted node.
//!
//! At the start of a run, each node replies to its setup request, such as `topology`, before it receives any other
//! request. Nodes rely on that order, so requests to a restarted node are held back until the node has completed its
//! setup again.

use super::Run;
use super::calls::Purpose;
use crate::net::{EndpointId, Message, Role, is_reply};
use crate::workload::SetUp;

/// The state of a restarted node that has not yet replied to `init` or to its setup request.
pub(super) struct Restarting {
    /// The client that is waiting for the node's reply.
    client: EndpointId,
    held: Vec<Message>,
}

impl Run<'_> {
    /// Starts holding back requests to a restarted node, if the node needs a setup request. `client` is the client that
    /// sends `init` to the node.
    pub(super) fn begin_restart(&mut self, node: usize, client: EndpointId) {
        if self.set_up_after_restart(node).is_some() {
            let held = Vec::new();
            self.restarting.insert(node, Restarting { client, held });
        }
    }

    fn set_up_after_restart(&self, node: usize) -> Option<SetUp> {
        let name = &self.plan.settings.nodes[node];
        let set_up = self.plan.workload.set_up(&self.plan.settings, name);
        set_up.filter(|set_up| set_up.after_restart)
    }

    /// Sends the setup request to a restarted node after the node has replied to `init`.
    pub(super) fn set_up_again(&mut self, node: usize) {
        let Some(set_up) = self.set_up_after_restart(node) else {
            return;
        };
        let client = self.open_client();
        if let Some(restarting) = self.restarting.get_mut(&node) {
            restarting.client = client;
        }
        self.call(client, node, set_up.request, 1, Purpose::Notice);
    }

    /// Delivers a message to a node, or holds the message back if the node is restarting. Replies are never held back,
    /// because the node may need them before it can reply to `init`.
    pub(super) fn deliver_or_hold(&mut self, node: usize, message: Message) {
        let is_from_service = self.net.role(message.src) == Role::Service;
        match self.restarting.get_mut(&node) {
            Some(Restarting { client, held })
                if *client != message.src && !is_from_service && !is_reply(&message.body) =>
            {
                held.push(message);
            }
            _ => self.deliver_to_node(node, message),
        }
    }

    /// Ends a node's restart and delivers the held messages. Does nothing unless `client` made the call that the
    /// restart was waiting for.
    pub(super) fn end_restart(&mut self, node: usize, client: EndpointId) {
        if self
            .restarting
            .get(&node)
            .is_some_and(|it| it.client == client)
            && let Some(Restarting { held, .. }) = self.restarting.remove(&node)
        {
            for message in held {
                self.deliver_to_node(node, message);
            }
        }
    }
}
