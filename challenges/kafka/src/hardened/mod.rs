//! The hardened (fault-tolerant) solution. A client's message is committed only after all in-sync replicas of its
//! shard have it on their disks, and so is a consumer's offset. Both survive the crash of all nodes, and by default the
//! loss of any minority of the disks. Maelstrom's lin-kv service stores the current leader and replicas of each shard.
//!
//! The lesson's second page, `challenges/kafka/FAILOVER.md`, builds the same design in one file, without a disk. Read that first.
//!
//! # The path of a `send`
//!
//! ```text
//! client ── send ──▶ any node ── batch ──▶ leader (appends to the journal) ── batches ──▶ all nodes
//! ```
//!
//! 1. `handle` in this file passes the request to `send` in `handlers.rs`, which waits for the message's offset.
//! 2. `submit` in `broker/clients.rs` queues the message for the leader of its key.
//! 3. `flush_output` in `driver.rs` sends each batch when it is due, and `receive` passes it to the receiver's broker.
//! 4. The leader appends the message in `on_forwarded_requests`, and the followers store it in `on_append_entries`. Both
//!    are in `broker/incoming.rs`. If the first node is the leader, it appends the message without a batch.
//! 5. Once the first node knows that the entry is committed, `reply_to_clients` in `broker/mod.rs` wakes `send`.
//!
//! # Where each idea lives
//!
//! | idea | what happens | where |
//! |---|---|---|
//! | replication | The leader commits what all in-sync replicas have. | `raise_high_water_mark` in `shard/leader.rs` |
//! | durability | The node stores its changes, which the runtime syncs before any message leaves. | `flush_output` in `driver.rs` |
//! | restart | The node gets a new incarnation, and is a follower with its stored journals. | `replay` in `shard/durable.rs` |
//! | lost disk | The node is a new member. | `register` in `registration/mod.rs` |
//! | | Its peers send it everything again. | `on_new_incarnation` in `broker/incoming.rs` |
//! | | Each leader drops the old member, and lets the new one join. | `review_in_sync` in `broker/membership.rs` |
//! | wrong directory | A restarted node asks lin-kv and its peers what they have seen of its disk. | `admit` in `registration/mod.rs` |
//! | slow node | A peer lags if it is much slower than a quorum. | `review_peers` in `broker/detector.rs` |
//! | takeover | An in-sync follower proposes itself as the leader. | `take_over` in `broker/membership.rs` |
//! | | lin-kv accepts only one proposal for each version. | `propose` in `leadership.rs` |
//! | fencing | Followers refuse the entries of a deposed leader. | `on_append_entries` in `broker/incoming.rs` |
//! | | The deposed leader becomes a follower. | `adopt` in `shard/mod.rs` |
//! | | Each follower truncates what the new leader lacks. | `append_from_leader` in `shard/follower.rs` |
//!
//! # Terms
//!
//! All modules use these terms.
//!
//! | term | meaning |
//! |---|---|
//! | broker | A node's logic: a state machine without I/O. [`Kafka`] connects it to timers, the disk, the network and lin-kv. |
//! | batch | A message between two nodes. It carries everything that is pending for its receiver. |
//! | shard | A group of keys that have the same leader. Kafka calls it a partition. |
//! | journal | The replicated sequence of a shard's messages and consumer offsets, for all of its keys. |
//! | high-water mark | The number of committed entries in a journal. |
//! | tail | The entries above the high-water mark. A takeover may truncate them. |
//! | incarnation | One run of a node's process. Incarnations are numbered from 1, and 0 means "not known yet". |
//! | member | A node with one of its disks. A node that has lost its disk is a different member. |
//! | mark, witness | The state of a disk when its node sent a batch, and a peer that has stored such a mark. |
//! | in-sync replica | A member that must store each entry before it is committed. Only such a member can become leader. |
//! | leadership record | The value in lin-kv that names a shard's leader and its in-sync replicas. |
//! | version, epoch | The number of changes to a leadership record, and the number of changes of its leader. |
//! | quorum delay | How long a quorum takes to answer a node. The node's *lag limit* is 600 ms plus twice that, plus any backoff. |
//! | proposal | A compare-and-set on a leadership record. A node *adopts* a record when it starts to act on it. |
//!
//! A node classifies each member by its acknowledgements:
//!
//! | term | meaning | consequence |
//! |---|---|---|
//! | suspected | An acknowledgement is 300 ms overdue. | Requests that need the member are held back. |
//! | lagging | It takes longer than the lag limit to answer. | It is dropped or deposed. It may still have its data. |
//! | restarted | Its node has a later incarnation. | It is deposed, and may take over again. |
//! | lost | Its node has a later disk. | It is dropped. |
//! | prompt | It is neither lagging nor lost. | It may lead, and be in sync if it has caught up. |
//! | steady | It has not lagged for 5 s. | It may join a shard that could commit without it. |
//!
//! # Reading order
//!
//! After the path of a `send`, read the modules from the bottom up:
//!
//! 1. `leadership` and `placement`: the leader and the in-sync replicas of each shard, and their initial assignment;
//! 2. `journal` and `requests`: the entries of a shard, and the requests that are waiting to be committed;
//! 3. `wire`: the format of messages between nodes;
//! 4. `shard`: replication, on the leader and on the followers;
//! 5. `link`, `window` and `congestion`: batching, round trips, and the limits on data in flight;
//! 6. `broker`: the state machine that combines one node's shards with its links to other nodes;
//! 7. `records`, `witness` and `registration`: what a node stores, and how it learns who it is;
//! 8. `handlers`, `driver` and `startup`: the node's I/O.

pub(crate) mod broker;
mod congestion;
mod driver;
mod handlers;
pub(crate) mod journal;
pub(crate) mod leadership;
pub(crate) mod link;
pub(crate) mod placement;
mod records;
pub(crate) mod registration;
pub(crate) mod requests;
pub(crate) mod settings;
pub(crate) mod shard;
mod startup;
mod throttle;
pub(crate) mod window;
pub(crate) mod wire;
mod witness;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::hardened::broker::Broker;
use crate::hardened::registration::Registrar;
use crate::hardened::throttle::Throttle;
use crate::hardened::wire::Batch;
use crate::hardened::witness::Testimony;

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
enum Message<'a> {
    Batch(&'a Batch),
    Restarted { token: u32 },
    Testimony(Testimony),
}

/// A node of the cluster. It performs the I/O for its broker.
pub(crate) struct Kafka {
    broker: RefCell<Broker>,
    registrar: Registrar,
    /// How many changes to its shards this incarnation has stored.
    change_count: Cell<u64>,
    /// Notified when the broker has started.
    start_signal: Notify,
    /// Notified when the timer task must wake up earlier than `timer_deadline`.
    timer_signal: Notify,
    /// The time at which the timer task will wake up, or `None` while the task is not sleeping.
    timer_deadline: Cell<Option<Instant>>,
    /// Notified when the broker has a proposal to submit to lin-kv.
    proposal_signal: Notify,
    report_throttle: RefCell<Throttle>,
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
