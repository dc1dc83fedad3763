//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use serde_json::value::RawValue;

use crate::hardened::values::Values;

/// The part of a node that differs between steps: where new values are forwarded, and how.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// Returns the nodes to which this node forwards values. `suggested_neighbors` comes from Maelstrom's `topology`
    /// message. Maelstrom's default topology is a grid.
    fn neighbours(&self, suggested_neighbors: &[NodeId], _cx: &Context) -> Vec<NodeId> {
        suggested_neighbors.to_vec()
    }

    /// Forwards a value to a neighbor, now or later.
    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context);

    /// Called when values arrive from another node.
    fn received(&self, _cx: &Context) {}

    /// A background task that runs concurrently with the request handlers.
    async fn background(&self, _cx: &Context) {}
}

/// The message that carries values from node to node.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "forward")]
pub struct Forward {
    /// The forwarded values.
    pub values: Vec<i64>,
}

/// A request from a client or another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Request {
    Topology {
        topology: BTreeMap<String, Vec<NodeId>>,
    },
    Broadcast {
        message: i64,
    },
    Read,
    Forward {
        values: Vec<i64>,
    },
}

/// A reply to a client or another node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: Rc<RawValue> },
    ForwardOk,
}

/// A node that forwards values according to a [`Step`].
pub struct StepNode<S> {
    step: S,
    suggested_neighbors: RefCell<Vec<NodeId>>,
    values: RefCell<Values>,
}

impl<S: Step> StepNode<S> {
    /// Creates a node that has no values yet.
    pub fn new(step: S) -> Self {
        Self {
            step,
            suggested_neighbors: RefCell::default(),
            values: RefCell::default(),
        }
    }

    /// Stores a value, and forwards it if it is new.
    fn learn(&self, value: i64, cx: &Context) {
        if !self.values.borrow_mut().insert(value) {
            return;
        }
        for neighbor in self.step.neighbours(&self.suggested_neighbors.borrow(), cx) {
            if *neighbor != *cx.sender() {
                self.step.pass_on(value, &neighbor, cx);
            }
        }
    }
}

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let reply = match request {
            Request::Topology { mut topology } => {
                let suggested_neighbors = topology.remove(cx.id()).unwrap_or_default();
                self.suggested_neighbors.replace(suggested_neighbors);
                Reply::TopologyOk
            }
            Request::Broadcast { message } => {
                self.learn(message, cx);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk {
                messages: self.values.borrow_mut().as_json(),
            },
            Request::Forward { values } => {
                self.step.received(cx);
                for value in values {
                    self.learn(value, cx);
                }
                Reply::ForwardOk
            }
        };
        // Report the values to the test harness, which displays them.
        self.values.borrow_mut().show(cx);
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.step.background(cx).await;
    }
}
