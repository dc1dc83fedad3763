//! Repeats the setup of a restarted node.
//!
//! Some workloads send each node a *setup request*, such as `topology`, right after `init`. At the start of a run, no
//! other request reaches a node until the node has replied to the setup request. Nodes rely on that order. After a
//! restart, the runner therefore holds back other requests until the node has completed its setup again.

use super::Run;
use super::calls::Purpose;
use crate::net::{EndpointId, Message, Role, is_reply};
use crate::workload::SetUp;

/// The state of a restarted node whose setup is not complete yet.
pub(super) struct PendingRestart {
    /// The client that is waiting for the node's reply to `init` or to the setup request. This client's messages are
    /// never held back.
    client: EndpointId,
    held_messages: Vec<Message>,
}

impl Run<'_> {
    /// If a restarted node needs a setup request, starts holding back other requests to that node. `client` is the
    /// client that sends `init` to the node.
    pub(super) fn begin_restart(&mut self, node: usize, client: EndpointId) {
        if self.setup_for_restart(node).is_some() {
            let held_messages = Vec::new();
            self.pending_restarts.insert(
                node,
                PendingRestart {
                    client,
                    held_messages,
                },
            );
        }
    }

    fn setup_for_restart(&self, node: usize) -> Option<SetUp> {
        let name = &self.plan.settings.nodes[node];
        let setup = self.plan.workload.set_up(&self.plan.settings, name);
        setup.filter(|setup| setup.after_restart)
    }

    /// Sends the setup request to a restarted node after the node has replied to `init`.
    pub(super) fn resend_setup_request(&mut self, node: usize) {
        let Some(setup) = self.setup_for_restart(node) else {
            return;
        };
        let client = self.open_client();
        if let Some(restart) = self.pending_restarts.get_mut(&node) {
            restart.client = client;
        }
        // This is the new client's first request, so its `msg_id` is 1. `Purpose::Notification` means that the content
        // of the reply is ignored.
        self.call(client, node, setup.request, 1, Purpose::Notification);
    }

    /// Delivers a message to a node, or holds the message back if the node is restarting. A message is never held back
    /// if it is a reply or comes from a service such as `lin-kv`. The node may need such a message before it can reply
    /// to `init`.
    pub(super) fn deliver_or_hold(&mut self, node: usize, message: Message) {
        let is_from_service = self.net.role(message.src) == Role::Service;
        match self.pending_restarts.get_mut(&node) {
            Some(PendingRestart {
                client,
                held_messages,
            }) if *client != message.src && !is_from_service && !is_reply(&message.body) => {
                held_messages.push(message);
            }
            _ => self.deliver_to_node_now(node, message),
        }
    }

    /// Handles the completion of a request from `client` to `node`. If the node's restart was waiting for that request,
    /// marks the restart as complete and delivers the held messages.
    pub(super) fn end_restart_if_waiting_on(&mut self, node: usize, client: EndpointId) {
        if self
            .pending_restarts
            .get(&node)
            .is_some_and(|restart| restart.client == client)
            && let Some(PendingRestart { held_messages, .. }) = self.pending_restarts.remove(&node)
        {
            for message in held_messages {
                self.deliver_to_node_now(node, message);
            }
        }
    }
}
