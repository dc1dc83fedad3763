//! The hardened solution, which is step 6 of the lesson in the README. It uses the [`raft`] crate, which persists its log
//! and serves reads without appending them to the log.
//!
//! The `raft` crate applies each log entry exactly once on every node, in log order. This file only dispatches
//! requests. A change (a write or a compare-and-set) is appended to the log. A read waits until this node has applied
//! the log up to the *read index*, which the leader supplies.

mod registers;

use std::time::Duration;

use glomers::ExactJson;
use glomers::prelude::*;
use raft::{Message, Options, Replica};

use crate::hardened::registers::{Change, Registers};

/// The default time limit for a request, after which the node replies with an error. The limit is just under one
/// second, which is the shortest timeout that Maelstrom's clients use. (They wait for ten times the network latency if
/// that is longer.)
pub const REQUEST_TIMEOUT: Duration = Duration::from_millis(900);

/// A request from a client, or a message from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the workload specifies these fields")]
pub enum Request {
    /// Reads the value of a key.
    Read { key: ExactJson },
    /// Sets the value of a key.
    Write { key: ExactJson, value: ExactJson },
    /// Sets the value of a key to `to` if the current value is `from`.
    Cas {
        key: ExactJson,
        from: ExactJson,
        to: ExactJson,
    },
    /// A message between replicas.
    Raft(Message<Registers>),
}

/// The reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the workload specifies these fields")]
pub enum Reply {
    /// The value of the key.
    ReadOk { value: ExactJson },
    /// The write succeeded.
    WriteOk {},
    /// The compare-and-set succeeded.
    CasOk {},
}

/// A node of the store.
pub struct LinKv(Replica<Registers>);

impl LinKv {
    /// Creates the node from the contents of its disk.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk cannot be read or its contents are damaged.
    pub fn new(cx: &Context, options: Options) -> Result<Self> {
        Ok(Self(Replica::new(cx, options)?))
    }

    /// Submits a change to the log and waits for its result. After a timeout the outcome is unknown, and submitting the
    /// change again could apply it twice. This method therefore does not retry, and the client gets an indefinite
    /// error.
    async fn apply_change(&self, change: Change) -> Result<()> {
        Ok(self.0.execute(change).await??)
    }
}

impl Node for LinKv {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Read { key } => {
                let value = self.0.read(|registers| registers.read(&key)).await??;
                Reply::ReadOk { value }
            }
            Request::Write { key, value } => {
                self.apply_change(Change::Write { key, value }).await?;
                Reply::WriteOk {}
            }
            Request::Cas { key, from, to } => {
                self.apply_change(Change::Cas { key, from, to }).await?;
                Reply::CasOk {}
            }
            Request::Raft(message) => {
                cx.refuse_clients()?;
                self.0.receive(cx.sender(), message);
                return Ok(None);
            }
        };
        Ok(Some(reply))
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.0.run(cx).await;
    }
}
