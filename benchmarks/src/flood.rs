//! Broadcast by flooding: every node forwards each new value to all neighbors except the sender.
//!
//! With N fully connected nodes, flooding takes about N² messages per value. Flooding is therefore a good load
//! generator for benchmarks.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use glomers::prelude::*;
use serde_json::value::RawValue;

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// The topology of the cluster.
    Topology {
        /// The neighbors of each node.
        topology: BTreeMap<String, Vec<String>>,
    },
    /// A value from a client.
    Broadcast {
        /// The value.
        message: u64,
    },
    /// A request for all known values.
    Read,
    /// A value from another node.
    Flood {
        /// The value.
        message: u64,
    },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// Confirms that the node has stored its neighbors.
    TopologyOk,
    /// Confirms that the node has stored and forwarded the value.
    BroadcastOk,
    /// All known values.
    ReadOk {
        /// A JSON list of values in order of arrival.
        messages: Box<RawValue>,
    },
}

/// The outgoing form of `Request::Flood`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "flood")]
struct Forward {
    message: u64,
}

/// A node that forwards each value the first time it receives it.
#[derive(Default)]
pub struct Flood {
    neighbors: RefCell<Vec<String>>,
    known_values: RefCell<KnownValues>,
}

/// The known values, stored twice: in a set, and in a comma-separated string. The string makes reads cheap, because it
/// is already serialized.
#[derive(Default)]
struct KnownValues {
    values: BTreeSet<u64>,
    serialized: String,
}

impl Flood {
    /// Stores and forwards a value, if it is new.
    fn store_and_forward(&self, message: u64, cx: &Context) {
        let KnownValues { values, serialized } = &mut *self.known_values.borrow_mut();
        if !values.insert(message) {
            return;
        }
        let comma = if serialized.is_empty() { "" } else { "," };
        write!(serialized, "{comma}{message}").expect("writing to a string cannot fail");
        let neighbors = self.neighbors.borrow();
        for neighbor in neighbors.iter().filter(|name| *name != cx.sender()) {
            cx.send(neighbor, &Forward { message });
        }
    }
}

impl Node for Flood {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Topology { mut topology } => {
                let neighbors = topology.remove(cx.id()).unwrap_or_default();
                self.neighbors.replace(neighbors);
                Some(Reply::TopologyOk)
            }
            Request::Broadcast { message } => {
                self.store_and_forward(message, cx);
                Some(Reply::BroadcastOk)
            }
            Request::Flood { message } => {
                self.store_and_forward(message, cx);
                None
            }
            Request::Read => {
                let list = format!("[{}]", self.known_values.borrow().serialized);
                let messages = RawValue::from_string(list).expect("a list of numbers is JSON");
                Some(Reply::ReadOk { messages })
            }
        })
    }
}
