//! Repeats the setup of a restarted node.
//!
//! At the start of a run, a node answers its setup request, such as `topology`, before it gets any other request. Nodes
//! rely on that order, so requests to a restarted node are held back until it has completed its setup again.

use super::Run;
use super::calls::Purpose;
use crate::net::{EndpointId, Message, Role, is_reply};
use crate::workload::SetUp;

/// A restarted node that has not answered `init` or its setup request yet.
pub(super) struct Restarting {
    /// The client that waits for the answer.
    client: EndpointId,
    held: Vec<Message>,
}

impl Run<'_> {
    /// Starts holding back requests to a restarted node, if the node needs a setup request. `client` is the sender of
    /// its `init`.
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

    /// Sends the setup request to a restarted node that has answered `init`.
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

    /// Delivers a message to a node, or holds it back. Replies are never held back, because the node may need them to
    /// answer `init`.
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

    /// Delivers the held messages, if the node's restart was waiting for the call of `client`.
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
