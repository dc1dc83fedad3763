//! Step 2: replicate each write in its own message.
//!
//! **Wrong**: other nodes can see part of a transaction, including values that the transaction later overwrites.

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

/// The value that a transaction wrote to a register.
#[derive(Clone, Serialize, Deserialize)]
pub struct Write {
    pub key: Key,
    pub value: Option<i64>,
}

#[derive(Default)]
pub struct MyNode {
    /// The value of each register that has been written.
    pub registers: RefCell<BTreeMap<Key, Option<i64>>>,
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
        let mut registers = self.registers.borrow_mut();
        for MicroOp(function, key, value) in txn {
            match function {
                Function::Read => *value = registers.get(key).copied().flatten(),
                Function::Write => {
                    registers.insert(*key, *value);
                    let write = Write {
                        key: *key,
                        value: *value,
                    };
                    self.replicate(vec![write], cx);
                }
            }
        }
    }

    /// Sends writes to all other nodes. `deliver` retries until it gets a reply.
    fn replicate(&self, writes: Vec<Write>, cx: &Context) {
        for peer in cx.peers() {
            let writes = writes.clone();
            cx.deliver(peer, Request::Replicate { writes });
        }
    }

    /// Applies another node's writes.
    fn apply(&self, writes: Vec<Write>) {
        let mut registers = self.registers.borrow_mut();
        for write in writes {
            registers.insert(write.key, write.value);
        }
    }
}
