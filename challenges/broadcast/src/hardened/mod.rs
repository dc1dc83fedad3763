//! The hardened solution to the broadcast challenge. Unlike the simple solution, it recovers from node failures.
//!
//! One node, the *hub*, periodically relays batches of broadcast values to all other nodes. Acknowledgements are
//! piggybacked on the batches, and a node that the hub does not serve in time exchanges values with its peers.
//!
//! This protocol lives in the [`dissemination`] crate, because other challenges need it too. That crate also
//! writes the values to the node's disk. This module keeps them in a set and replies to clients.
//! `FAILOVER.md` builds the main ideas in one file, and ends with a map of that crate.

pub(crate) mod values;

use std::cell::RefCell;
use std::rc::Rc;

use dissemination::{Dissemination, Gossip, Windows};
use glomers::prelude::*;
use serde_json::value::RawValue;

use crate::hardened::values::Values;

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    Topology,
    Broadcast { message: i64 },
    Read,
    Gossip(Gossip<i64>),
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: Rc<RawValue> },
}

/// A node that delivers every value to all nodes.
pub(crate) struct Broadcast {
    values: RefCell<Values>,
    dissemination: Dissemination<i64>,
}

impl Broadcast {
    /// Creates a node with the values on its disk. `windows` limits how long the node may delay a value in order to batch
    /// it with other values.
    pub(crate) fn open(cx: &Context, windows: Windows) -> Result<Self> {
        let mut values = Values::default();
        let dissemination = Dissemination::open(cx, "broadcast", windows, |_, value| {
            _ = values.insert(value)
        })?;
        Ok(Self {
            values: RefCell::new(values),
            dissemination,
        })
    }
}

impl Node for Broadcast {
    type Request = Request;
    /// `None` means that no reply is sent. Gossip from other nodes needs no reply.
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Topology => Some(Reply::TopologyOk),
            Request::Broadcast { message } => {
                // Publish only new values; a known value has already been published.
                if self.values.borrow_mut().insert(message) {
                    self.dissemination.publish(message);
                }
                Some(Reply::BroadcastOk)
            }
            Request::Read => Some(Reply::ReadOk {
                messages: self.values.borrow_mut().as_json(),
            }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                let mut values = self.values.borrow_mut();
                for (_origin, value) in self.dissemination.handle(cx.sender(), gossip) {
                    values.insert(value);
                }
                None
            }
        };
        // Report the values to the test harness, which displays them.
        self.values.borrow_mut().show(cx);
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.dissemination.run(cx).await;
    }
}
