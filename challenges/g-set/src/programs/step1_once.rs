//! Step 1: send each new element to all other nodes, once.
//!
//! **Wrong**: if a message is lost, its receiver never gets the element.

use std::collections::BTreeSet;

use glomers::prelude::*;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { element: i64 },
    Read,
    Gossip { element: i64 },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    AddOk,
    ReadOk { value: BTreeSet<i64> },
}

#[derive(Default)]
pub struct MyNode {
    /// This node's replica.
    pub elements: RefCell<BTreeSet<i64>>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let mut ours = self.elements.borrow_mut();
        Ok(match request {
            Request::Add { element } => {
                if ours.insert(element) {
                    self.replicate(element, cx);
                }
                Some(Reply::AddOk)
            }
            Request::Read => Some(Reply::ReadOk {
                value: ours.clone(),
            }),
            Request::Gossip { element } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                ours.insert(element);
                None
            }
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Sends an element to all other nodes, once.
    fn replicate(&self, element: i64, cx: &Context) {
        for peer in cx.peers() {
            cx.send(peer, &Request::Gossip { element });
        }
    }
}
