//! The hardened (fault-tolerant) solution. A client's message is committed only after all in-sync replicas of its
//! shard have it on their disks, and so is a consumer's offset. Both survive the crash of all nodes, and by default the
//! loss of any minority of the disks. Maelstrom's lin-kv service stores the current leader and replicas of each shard.
//!
//! The lesson's second page, `challenges/kafka/FAILOVER.md`, builds the same design in one file, without a disk. Read that first.
//!
//! The diagram shows the path of a client's `send` request:
//!
//! ```text
//! client ── send ──▶ any node ── batch ──▶ leader (appends to the journal) ── batches ──▶ all nodes
//! ```
//!
//! # Where each idea lives
//!
//! | idea | what happens | where |
//! |---|---|---|
//! | replication | The leader commits what all in-sync replicas have. | `raise_high_water_mark` in `shard/leader.rs` |
//! | durability | The node stores its changes, which the runtime syncs before any message leaves. | `flush_output` in this file |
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
//! 1. `leadership` and `placement`: the leader and the in-sync replicas of each shard, and their initial assignment;
//! 2. `journal` and `requests`: the entries of a shard, and the requests that are waiting to be committed;
//! 3. `wire`: the format of messages between nodes;
//! 4. `shard`: replication, on the leader and on the followers;
//! 5. `link`, `window` and `congestion`: batching, round trips, and the limits on data in flight;
//! 6. `broker`: the state machine that combines one node's shards with its links to other nodes;
//! 7. `records`, `witness` and `registration`: what a node stores, and how it learns who it is;
//! 8. this file: the node's I/O.

pub(crate) mod broker;
mod congestion;
pub(crate) mod journal;
pub(crate) mod leadership;
pub(crate) mod link;
pub(crate) mod placement;
mod records;
pub(crate) mod registration;
pub(crate) mod requests;
pub(crate) mod settings;
pub(crate) mod shard;
mod throttle;
pub(crate) mod window;
pub(crate) mod wire;
mod witness;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::rc::Rc;

use glomers::ExactJson;
use glomers::prelude::*;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::journal::Payload;
use crate::hardened::records::Record;
use crate::hardened::registration::{Registrar, Registration};
use crate::hardened::throttle::Throttle;
use crate::hardened::wire::Batch;
use crate::hardened::witness::Testimony;

/// How long a write waits for the key's leader to become reachable. After that, the write is withdrawn.
const LEADER_WAIT_TIMEOUT: Duration = Duration::from_millis(900);

/// How long a write waits to be committed. After that, the node reports the outcome as unknown. The clients' own
/// timeout is slightly longer.
const WRITE_TIMEOUT: Duration = Duration::from_secs(4);

/// How long a node waits before it retries a failed registration. On every start, a node registers in lin-kv to get a
/// new incarnation number.
const REGISTRATION_RETRY_DELAY: Duration = Duration::from_secs(1);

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

impl Kafka {
    /// Creates a node with the journals on its disk.
    pub(crate) fn open(cx: &Context, settings: Settings) -> Result<Self> {
        let nodes = cx.nodes();
        settings
            .check(nodes.len())
            .map_err(Error::malformed_request)?;
        let own_index = cx
            .index_of(cx.id())
            .expect("the node list contains this node");
        let mut broker = Broker::new(own_index, nodes.len(), settings);
        let is_single_node = nodes.len() == 1;
        let registrar = records::recover(cx, &mut broker)?;
        let node = Self {
            broker: RefCell::new(broker),
            registrar,
            change_count: Cell::new(0),
            start_signal: Notify::new(),
            timer_signal: Notify::new(),
            timer_deadline: Cell::new(None),
            proposal_signal: Notify::new(),
            report_throttle: RefCell::new(Throttle::new(Instant::now())),
        };
        if is_single_node {
            // Without peers, the disk alone can number the incarnations.
            node.start_broker(node.registrar.next_on_disk(), cx);
        }
        Ok(node)
    }

    async fn send(&self, key: Rc<str>, msg: ExactJson, cx: &Context) -> Result<Reply> {
        let offsets = self.write(vec![(key, Payload::Msg(msg))], cx).await?;
        Ok(Reply::SendOk { offset: offsets[0] })
    }

    async fn poll(&self, offsets: &BTreeMap<Rc<str>, u64>) -> Result<Reply> {
        timeout(LEADER_WAIT_TIMEOUT, self.registrar.wait_for_own_disk())
            .await
            .map_err(|_| {
                Error::temporarily_unavailable(
                    "this node has just started, and does not know yet whether its data is from this cluster",
                )
            })?;
        let msgs = self.broker.borrow().poll(offsets);
        Ok(Reply::PollOk { msgs })
    }

    async fn commit_offsets(&self, offsets: BTreeMap<Rc<str>, u64>, cx: &Context) -> Result<Reply> {
        // An offset that is not above the committed one changes nothing, so it needs no entry. Until the broker has
        // started, its offsets may be those of another cluster.
        let entries = offsets
            .into_iter()
            .filter(|(key, offset)| {
                let broker = self.broker.borrow();
                !broker.is_started() || broker.committed_offset(key) < Some(*offset)
            })
            .map(|(key, offset)| (key, Payload::Consumed(offset)))
            .collect();
        // The error is never definite, because other shards may have stored their keys. Besides, Maelstrom's client
        // would go on after a definite error, and skip the messages that it has just polled.
        self.write(entries, cx)
            .await
            .map_err(|_| Error::timeout("too few replicas answer; some offsets may be stored"))?;
        Ok(Reply::CommitOffsetsOk)
    }

    /// A restarted node first catches up with the keys' shards, because a consumer that is given no offset, or an old one,
    /// processes messages again.
    async fn list_committed_offsets(&self, keys: Vec<Rc<str>>, cx: &Context) -> Result<Reply> {
        let unavailable = || {
            Error::temporarily_unavailable(
                "this node has just started, and may lack offsets that were committed",
            )
        };
        timeout(LEADER_WAIT_TIMEOUT, self.wait_for_start())
            .await
            .map_err(|_| unavailable())?;
        let unconfirmed = self.broker.borrow().keys_of_unconfirmed_shards(&keys);
        if !unconfirmed.is_empty() {
            let barriers = unconfirmed.into_iter().map(|key| (key, Payload::Barrier));
            self.write(barriers.collect(), cx)
                .await
                .map_err(|_| unavailable())?;
        }
        let broker = self.broker.borrow();
        let offsets = keys
            .into_iter()
            .filter_map(|key| broker.committed_offset(&key).map(|offset| (key, offset)))
            .collect();
        Ok(Reply::ListCommittedOffsetsOk { offsets })
    }

    /// Appends entries to the journals of their keys, and returns their offsets once all are committed. A definite
    /// error means that at least one entry was not stored.
    async fn write(&self, entries: Vec<(Rc<str>, Payload)>, cx: &Context) -> Result<Vec<u64>> {
        let now = Instant::now();
        let (tickets, receivers): (Vec<_>, Vec<_>) = self.update_broker(cx, |broker| {
            entries
                .into_iter()
                .map(|(key, payload)| broker.submit(key, payload, now))
                .unzip()
        });
        let mut offsets = pin!(receive_all(receivers));
        if let Ok(result) = timeout(LEADER_WAIT_TIMEOUT, &mut offsets).await {
            return result;
        }
        // Withdraw the entries that have not been passed to their leader yet. If there are none, all may still be
        // committed, so keep waiting.
        let mut is_withdrawn = false;
        for ticket in tickets {
            is_withdrawn |= self.broker.borrow_mut().withdraw(ticket);
        }
        if is_withdrawn {
            let text = "the key's leader or its replicas cannot be reached; nothing was stored";
            return Err(Error::temporarily_unavailable(text));
        }
        timeout_at(now + WRITE_TIMEOUT, offsets)
            .await
            .map_err(|_| Error::timeout("sent to replicas that do not answer"))?
    }

    /// Lets a handler change the broker, and sends the resulting output.
    ///
    /// Stops the node if the broker panics, because one of its invariants is then broken. The runtime does that only
    /// for the background task. After a handler's panic, it would let the node go on acknowledging writes.
    fn update_broker<T>(&self, cx: &Context, update: impl FnOnce(&mut Broker) -> T) -> T {
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            let result = update(&mut self.broker.borrow_mut());
            self.flush_output(cx);
            result
        }));
        outcome.unwrap_or_else(|panic| {
            let text = format!("a message from {} revealed a broken invariant", cx.sender());
            cx.fail(Error::crash(text));
            // The runtime logs the panic's message.
            resume_unwind(panic)
        })
    }

    /// Stores the broker's changes, and sends every batch that is due. Also wakes the timer task and the proposal task
    /// if they have new work.
    fn flush_output(&self, cx: &Context) {
        let mut broker = self.broker.borrow_mut();
        let now = Instant::now();
        for change in broker.take_changes() {
            cx.store(&Record::Shard(change));
            self.change_count.update(|count| count + 1);
        }
        for (node, mut batch) in broker.take_due_batches(now) {
            if !self.registrar.may_talk_to(node) {
                continue;
            }
            // If the test harness is visualizing this run, it labels the batch with the text in the field `word`.
            batch.word = cx.is_watched().then(|| batch.describe());
            batch.disk = Some((self.registrar.disk_id(), self.change_count.get()));
            cx.send(&cx.nodes()[node], &Message::Batch(&batch));
        }
        for event in broker.take_events() {
            cx.log(&event.describe(cx.nodes()));
        }
        if broker.has_proposal() {
            self.proposal_signal.notify_one();
        }
        // A node without peers runs no timer that would make up for a skipped report.
        if cx.peers().is_empty() || self.report_throttle.borrow_mut().take_token(now) {
            cx.show(|| broker.display_state(cx.nodes()));
        }
        let wake_at = broker.wake_at();
        if self.timer_deadline.get().is_some_and(|at| wake_at < at) {
            self.timer_signal.notify_one();
        }
    }

    /// Registers this incarnation and starts the broker.
    async fn start(&self, cx: &Context) {
        let records = self.broker.borrow().records();
        // With fewer peers, this node could commit nothing anyway. More may be down for good.
        let min_witnesses = self.broker.borrow().min_in_sync() - 1;
        let registration = loop {
            match self.registrar.register(cx, &records, min_witnesses).await {
                Ok(registration) => break registration,
                Err(e) => cx.log(&format!("lin-kv cannot register this incarnation: {e}")),
            }
            sleep(REGISTRATION_RETRY_DELAY).await;
        };
        self.start_broker(registration, cx);
    }

    fn start_broker(&self, registration: Registration, cx: &Context) {
        cx.store(&Record::Registration(registration));
        self.broker.borrow_mut().start(registration, Instant::now());
        self.start_signal.notify_waiters();
        self.flush_output(cx);
    }

    async fn wait_for_start(&self) {
        // No other task can run between the check and the start of the wait, so the notification cannot be missed.
        if !self.broker.borrow().is_started() {
            self.start_signal.notified().await;
        }
    }

    /// Fires the broker's timers.
    async fn run_timers(&self, cx: &Context) {
        loop {
            let wake_at = self.broker.borrow().wake_at();
            self.timer_deadline.set(Some(wake_at));
            tokio::select! {
                biased;
                () = sleep_until(wake_at) => {}
                () = self.timer_signal.notified() => {}
            }
            self.timer_deadline.set(None);
            self.broker.borrow_mut().handle_timers(Instant::now());
            self.flush_output(cx);
        }
    }

    /// Submits the broker's proposals to lin-kv, one at a time.
    async fn run_proposals(&self, cx: &Context) {
        loop {
            self.proposal_signal.notified().await;
            loop {
                let Some(proposal) = self.broker.borrow_mut().take_proposal() else {
                    break;
                };
                let outcome = leadership::propose(cx, &proposal).await;
                let mut broker = self.broker.borrow_mut();
                let now = Instant::now();
                match outcome {
                    Ok(leadership) => broker.on_proposal_decided(&proposal, leadership, now),
                    Err(e) => {
                        let shard = proposal.shard;
                        cx.log(&format!("lin-kv cannot change shard {shard}: {e}"));
                        broker.on_proposal_failed(&proposal, now);
                    }
                }
                drop(broker);
                self.flush_output(cx);
            }
        }
    }

    async fn receive(&self, batch: Batch, cx: &Context) -> Result<()> {
        // A node with an old disk may wait for a long time, in which the sender may be given another directory.
        if self.registrar.has_new_disk() {
            self.wait_for_start().await;
        }
        let sender = sender_index(cx)?;
        if !self.broker.borrow().is_started() || !self.registrar.may_talk_to(sender) {
            return Ok(());
        }
        if let Some(mark) = batch.disk_mark()
            && self.registrar.remember(sender, mark)
        {
            cx.store(&Record::Peer(sender, mark));
        }
        self.update_broker(cx, |broker| broker.receive(sender, batch, Instant::now()));
        Ok(())
    }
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

/// Waits for the offsets of several requests.
async fn receive_all(receivers: Vec<oneshot::Receiver<u64>>) -> Result<Vec<u64>> {
    let mut offsets = Vec::new();
    for receiver in receivers {
        let offset = receiver
            .await
            .map_err(|_| Error::crash("the request was dropped"))?;
        offsets.push(offset);
    }
    Ok(offsets)
}
