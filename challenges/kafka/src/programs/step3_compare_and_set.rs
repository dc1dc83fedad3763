//! Step 3: keep the logs and the committed offsets in lin-kv, and change them with compare-and-set. This solves
//! challenge 5b.
//!
//! A `send` needs at least two round trips to lin-kv. A `poll` needs one per log, and a commit two per log.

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
pub struct MyNode {}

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
    async fn produce(&self, key: Key, msg: Value, cx: &Context) -> Result<Offset> {
        let append = |log: Option<Vec<Value>>| {
            let mut log = log.unwrap_or_default();
            log.push(msg.clone());
            log
        };
        let log = cx.lin_kv().update(&key, append).await?;
        Ok(log.len() as Offset - 1)
    }

    /// Returns the messages of each log, from the given offset on.
    async fn poll(&self, offsets: Offsets, cx: &Context) -> Result<Messages> {
        let mut found = Messages::new();
        for (key, from) in offsets {
            let log: Vec<Value> = cx.lin_kv().read(&key).await?.unwrap_or_default();
            found.insert(key, messages_from(&log, from));
        }
        Ok(found)
    }

    /// Records a consumer's progress in lin-kv. The greater offset wins.
    async fn commit(&self, offsets: Offsets, cx: &Context) -> Result<()> {
        for (key, offset) in offsets {
            let greatest = |stored: Option<Offset>| offset.max(stored.unwrap_or(0));
            cx.lin_kv().update(("committed", &key), greatest).await?;
        }
        Ok(())
    }

    /// Returns the committed offset of each key that has one.
    async fn list_committed(&self, keys: Vec<Key>, cx: &Context) -> Result<Offsets> {
        let mut offsets = Offsets::new();
        for key in keys {
            if let Some(offset) = cx.lin_kv().read(("committed", &key)).await? {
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
