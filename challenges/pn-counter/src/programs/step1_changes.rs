//! Step 1: send each change of the counter to all other nodes, once.
//!
//! **Wrong**: if a message is lost, its receiver never gets the change.

use glomers::prelude::*;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { delta: i64 },
    Read,
    Gossip(Gossip),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: i128 },
}

/// The message between nodes.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip {
    delta: i64,
}

#[derive(Default)]
pub struct MyNode {
    /// This node's replica. It has 128 bits, so that 64-bit changes cannot overflow it.
    value: Cell<i128>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        Ok(match request {
            Request::Add { delta } => {
                self.add(delta);
                self.replicate(delta, cx);
                Some(Reply::AddOk)
            }
            Request::Read => Some(Reply::ReadOk { value: self.sum() }),
            Request::Gossip(gossip) => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.add(gossip.delta);
                None
            }
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Adds to this node's replica.
    fn add(&self, delta: i64) {
        self.value.update(|value| value + i128::from(delta));
    }

    /// Sends a client's change to all other nodes, once.
    fn replicate(&self, delta: i64, cx: &Context) {
        for peer in cx.peers() {
            cx.send(peer, &Gossip { delta });
        }
    }

    /// Returns the value of the counter.
    pub fn sum(&self) -> i128 {
        self.value.get()
    }
}
