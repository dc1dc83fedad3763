//! Nodes that keep sending messages to each other, whether or not clients send requests.
//!
//! These messages do not enlarge the history, which records only client operations. If memory use grows during a long
//! run, the cause is therefore the test harness itself.

use std::time::Duration;

use glomers::prelude::*;

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// A client's request to return a value unchanged.
    Echo {
        /// The value to return.
        echo: Value,
    },
    /// A message from another node. The receiver does not reply.
    Chat,
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `echo`.
    EchoOk {
        /// The value from the request.
        echo: Value,
    },
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "chat")]
struct Chat {}

/// A node that sends messages to other nodes at a fixed interval. It also replies to echo requests from clients.
#[derive(Clone, Copy)]
pub struct Chatter {
    /// The time between two rounds of messages.
    pub interval: Duration,
    /// The number of nodes that each node sends to in one round. A node sends to the nodes that follow it in the node
    /// list, wrapping around at the end.
    pub receivers: usize,
}

impl Node for Chatter {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, _: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Echo { echo } => Some(Reply::EchoOk { echo }),
            Request::Chat => None,
        })
    }

    async fn background(&self, cx: &Context) {
        let first_receiver = cx.index_of(cx.id()).map_or(0, |own_index| own_index + 1);
        let receivers: Vec<_> = cx
            .nodes()
            .iter()
            .cycle()
            .skip(first_receiver)
            .take(self.receivers)
            .collect();
        loop {
            tokio::time::sleep(self.interval).await;
            for receiver in &receivers {
                cx.send(receiver, &Chat {});
            }
        }
    }
}
