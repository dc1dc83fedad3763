//! Step 1: every node has a replica of the store, and sends its changes to the other nodes in the background.
//!
//! **Wrong**: a node serves stale reads until a change reaches it.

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
    Replicate { key: Value, value: Value },
}

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    ReadOk { value: Value },
    WriteOk,
    CasOk,
    ReplicateOk,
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
            Request::Read { key } => self.submit(Operation::Read { key }, cx),
            Request::Write { key, value } => self.submit(Operation::Write { key, value }, cx),
            Request::Cas { key, from, to } => self.submit(Operation::Cas { key, from, to }, cx),
            Request::Replicate { key, value } => {
                self.store.borrow_mut().insert(key.to_string(), value);
                Ok(Reply::ReplicateOk)
            }
        }
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Applies a client's operation here, and sends any new value to the other nodes without waiting for them.
    fn submit(&self, operation: Operation, cx: &Context) -> Result<Reply> {
        let reply = apply(&operation, &mut self.store.borrow_mut())?;
        if let Operation::Write { key, value } | Operation::Cas { key, to: value, .. } = operation {
            for peer in cx.peers() {
                let key = key.clone();
                let value = value.clone();
                cx.deliver(peer, Request::Replicate { key, value });
            }
        }
        Ok(reply)
    }
}
