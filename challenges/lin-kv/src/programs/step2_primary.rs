//! Step 2: one node, the primary, executes all operations.
//!
//! **Not fault tolerant**: the store is unavailable while the primary is unreachable, and is lost if the primary crashes.

use std::collections::BTreeMap;

use glomers::prelude::*;

/// A map from each key, serialized as JSON, to its value.
type Store = BTreeMap<String, Value>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Read { key: Value },
    Write { key: Value, value: Value },
    Cas { key: Value, from: Value, to: Value },
    Forward { operation: Operation },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    ReadOk { value: Value },
    WriteOk,
    CasOk,
}

/// A client's request, in a form that a node can pass on to another node.
#[derive(Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Operation {
    Read { key: Value },
    Write { key: Value, value: Value },
    Cas { key: Value, from: Value, to: Value },
}

/// Executes an operation on one replica of the store.
fn apply(operation: &Operation, store: &mut Store) -> Result<Reply> {
    let missing = || Error::key_does_not_exist("this key was never written");
    match operation {
        Operation::Read { key } => {
            let value = store.get(&key.to_string()).ok_or_else(missing)?.clone();
            Ok(Reply::ReadOk { value })
        }
        Operation::Write { key, value } => {
            store.insert(key.to_string(), value.clone());
            Ok(Reply::WriteOk)
        }
        Operation::Cas { key, from, to } => {
            let value = store.get_mut(&key.to_string()).ok_or_else(missing)?;
            if value != from {
                return Err(Error::precondition_failed(format!("the value is {value}")));
            }
            *value = to.clone();
            Ok(Reply::CasOk)
        }
    }
}

#[derive(Default)]
pub struct MyNode {
    store: RefCell<Store>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        match request {
            Request::Read { key } => self.submit(Operation::Read { key }, cx).await,
            Request::Write { key, value } => self.submit(Operation::Write { key, value }, cx).await,
            Request::Cas { key, from, to } => {
                self.submit(Operation::Cas { key, from, to }, cx).await
            }
            Request::Forward { operation } => apply(&operation, &mut self.store.borrow_mut()),
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Applies a client's operation if this node is the primary, and otherwise forwards it.
    async fn submit(&self, operation: Operation, cx: &Context) -> Result<Reply> {
        let primary = &*cx.nodes()[0];
        if primary == cx.id() {
            apply(&operation, &mut self.store.borrow_mut())
        } else {
            cx.call(primary, &Request::Forward { operation }).await
        }
    }
}
