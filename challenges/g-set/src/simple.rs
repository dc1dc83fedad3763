//! A grow-only set in one file: a state-based CRDT.
//!
//! Every node has a replica of the set, and answers its clients from that replica at once. At a
//! fixed interval, it sends the whole replica to all other nodes, which merge it into their own.
//!
//! The merge is set union, which is commutative, associative and idempotent. Replicas therefore
//! converge even if messages are duplicated or reordered. Nothing is acknowledged or retried,
//! because the next message makes up for a lost one.
//!
//! The set tolerates partitions, pauses, crashes, and lost, duplicated or reordered messages. A
//! restarted node gets the set back from its peers, but loses the elements that no other node had
//! received. Messages grow with the set, and elements must be integers.

use std::collections::BTreeSet;

use glomers::prelude::*;

/// The time between two messages to the same node. A longer interval saves messages but makes reads
/// staler, because a new element waits for up to one interval before it is sent.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(600);

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Add { element: i64 },
    Read,
    Gossip { elements: BTreeSet<i64> },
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
    elements: RefCell<BTreeSet<i64>>,
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let mut ours = self.elements.borrow_mut();
        let reply = match request {
            Request::Add { element } => {
                ours.insert(element);
                Some(Reply::AddOk)
            }
            Request::Read => Some(Reply::ReadOk {
                value: ours.clone(),
            }),
            // Merge the sender's replica into ours. Gossip gets no reply.
            Request::Gossip { elements } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                ours.extend(elements);
                None
            }
        };
        cx.show(|| json!({ "count": ours.len() }));
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(GOSSIP_INTERVAL).await;
            let elements = self.elements.borrow().clone();
            let gossip = Request::Gossip { elements };
            for peer in cx.peers() {
                cx.send(peer, &gossip);
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    run(MyNode::new)
}
