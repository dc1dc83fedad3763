//! The simple solution with a journal. A node stores each write that it applies, so all nodes may crash at once.
//!
//! A restarted node cannot know what its peers have, so it sends them all its registers. A snapshot replaces the journal
//! when that has grown. A node that loses its disk is not refilled.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The time between batches. At 100 ms, a node sends each peer at most 10 new batches per second, regardless of the
/// load. A shorter round makes reads fresher, but leaves more batches to retry during a partition.
const ROUND: Duration = Duration::from_millis(100);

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
    latest: RefCell<BTreeMap<Key, Write>>,
    /// The writes that this node has made since its last batch. If the node wrote a register several times, only the
    /// last write is kept.
    unsent: RefCell<BTreeMap<Key, Write>>,
    /// The greatest time in any timestamp that this node has created or received, in microseconds since the Unix epoch.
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
                self.apply(writes, cx);
                Reply::ReplicateOk
            }
        })
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(ROUND).await;
            self.replicate(cx);
            if cx.is_snapshot_due() {
                cx.store_snapshot(self.latest.borrow().values());
            }
        }
    }
}

impl MyNode {
    /// Replays the journal, and puts all registers into the first batch.
    pub fn new(cx: &Context) -> Result<MyNode> {
        let node = MyNode::default();
        for write in cx.recover::<Write>()? {
            node.clock.update(|time| time.max(write.timestamp.time));
            node.latest.borrow_mut().insert(write.key, write);
        }
        node.unsent.replace(node.latest.borrow().clone());
        Ok(node)
    }

    /// Executes a transaction, and fills in the values of its reads.
    fn execute(&self, txn: &mut [MicroOp], cx: &Context) {
        let timestamp = self.next_timestamp(cx);
        let mut latest = self.latest.borrow_mut();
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
                    cx.store(&write);
                    latest.insert(*key, write.clone());
                    self.unsent.borrow_mut().insert(*key, write);
                }
            }
        }
    }

    /// Returns a timestamp greater than any that this node has seen. That alone is enough for isolation. The timestamp
    /// is also never behind the wall clock, so that the most recent write wins even after a partition.
    fn next_timestamp(&self, cx: &Context) -> Timestamp {
        let wall_clock = cx.wall_clock().as_micros() as u64;
        let time = wall_clock.max(self.clock.get() + 1);
        self.clock.set(time);
        Timestamp {
            time,
            node: cx.id().into(),
        }
    }

    /// Sends this round's writes to all other nodes. `deliver` retries until it gets a reply.
    fn replicate(&self, cx: &Context) {
        let writes: Vec<Write> = self.unsent.take().into_values().collect();
        if writes.is_empty() {
            return;
        }
        for peer in cx.peers() {
            let writes = writes.clone();
            cx.deliver(peer, Request::Replicate { writes });
        }
    }

    /// Applies another node's writes. Skips a write if its register already holds a later write.
    fn apply(&self, writes: Vec<Write>, cx: &Context) {
        let mut latest = self.latest.borrow_mut();
        for write in writes {
            self.clock.update(|time| time.max(write.timestamp.time));
            let stored = latest.get(&write.key);
            if stored.is_none_or(|stored| stored.timestamp < write.timestamp) {
                cx.store(&write);
                latest.insert(write.key, write);
            }
        }
    }
}
