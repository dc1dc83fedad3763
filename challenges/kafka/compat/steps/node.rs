//! Kept only for backward compatibility. This is the node that runs a [`Step`].

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets};

/// The part of a node that differs between steps: where the logs are stored.
#[allow(
    async_fn_in_trait,
    reason = "nodes are single-threaded, so the futures need no `Send` bound"
)]
pub trait Step: 'static {
    /// Appends a message to a log, and returns its offset. `logs` holds this node's in-memory logs.
    async fn send(&self, key: Key, msg: Value, logs: &Logs, cx: &Context) -> Result<u64>;

    /// Returns the messages of each requested log, starting at the given offset.
    async fn poll(&self, offsets: Offsets, logs: &Logs, cx: &Context) -> Result<MessagesByKey>;
}

/// A request from a client or another node. Clients never send `Copy` or `Logs`.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Request {
    Send {
        key: Key,
        msg: Value,
    },
    Poll {
        offsets: Offsets,
    },
    CommitOffsets {
        offsets: Offsets,
    },
    ListCommittedOffsets {
        keys: Vec<Key>,
    },
    /// Replicates consecutive messages of a log, starting at offset `from`.
    Copy {
        key: Key,
        from: u64,
        msgs: Vec<Value>,
    },
    /// Asks a node for all its logs.
    Logs,
}

/// A reply to a client or another node. Clients never receive `CopyOk` or `LogsOk`.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the workload")]
pub enum Reply {
    SendOk {
        offset: u64,
    },
    PollOk {
        msgs: MessagesByKey,
    },
    CommitOffsetsOk,
    ListCommittedOffsetsOk {
        offsets: Offsets,
    },
    /// Reports the length of this node's replica of the log.
    CopyOk {
        length: u64,
    },
    LogsOk {
        logs: BTreeMap<Key, Vec<Value>>,
    },
}

/// A node that delegates the storage of its logs to a [`Step`].
pub struct StepNode<S> {
    step: S,
    logs: Logs,
    /// The offsets that consumers have committed at this node. No step replicates these offsets, so a consumer that
    /// switches to another node starts over.
    committed: RefCell<Offsets>,
}

impl<S: Step> StepNode<S> {
    /// Creates a node with empty logs.
    pub fn new(step: S) -> Self {
        Self {
            step,
            logs: Logs::default(),
            committed: RefCell::default(),
        }
    }

    fn commit(&self, offsets: Offsets) {
        let mut committed = self.committed.borrow_mut();
        for (key, offset) in offsets {
            let highest_offset = committed.entry(key).or_default();
            *highest_offset = offset.max(*highest_offset);
        }
    }

    fn committed_offsets(&self, keys: Vec<Key>) -> Offsets {
        let committed = self.committed.borrow();
        keys.into_iter()
            .filter_map(|key| committed.get(&key).map(|offset| (key, *offset)))
            .collect()
    }
}

impl<S: Step> Node for StepNode<S> {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        let Self { step, logs, .. } = self;
        let reply = match request {
            Request::Send { key, msg } => Reply::SendOk {
                offset: step.send(key, msg, logs, cx).await?,
            },
            Request::Poll { offsets } => {
                let mut msgs = step.poll(offsets, logs, cx).await?;
                // Omit empty lists. Maelstrom's checker crashes if every poll of some key returns an empty list.
                msgs.retain(|_, messages| !messages.is_empty());
                Reply::PollOk { msgs }
            }
            Request::CommitOffsets { offsets } => {
                self.commit(offsets);
                Reply::CommitOffsetsOk
            }
            Request::ListCommittedOffsets { keys } => Reply::ListCommittedOffsetsOk {
                offsets: self.committed_offsets(keys),
            },
            Request::Copy { key, from, msgs } => {
                logs.store_messages(&key, from, msgs);
                Reply::CopyOk {
                    length: logs.length(&key),
                }
            }
            Request::Logs => Reply::LogsOk {
                logs: logs.snapshot(),
            },
        };
        logs.show(cx);
        Ok(reply)
    }
}
