//! Step 4: order transactions with a Lamport clock, and let the greatest timestamp win. This solves 6b and 6c.
//!
//! The clock counts transactions rather than time. After a partition, an old write from the busier side can therefore
//! overwrite a newer write from the other side.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The name of a register.
type Key = i64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
    Replicate { writes: Vec<Write> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: Vec<MicroOp> },
    ReplicateOk,
}

/// One read or write within a transaction. In JSON it is an array, such as `["r", 1, null]` or `["w", 1, 5]`.
#[derive(Serialize, Deserialize)]
pub struct MicroOp(Function, Key, Option<i64>);

#[derive(Serialize, Deserialize)]
enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "w")]
    Write,
}

/// A transaction's position in the order that all nodes agree on. Timestamps are compared by `time` first. If the times
/// are equal, the node ID breaks the tie.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Timestamp {
    time: u64,
    node: NodeId,
}

/// The value that a transaction wrote to a register.
#[derive(Clone, Serialize, Deserialize)]
pub struct Write {
    pub key: Key,
    pub value: Option<i64>,
    timestamp: Timestamp,
}

#[derive(Default)]
pub struct MyNode {
    /// The write with the greatest timestamp for each register.
    pub latest: RefCell<BTreeMap<Key, Write>>,
    /// The greatest time in any timestamp that this node has created or received.
    clock: Cell<u64>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Txn { mut txn } => {
                self.execute(&mut txn, cx);
                Reply::TxnOk { txn }
            }
            Request::Replicate { writes } => {
                cx.refuse_clients()?; // Fails unless the sender is a node.
                self.apply(writes);
                Reply::ReplicateOk
            }
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Executes a transaction, and fills in the values of its reads.
    fn execute(&self, txn: &mut [MicroOp], cx: &Context) {
        let timestamp = self.next_timestamp(cx);
        let mut latest = self.latest.borrow_mut();
        let mut write_set = BTreeMap::new();
        for MicroOp(function, key, value) in txn {
            match function {
                Function::Read => *value = latest.get(key).and_then(|write| write.value),
                Function::Write => {
                    // No stored timestamp is greater than `timestamp`, so this write always wins.
                    let write = Write {
                        key: *key,
                        value: *value,
                        timestamp: timestamp.clone(),
                    };
                    latest.insert(*key, write.clone());
                    write_set.insert(*key, write);
                }
            }
        }
        if !write_set.is_empty() {
            self.replicate(write_set.into_values().collect(), cx);
        }
    }

    /// Returns a timestamp greater than any that this node has seen.
    fn next_timestamp(&self, cx: &Context) -> Timestamp {
        let time = self.clock.get() + 1;
        self.clock.set(time);
        Timestamp {
            time,
            node: cx.id().into(),
        }
    }

    /// Sends writes to all other nodes. `deliver` retries until it gets a reply.
    fn replicate(&self, writes: Vec<Write>, cx: &Context) {
        for peer in cx.peers() {
            let writes = writes.clone();
            cx.deliver(peer, Request::Replicate { writes });
        }
    }

    /// Applies another node's writes. Skips a write if its register already holds a later write.
    fn apply(&self, writes: Vec<Write>) {
        let mut latest = self.latest.borrow_mut();
        for write in writes {
            self.clock.update(|time| time.max(write.timestamp.time));
            let stored = latest.get(&write.key);
            if stored.is_none_or(|stored| stored.timestamp < write.timestamp) {
                latest.insert(write.key, write);
            }
        }
    }
}
