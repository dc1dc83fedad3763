//! Step 2: optimistic concurrency control. All lists are stored under one key in lin-kv, and a transaction commits with
//! one compare-and-set.
//!
//! This is correct, but each transaction transfers the whole database, and any two concurrent writers conflict.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// How many times a node tries to commit before it replies with error 30 (`txn-conflict`).
const MAX_ATTEMPTS: u32 = 100;

/// Maps each list's key (as JSON text) to the list.
type Lists = BTreeMap<String, Vec<Value>>;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Txn { txn: Vec<MicroOp> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    TxnOk { txn: Vec<MicroOp> },
}

/// One read or append: `[function, key, value]`, such as `["r", 1, null]` or `["append", 1, 5]`.
#[derive(Clone, Serialize, Deserialize)]
pub struct MicroOp(Function, Value, Value);

#[derive(Clone, Serialize, Deserialize)]
enum Function {
    #[serde(rename = "r")]
    Read,
    #[serde(rename = "append")]
    Append,
}

#[derive(Default)]
pub struct MyNode {}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Txn { mut txn }: Request, cx: &Context) -> Result<Reply> {
        commit(&mut txn, cx).await?;
        Ok(Reply::TxnOk { txn })
    }
}

/// Commits a transaction, and fills in the results of its reads. Retries after a conflict, which has
/// no effect. Does not retry after a timeout, because the compare-and-set may have succeeded.
async fn commit(txn: &mut [MicroOp], cx: &Context) -> Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        match try_commit(txn, cx).await {
            Err(error) if error.code == ErrorCode::PreconditionFailed => {}
            outcome => return outcome,
        }
    }
    Err(Error::txn_conflict("too many conflicting commits"))
}

/// Makes one attempt to commit a transaction.
async fn try_commit(txn: &mut [MicroOp], cx: &Context) -> Result<()> {
    let store = cx.lin_kv();
    let old: Lists = store.read("lists").await?.unwrap_or_default();
    let mut new = old.clone();
    execute(txn, &mut new);
    if new == old {
        return Ok(());
    }
    store.compare_and_set_or_create("lists", old, new).await
}

/// Executes a transaction on a private copy of the lists.
fn execute(txn: &mut [MicroOp], lists: &mut Lists) {
    for MicroOp(function, key, value) in txn {
        let key = key.to_string();
        match function {
            Function::Read => *value = json!(lists.get(&key)),
            Function::Append => lists.entry(key).or_default().push(value.clone()),
        }
    }
}
