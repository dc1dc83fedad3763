//! Step 1: store each list under its own key in lin-kv.
//!
//! **Wrong**: transactions are not atomic, so a reader may see only some of a transaction's appends.

use glomers::prelude::*;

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
        for MicroOp(function, key, value) in &mut txn {
            match function {
                Function::Read => *value = cx.lin_kv().read(key).await?.unwrap_or(Value::Null),
                Function::Append => append(key, value, cx).await?,
            }
        }
        Ok(Reply::TxnOk { txn })
    }
}

/// Appends an element to the list under `key`. Starts over if the list has changed since it was read.
async fn append(key: &Value, element: &Value, cx: &Context) -> Result<()> {
    let store = cx.lin_kv();
    loop {
        let old: Vec<Value> = store.read(key).await?.unwrap_or_default();
        let mut new = old.clone();
        new.push(element.clone());
        match store.compare_and_set_or_create(key, old, new).await {
            Err(error) if error.code == ErrorCode::PreconditionFailed => {}
            outcome => return outcome,
        }
    }
}
