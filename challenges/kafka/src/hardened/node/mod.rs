//! The node: the messages that it accepts, and where each one goes. Its [`driver`] performs the broker's I/O, and
//! [`display`] reports what the broker is doing.

pub(crate) mod display;
mod driver;
pub(crate) mod throttle;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registrar;
use crate::hardened::disk::witness::Testimony;
use crate::hardened::network::wire::Batch;
use crate::hardened::node::throttle::Throttle;

/// A request from a client or from another node.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Request {
    Send {
        key: Rc<str>,
        msg: ExactJson,
    },
    Poll {
        offsets: BTreeMap<Rc<str>, u64>,
    },
    CommitOffsets {
        offsets: BTreeMap<Rc<str>, u64>,
    },
    ListCommittedOffsets {
        keys: Vec<Rc<str>>,
    },
    /// A message from another node.
    Batch(Box<Batch>),
    /// A restarted peer asks what this node has seen of its disk.
    Restarted {
        token: u32,
    },
    /// The answer to that.
    Testimony(Testimony),
}

/// The replies to clients.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Reply {
    SendOk {
        offset: u64,
    },
    PollOk {
        msgs: BTreeMap<Rc<str>, Vec<(u64, ExactJson)>>,
    },
    CommitOffsetsOk,
    ListCommittedOffsetsOk {
        offsets: BTreeMap<Rc<str>, u64>,
    },
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Message<'a> {
    Batch(&'a Batch),
    Restarted { token: u32 },
    Testimony(Testimony),
}

/// A node of the cluster. It performs the I/O for its broker.
pub(crate) struct Kafka {
    pub(super) broker: RefCell<Broker>,
    pub(super) registrar: Registrar,
    /// How many changes to its shards this incarnation has stored.
    pub(super) change_count: Cell<u64>,
    /// Notified when the broker has started.
    pub(super) start_signal: Notify,
    /// Notified when the timer task must wake up earlier than `timer_deadline`.
    pub(super) timer_signal: Notify,
    /// The time at which the timer task will wake up, or `None` while the task is not sleeping.
    pub(super) timer_deadline: Cell<Option<Instant>>,
    /// Notified when the broker has a proposal to submit to lin-kv.
    pub(super) proposal_signal: Notify,
    pub(super) report_throttle: RefCell<Throttle>,
}

impl Node for Kafka {
    type Request = Request;
    /// A batch from another node gets no reply (`None`), because the acknowledgement is piggybacked on the next batch
    /// in the other direction.
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = match request {
            Request::Send { key, msg } => self.send(key, msg, cx).await?,
            Request::Poll { offsets } => self.poll(&offsets).await?,
            Request::CommitOffsets { offsets } => self.commit_offsets(offsets, cx).await?,
            Request::ListCommittedOffsets { keys } => self.list_committed_offsets(keys, cx).await?,
            Request::Batch(batch) => {
                self.receive(*batch, cx).await?;
                return Ok(None);
            }
            Request::Restarted { token } => {
                if let Some(testimony) = self.registrar.testify(sender_index(cx)?, token) {
                    cx.send(cx.sender(), &Message::Testimony(testimony));
                }
                return Ok(None);
            }
            Request::Testimony(testimony) => {
                self.registrar
                    .on_testimony(cx, sender_index(cx)?, testimony);
                return Ok(None);
            }
        };
        Ok(Some(reply))
    }

    async fn background(&self, cx: &Context) {
        if cx.peers().is_empty() {
            return;
        }
        cx.wait_for_cluster().await;
        let run_broker = async {
            self.start(cx).await;
            tokio::join!(biased; self.run_timers(cx), self.run_proposals(cx));
        };
        tokio::join!(biased; run_broker, self.registrar.ask_witnesses(cx));
    }
}

/// Returns the index of the node that sent the current message.
fn sender_index(cx: &Context) -> Result<usize> {
    cx.index_of(cx.sender())
        .ok_or_else(|| Error::abort("only brokers send this type of message"))
}
