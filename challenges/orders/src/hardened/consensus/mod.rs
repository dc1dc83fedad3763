//! The Raft groups of one node. Each group replicates one shard.
//!
//! The groups share one log file, and their messages are batched. Each iteration of the event loop makes one synced
//! write to the log for all groups, and sends at most one message to each other node.

mod group;
mod layout;
mod movement;
mod storage;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use raft::{
    AdmissionState, Config, Envelope, Note, Outbound, Output as RaftOutput, Packet, Participant,
    Persistent, Raft, ReadId, Rpc, StartMode, Wal,
};
use rand::RngExt;
use tokio::sync::{Notify, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, sleep_until};

use self::group::{Group, SleepRequest};
use self::layout::Layout;
use self::movement::Movement;
use self::storage::{MergeResult, Recovered, take_log_entries};
use crate::Options;
use crate::hardened::archive::{Archive, NodeFiles};
use crate::hardened::placement::{Placement, Ranking};
use crate::hardened::replicas::{Replicas, no_replica_error};
use crate::hardened::shop::{Command, Order, OrderForm, Output, Shard, ShardId};

/// The interval at which all groups check their deadlines. It is half of Raft's heartbeat interval. The groups tick
/// together, so that all heartbeats for the same node travel in one message. A longer interval would delay heartbeats,
/// and a shorter interval would spread them over more messages.
const TICK_INTERVAL: Duration = Duration::from_millis(50);

/// A message from one node to another. It bundles the *packets* (Raft messages) of all groups that the two nodes share.
/// On the wire: `{"type": "raft", "packets": [[shard, packet], …]}`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Message {
    packets: Vec<(ShardId, Envelope<Command>)>,
    /// One *sleep request* for each inactive group that the sender leads. The request asks the receiver to put the
    /// group to sleep. A sleeping group pauses its heartbeats and timers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sleep: Vec<SleepRequest>,
    /// Acknowledgments of sleep requests. A follower acknowledges a request by echoing it to the leader.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sleeping: Vec<SleepRequest>,
}

/// The outgoing packets of one group.
type Packets = Vec<Outbound<Packet<Command>>>;

/// Messages by destination.
type Messages = BTreeMap<NodeId, Message>;

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum OutgoingMessage<'a> {
    Raft(&'a Message),
}

/// The Raft groups of a node.
pub(crate) struct Groups {
    groups: RefCell<BTreeMap<ShardId, Group>>,
    placement: Placement,
    /// The initial replicas of each shard.
    initial_replicas: BTreeMap<ShardId, Ranking>,
    /// The spares that have joined the cluster, or `None` until this node has learned that list. A *spare* is a node
    /// that starts without shards.
    joined: RefCell<Option<Vec<NodeId>>>,
    /// How long a replica may be unresponsive before it is replaced. With `None`, unresponsive replicas are kept.
    replace_after: Option<Duration>,
    /// What a replica does if it has no data.
    start_mode: StartMode,
    /// The log file. The event loop moves it out of this cell on startup.
    wal: Cell<Option<Wal>>,
    /// The on-disk store for records that were evicted from memory. A *record* holds the state of one order or restock.
    archive: RefCell<Archive>,
    /// The slot in which a background merge of archive files stores its result.
    merge_result: MergeResult,
    /// How long a record must go unused before it counts as *idle*. Idle records may be evicted to the archive.
    idle_timeout: Duration,
    /// The time of the next check for idle records, measured from `start`.
    next_idle_check_at: Cell<Duration>,
    last_read_id: Cell<ReadId>,
    /// The sleep requests that this node has accepted but not yet acknowledged, by sender.
    pending_sleep_acks: RefCell<BTreeMap<NodeId, Vec<SleepRequest>>>,
    input_arrived: Notify,
    start: Instant,
}

impl Groups {
    /// Creates this node's groups, and recovers their state from disk. The node belongs to a group if it is one of the
    /// group's initial replicas, or if its disk shows that it joined the group later.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is unreadable or corrupt. Also returns an error if the data on disk was written
    /// with a different `placement` (the assignment of shards to nodes).
    pub(crate) fn new(
        cx: &Context,
        files: NodeFiles,
        placement: Placement,
        options: &Options,
    ) -> Result<Self> {
        let layout = Layout::from_placement(&placement);
        let recovered = storage::recover(cx, files, &layout, options.log_bytes_min)?;
        let Recovered {
            wal,
            archive,
            groups: mut recovered_groups,
            default_start_mode,
        } = recovered;
        let groups = Self {
            groups: RefCell::default(),
            initial_replicas: placement.initial_replicas(),
            joined: RefCell::new((!placement.has_spares()).then(Vec::new)),
            placement,
            replace_after: options.replace_after,
            start_mode: options.start_mode.unwrap_or(default_start_mode),
            wal: Cell::new(None),
            archive: RefCell::new(archive),
            merge_result: MergeResult::default(),
            idle_timeout: options.idle,
            next_idle_check_at: Cell::default(),
            last_read_id: Cell::new(0),
            pending_sleep_acks: RefCell::default(),
            input_arrived: Notify::new(),
            start: Instant::now(),
        };
        for (&shard, initial_replicas) in &groups.initial_replicas {
            let is_initial_replica = initial_replicas.iter().any(|node| **node == *cx.id());
            let persistent = recovered_groups.remove(&shard);
            if is_initial_replica || persistent.is_some() {
                let admission_state = wal.admission_state(shard).cloned();
                groups.add_replica(cx, shard, persistent.unwrap_or_default(), admission_state);
            }
        }
        groups.wal.set(Some(wal));
        Ok(groups)
    }

    /// Creates this node's replica of a shard. Does nothing if the cluster has no such shard.
    fn add_replica(
        &self,
        cx: &Context,
        shard: ShardId,
        persistent: Persistent<Command>,
        admission_state: Option<AdmissionState>,
    ) {
        let Some(initial_replicas) = self.initial_replicas.get(&shard) else {
            return;
        };
        let id = cx.id().into();
        let seed = cx.rng().random();
        let config = Config {
            local_snapshots: true,
            ..Config::default()
        };
        let raft = Raft::new(id, initial_replicas, config, seed, persistent);
        let joined = self.joined.borrow();
        // The ranking lists the nodes that may hold the shard, in order of preference.
        let ranking = joined.as_ref().and_then(|joined| {
            let mut rankings = self.placement.rankings(joined);
            rankings.remove(&shard)
        });
        // If this replica becomes the leader, `Movement` migrates the shard to the preferred nodes.
        let movement = Movement::new(self.replace_after, self.placement.has_spares(), ranking);
        let mut admission = raft
            .admission(admission_state, seed)
            .with_start_mode(self.start_mode);
        if movement.can_move() {
            admission = admission.with_servers(cx.nodes());
        }
        let group = Group::new(shard, raft, admission, movement);
        self.groups.borrow_mut().insert(shard, group);
    }

    /// Creates any replicas that this node needs in order to handle `message`. A leader may send a packet for a shard
    /// that this node does not hold yet. Such a packet means that the leader is adding this node as a learner (a
    /// non-voting member). A pre-vote for such a shard means that this node has lost its replica with its disk, and the
    /// group may be unable to elect a leader without it.
    fn add_missing_replicas(&self, cx: &Context, message: &Message) {
        for (shard, packet) in &message.packets {
            let has_replica = self.groups.borrow().contains_key(shard);
            let expects_replica = matches!(
                packet.rpc,
                Rpc::AppendEntries { .. } | Rpc::InstallSnapshot { .. } | Rpc::PreVote { .. }
            );
            if expects_replica && !has_replica {
                self.add_replica(cx, *shard, Persistent::default(), None);
            }
        }
    }

    /// Answers the roll calls for shards that this node has never held. A replica with an empty disk asks every node that
    /// its shard may have moved to, before it concludes that the shard is new.
    fn answer_roll_calls_without_replica(&self, cx: &Context, message: &Message) {
        let mut responses = Message::default();
        for (shard, envelope) in &message.packets {
            if let Note::RollCall { disk } = envelope.admission
                && !self.groups.borrow().contains_key(shard)
            {
                let note = Note::Present {
                    caller: disk,
                    report: None,
                };
                let response = Envelope::new(Raft::carrier(), note);
                responses.packets.push((*shard, response));
            }
        }
        if !responses.packets.is_empty() {
            cx.send(cx.sender(), &OutgoingMessage::Raft(&responses));
        }
    }

    /// Updates the list of joined spares. That list is sorted by join time and only grows, so `joined` replaces the
    /// current list only if `joined` is longer.
    pub(crate) fn update_joined(&self, joined: Vec<NodeId>) {
        let is_outdated = |current_list: &Vec<NodeId>| current_list.len() < joined.len();
        if !self.joined.borrow().as_ref().is_none_or(is_outdated) {
            return;
        }
        let now = self.start.elapsed();
        let mut groups = self.groups.borrow_mut();
        for (shard, ranking) in self.placement.rankings(&joined) {
            if let Some(group) = groups.get_mut(&shard) {
                group.set_ranking(now, ranking);
            }
        }
        *self.joined.borrow_mut() = Some(joined);
        self.input_arrived.notify_one();
    }

    /// Handles a message from another node. Stops this node if the message reveals a broken invariant.
    pub(crate) fn receive(&self, cx: &Context, message: Message) {
        stop_on_panic(cx, || self.pass_to_groups(cx, message));
    }

    fn pass_to_groups(&self, cx: &Context, message: Message) {
        self.add_missing_replicas(cx, &message);
        self.answer_roll_calls_without_replica(cx, &message);
        let now = self.start.elapsed();
        let from = NodeId::from(cx.sender());
        let mut groups = self.groups.borrow_mut();
        for (shard, packet) in message.packets {
            if let Some(group) = groups.get_mut(&shard) {
                group.receive(now, &from, packet);
            }
        }
        for sleep_request in message.sleep {
            if let Some(group) = groups.get_mut(&sleep_request.shard())
                && group.handle_sleep_request(&from, sleep_request)
            {
                let mut pending_sleep_acks = self.pending_sleep_acks.borrow_mut();
                pending_sleep_acks
                    .entry(from.clone())
                    .or_default()
                    .push(sleep_request);
            }
        }
        for sleep_ack in message.sleeping {
            if let Some(group) = groups.get_mut(&sleep_ack.shard()) {
                group.record_sleep_ack(now, &from, sleep_ack);
            }
        }
        self.input_arrived.notify_one();
    }

    /// Runs until the disk or the admission of a replica fails. Returns the reason for a failed admission.
    async fn run_event_loop(&self, cx: &Context, wal: &mut Wal) -> io::Result<String> {
        let mut next_tick_at = self.start;
        loop {
            let is_tick_due = next_tick_at <= Instant::now();
            if is_tick_due {
                // The process may just have resumed from a pause. Yield, so that the messages that arrived during the
                // pause are handled before the groups check their deadlines.
                yield_now().await;
                next_tick_at = Instant::now() + TICK_INTERVAL;
            }
            let mut work = self.take_work(cx, is_tick_due)?;
            let log_entries = take_log_entries(&mut work);
            let packets = self.take_packets(&mut work, wal);
            self.await_write(cx, wal.write(log_entries)).await?;
            self.send_packets(cx, packets);
            if let Some(failure) = self
                .groups
                .borrow()
                .values()
                .find_map(Group::admission_failure)
            {
                return Ok(failure);
            }
            self.apply(work)?;
            cx.show(|| self.display_state());
            if wal.should_compact() || is_tick_due && self.has_many_idle_records() {
                self.compact(cx, wal).await?;
            }
            tokio::select! {
                biased;
                () = self.input_arrived.notified() => {}
                () = sleep_until(next_tick_at) => {}
            }
        }
    }

    /// Returns the state to show in the diagrams of a test run. For each shard, the state includes this node's Raft
    /// role and the stock of the shard's products.
    fn display_state(&self) -> Value {
        let groups = self.groups.borrow();
        let shards = groups.iter().map(|(shard, group)| {
            let raft = group.raft();
            let state = json!({
                "role": if raft.is_leader() { "leader" } else { "follower" },
                "term": raft.current_term(),
                "entries": raft.persistent().log.last_index(),
                "committed": raft.commit_index(),
                "stock": group.shard().stock_line(),
            });
            (shard.to_string(), state)
        });
        json!({ "shards": shards.collect::<BTreeMap<_, _>>() })
    }

    /// Waits for a disk write to finish. Meanwhile, keeps sending heartbeats and heartbeat replies, so that a slow disk
    /// does not cause elections.
    async fn await_write(
        &self,
        cx: &Context,
        write: impl Future<Output = io::Result<()>>,
    ) -> io::Result<()> {
        let mut write = pin!(write);
        loop {
            tokio::select! {
                biased;
                outcome = &mut write => return outcome,
                () = sleep(TICK_INTERVAL) => {}
            }
            let now = self.start.elapsed();
            let mut messages = Messages::new();
            for (shard, group) in &mut *self.groups.borrow_mut() {
                add_packets(&mut messages, *shard, group.take_messages_during_write(now));
            }
            send_messages(cx, &messages);
        }
    }

    /// Takes the outgoing packets out of each group's Raft output, and returns them.
    ///
    /// Also adds each group's *admission state* to the next log write. That state says whether the replica may vote.
    /// For example, a replica that has lost its disk must not vote.
    fn take_packets(
        &self,
        work: &mut [(ShardId, RaftOutput<Command>)],
        wal: &mut Wal,
    ) -> Vec<(ShardId, Packets)> {
        let mut groups = self.groups.borrow_mut();
        let mut packets = Vec::new();
        for (shard, work) in work {
            let group = groups.get_mut(shard).expect("a node never removes a group");
            wal.store_admission_state(*shard, group.admission_state());
            packets.push((*shard, group.take_messages(work)));
        }
        packets
    }

    /// Sends the packets of all groups. A leader attaches its sleep request, if it has one, to every packet for a
    /// follower. A lost sleep request is therefore retried with the next heartbeat.
    fn send_packets(&self, cx: &Context, packets: Vec<(ShardId, Packets)>) {
        let now = self.start.elapsed();
        let groups = self.groups.borrow();
        let mut messages = Messages::new();
        for (shard, packets) in packets {
            if let Some(sleep_request) = groups[&shard].sleep_request_to_send(now) {
                for Outbound { to, .. } in &packets {
                    messages
                        .entry(to.clone())
                        .or_default()
                        .sleep
                        .push(sleep_request);
                }
            }
            add_packets(&mut messages, shard, packets);
        }
        for (to, sleep_acks) in self.pending_sleep_acks.take() {
            messages.entry(to).or_default().sleeping = sleep_acks;
        }
        send_messages(cx, &messages);
    }

    /// Takes each group's pending *work*, which is its Raft output: the entries to persist, the packets to send and the
    /// entries to apply.
    fn take_work(
        &self,
        cx: &Context,
        is_tick_due: bool,
    ) -> io::Result<Vec<(ShardId, RaftOutput<Command>)>> {
        let now = self.start.elapsed();
        let archive = self.archive.borrow();
        let mut work = Vec::new();
        for (shard, group) in &mut *self.groups.borrow_mut() {
            let group_work = group.take_work(now, is_tick_due, &archive, |text| cx.log(text))?;
            work.extend(group_work.map(|work| (*shard, work)));
        }
        Ok(work)
    }

    fn apply(&self, work: Vec<(ShardId, RaftOutput<Command>)>) -> io::Result<()> {
        let now = self.start.elapsed();
        let archive = self.archive.borrow();
        let mut groups = self.groups.borrow_mut();
        for (shard, work) in work {
            let group = groups
                .get_mut(&shard)
                .expect("a node never removes a group");
            group.apply(now, &archive, work)?;
        }
        Ok(())
    }
}

impl Replicas for Groups {
    fn propose(
        &self,
        cx: &Context,
        shard: ShardId,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>> {
        let mut groups = self.groups.borrow_mut();
        self.input_arrived.notify_one();
        let group = groups.get_mut(&shard)?;
        stop_on_panic(cx, || group.propose(self.start.elapsed(), command))
    }

    fn read(&self, cx: &Context, shard: ShardId) -> Option<oneshot::Receiver<()>> {
        let mut groups = self.groups.borrow_mut();
        let read_id = self.last_read_id.get() + 1;
        self.last_read_id.set(read_id);
        self.input_arrived.notify_one();
        let group = groups.get_mut(&shard)?;
        stop_on_panic(cx, || group.read(self.start.elapsed(), read_id))
    }

    fn view<T>(&self, shard: ShardId, view: impl FnOnce(&Shard) -> T) -> Option<T> {
        let groups = self.groups.borrow();
        let group = groups.get(&shard).filter(|group| group.is_member());
        group.map(|group| view(group.shard()))
    }

    fn order(&self, shard: ShardId, order_id: &str) -> Result<Option<Order>> {
        let groups = self.groups.borrow();
        let archive = self.archive.borrow();
        let group = groups
            .get(&shard)
            .filter(|group| group.is_member())
            .ok_or_else(no_replica_error)?;
        group
            .order(&archive, order_id)
            .map_err(|e| Error::crash(format!("the archive cannot be read: {e}")))
    }

    fn members(&self, shard: ShardId) -> Vec<NodeId> {
        let groups = self.groups.borrow();
        groups
            .get(&shard)
            .map_or_default(|group| group.raft().voters().to_vec())
    }

    fn leader(&self, _: &Context, shard: ShardId) -> Option<NodeId> {
        let groups = self.groups.borrow();
        let group = groups.get(&shard).filter(|group| group.is_member());
        group?.raft().leader_id().cloned()
    }

    /// Wakes the group of `shard`, and every sleeping group that `leader` leads. If that leader is dead, all these
    /// groups then hold their elections at the same time. If the groups were woken one by one, the first request to
    /// each group would have to wait for an election.
    fn suspect_leader(&self, shard: ShardId, leader: &NodeId) {
        for (id, group) in self.groups.borrow_mut().iter_mut() {
            let has_same_leader = group.raft().leader_id() == Some(leader);
            if *id == shard || (group.is_asleep() && has_same_leader) {
                group.wake(self.start.elapsed());
            }
        }
    }

    fn open_orders(&self, _: &Context) -> Vec<Rc<OrderForm>> {
        let groups = self.groups.borrow();
        let led_groups = groups.values().filter(|group| group.raft().is_leader());
        led_groups
            .flat_map(|group| group.shard().open_orders().cloned())
            .collect()
    }

    /// Runs the groups. Stops the node if its disk fails, or if the other nodes belong to a different cluster.
    async fn run(&self, cx: &Context) {
        let mut wal = self.wal.take().expect("groups are run once");
        let text = match self.run_event_loop(cx, &mut wal).await {
            Ok(admission_failure) => admission_failure,
            Err(e) => format!("the disk failed: {e}"),
        };
        cx.fail(Error::crash(text));
    }
}

/// Calls `update`, and stops the node if it panics, because an invariant of a group is then broken. The runtime does
/// that only for the background task. After a handler's panic, it would let the node go on acknowledging orders.
fn stop_on_panic<T>(cx: &Context, update: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(update)).unwrap_or_else(|panic| {
        cx.fail(Error::crash("a Raft group has found a broken invariant"));
        // The runtime logs the panic's message.
        resume_unwind(panic)
    })
}

fn add_packets(messages: &mut Messages, shard: ShardId, packets: Packets) {
    for Outbound { to, packet, note } in packets {
        let message = messages.entry(to).or_default();
        message.packets.push((shard, Envelope::new(packet, note)));
    }
}

fn send_messages(cx: &Context, messages: &Messages) {
    for (to, message) in messages {
        cx.send(to, &OutgoingMessage::Raft(message));
    }
}
