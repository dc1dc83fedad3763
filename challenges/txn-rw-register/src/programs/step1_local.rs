//! Step 1: execute transactions on the node's own registers, and replicate nothing. This solves 6a.
//!
//! **Wrong** with several nodes: a node never sees the writes of another node.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// The name of a register.
type Key = i64;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: Vec<MicroOp> },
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
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Executes a transaction, and fills in the values of its reads.
    fn execute(&self, txn: &mut [MicroOp], _cx: &Context) {
        let mut registers = self.registers.borrow_mut();
        for MicroOp(function, key, value) in txn {
            match function {
                Function::Read => *value = registers.get(key).copied().flatten(),
                Function::Write => {
                    registers.insert(*key, *value);
                }
            }
        }
    }
}
