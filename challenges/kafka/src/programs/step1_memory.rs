//! Step 1: keep the logs in memory.
//!
//! **Wrong** with several nodes: each node has its own logs, so two nodes assign the same offset to different messages.

use std::collections::BTreeMap;

use glomers::prelude::*;

type Key = String;
type Offset = u64;
type Offsets = BTreeMap<Key, Offset>;
type Messages = BTreeMap<Key, Vec<(Offset, Value)>>;

#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    Send { key: Key, msg: Value },
    Poll { offsets: Offsets },
    CommitOffsets { offsets: Offsets },
    ListCommittedOffsets { keys: Vec<Key> },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    SendOk { offset: Offset },
    PollOk { msgs: Messages },
    CommitOffsetsOk,
    ListCommittedOffsetsOk { offsets: Offsets },
}

#[derive(Default)]
pub struct MyNode {
    pub logs: RefCell<BTreeMap<Key, Vec<Value>>>,
    committed: RefCell<Offsets>,
}

impl Node for MyNode {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Send { key, msg } => Reply::SendOk {
                offset: self.produce(key, msg, cx).await?,
            },
            Request::Poll { offsets } => {
                let mut msgs = self.poll(offsets, cx).await?;
                // Maelstrom's checker crashes if every poll of some key returns an empty list.
                msgs.retain(|_, messages| !messages.is_empty());
                Reply::PollOk { msgs }
            }
            Request::CommitOffsets { offsets } => {
                self.commit(offsets, cx).await?;
                Reply::CommitOffsetsOk
            }
            Request::ListCommittedOffsets { keys } => Reply::ListCommittedOffsetsOk {
                offsets: self.list_committed(keys, cx).await?,
            },
        })
    }
}

impl MyNode {
    pub fn new(_cx: &Context) -> MyNode {
        MyNode::default()
    }

    /// Appends a message to a log, and returns its offset.
    async fn produce(&self, key: Key, msg: Value, _cx: &Context) -> Result<Offset> {
        let mut logs = self.logs.borrow_mut();
        let log = logs.entry(key).or_default();
        log.push(msg);
        Ok(log.len() as Offset - 1)
    }

    /// Returns the messages of each log, from the given offset on.
    async fn poll(&self, offsets: Offsets, _cx: &Context) -> Result<Messages> {
        let logs = self.logs.borrow();
        let mut found = Messages::new();
        for (key, from) in offsets {
            if let Some(log) = logs.get(&key) {
                found.insert(key, messages_from(log, from));
            }
        }
        Ok(found)
    }

    /// Records a consumer's progress. The greater offset wins.
    async fn commit(&self, offsets: Offsets, _cx: &Context) -> Result<()> {
        let mut committed = self.committed.borrow_mut();
        for (key, offset) in offsets {
            let greatest = committed.entry(key).or_default();
            *greatest = offset.max(*greatest);
        }
        Ok(())
    }

    /// Returns the committed offset of each key that has one.
    async fn list_committed(&self, keys: Vec<Key>, _cx: &Context) -> Result<Offsets> {
        let committed = self.committed.borrow();
        let mut offsets = Offsets::new();
        for key in keys {
            if let Some(&offset) = committed.get(&key) {
                offsets.insert(key, offset);
            }
        }
        Ok(offsets)
    }
}

/// Returns the `(offset, message)` pairs of a log, from an offset on.
fn messages_from(log: &[Value], from: Offset) -> Vec<(Offset, Value)> {
    (0..).zip(log.iter().cloned()).skip(from as usize).collect()
}
