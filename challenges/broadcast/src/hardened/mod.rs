//! The hardened solution to the broadcast challenge. Unlike the simple solution, it recovers from node failures.
//!
//! One node, the *hub*, relays batches of broadcast values to all other nodes, as rarely as `--max-latency` allows.
//! A node that the hub does not serve in time exchanges values with its peers.
//!
//! This protocol lives in the [`dissemination`] crate, because other challenges need it too. That crate also
//! writes the values to the node's disk. This module lists them for clients.
//! `FAILOVER.md` builds the main ideas in one file, and ends by following a value through that crate.

pub(crate) mod values;

use std::cell::RefCell;
use std::rc::Rc;

use dissemination::{Dissemination, Gossip, Pace};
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
    /// Creates a node with the values on its disk. `pace` decides how long a value may wait for others.
    pub(crate) fn open(cx: &Context, pace: Pace) -> Result<Self> {
        let mut values = Values::default();
        let dissemination =
            Dissemination::open(cx, "broadcast", pace, |&value| values.push(value))?;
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
                if self.dissemination.publish(message) {
                    self.values.borrow_mut().push(message);
                }
                Some(Reply::BroadcastOk)
            }
            Request::Read => Some(Reply::ReadOk {
                messages: self.values.borrow_mut().as_json(),
            }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?;
                let mut values = self.values.borrow_mut();
                for value in self.dissemination.receive(cx.sender(), gossip) {
                    values.push(value);
                }
                None
            }
        };
        // Report the values to the test harness, which displays them.
        self.values.borrow_mut().show(cx);
        Ok(reply)
    }

    async fn background(&self, _: &Context) {
        self.dissemination.run().await;
    }
}
