//! Primary-backup replication without consensus. One replica of a shard, the primary, executes all commands and
//! forwards them to the backups.
//!
//! Two strategies, `bully` and `ring`, use this module. Each implements [`Scheme`] to choose the primary and to
//! decide when the client gets its reply.
//!
//! Both assume that a silent node has crashed. A partition can therefore cause split brain: two primaries sell
//! the same items. When the partition heals, one primary discards its state and adopts the other primary's state.

mod bully;
pub(crate) mod election;
mod replica;
mod ring;
pub(crate) mod server;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use glomers::prelude::*;
use rand::RngExt;
use tokio::sync::oneshot;
use tokio::time::Instant;

use self::replica::{Replica, Version};
use crate::hardened::replicas::{Replicas, ready_receiver};
use crate::hardened::shop::{Command, OrderForm, Output, Shard, ShardId};

/// The interval at which every node sends heartbeats to every other node.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);

/// A node is suspected of having crashed if it is silent for this long. That is long enough to miss two heartbeats.
const SUSPECT_AFTER: Duration = Duration::from_secs(1);

/// How long the primary waits for a backup to acknowledge a command. After that, the backup is suspected of having
/// crashed.
const REPLICATION_TIMEOUT: Duration = Duration::from_millis(250);

/// How long a replica waits for a copy of the primary's state.
const COPY_TIMEOUT: Duration = Duration::from_millis(250);

/// A message of the replication protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "primary", rename_all = "snake_case")]
pub(crate) enum Message {
    /// A heartbeat, which shows that the sender is alive.
    Alive,
    /// Tells a backup to execute a command that the primary has already executed.
    Execute {
        /// The shard.
        shard: ShardId,
        /// The version of the state after the command.
        version: Version,
        /// The command.
        command: Command,
    },
    /// Asks the primary for the state of a shard.
    Copy {
        /// The shard.
        shard: ShardId,
    },
}

/// The reply to a [`Message`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Answer {
    /// The backup has executed the command, or has buffered it because earlier commands are still missing.
    Executed,
    /// The version and state of a shard, or `None` if the replying node is not the shard's primary.
    State(Option<(Version, Shard)>),
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum OutgoingMessage {
    Primary(Message),
}

/// The body of a `primary_ok` reply.
#[derive(Deserialize)]
struct PrimaryOk {
    answer: Answer,
}

/// The behavior that differs between the two strategies: which node is the primary, and when a client gets its reply.
pub(crate) trait Scheme: 'static {
    /// Returns which of a shard's `members` this node believes to be the primary, or `None` if it knows of no primary.
    fn primary(&self, replicas: &PrimaryBackup, members: &[NodeId], cx: &Context)
    -> Option<NodeId>;

    /// Sends a command to the backups, and sends the command's output to the client.
    fn replicate_and_reply(
        &self,
        replicas: &PrimaryBackup,
        executed: ExecutedCommand,
        cx: &Context,
    );

    /// Adds this node to the cluster. The other nodes may have been running for some time.
    fn join_cluster(&self, replicas: &PrimaryBackup, cx: &Context);

    /// Handles a message of the Bully algorithm.
    fn receive_bully(&self, _cx: &Context, _message: election::Message) {}
}

/// A command that the primary has executed but not yet replicated.
pub(crate) struct ExecutedCommand {
    /// The `Execute` message that replicates the command.
    message: Message,
    shard: ShardId,
    pub output: Output,
    /// The channel that delivers the output to the client.
    pub reply_sender: oneshot::Sender<Output>,
}

/// All shard replicas on one node, and the protocol that keeps them up to date.
#[derive(Clone)]
pub(crate) struct PrimaryBackup(Rc<Inner>);

struct Inner {
    scheme: Box<dyn Scheme>,
    /// For each shard, the nodes that hold a replica.
    members: BTreeMap<ShardId, Vec<NodeId>>,
    replicas: RefCell<BTreeMap<ShardId, Replica>>,
    /// The arrival time of the latest message from each peer.
    last_heard: RefCell<BTreeMap<NodeId, Instant>>,
    /// True once the node has joined the cluster.
    is_ready: Cell<bool>,
}

impl PrimaryBackup {
    /// Creates an empty replica of each shard that has this node as a member.
    pub(crate) fn new(
        cx: &Context,
        scheme: impl Scheme,
        members: BTreeMap<ShardId, Vec<NodeId>>,
    ) -> Self {
        let own_shards = members
            .iter()
            .filter(|(_, nodes)| nodes.iter().any(|node| **node == *cx.id()));
        let replicas = own_shards
            .map(|(shard, _)| (*shard, Replica::new(*shard)))
            .collect();
        let last_heard = cx.peers().iter().map(|peer| (peer.clone(), Instant::now()));
        Self(Rc::new(Inner {
            scheme: Box::new(scheme),
            replicas: RefCell::new(replicas),
            last_heard: RefCell::new(last_heard.collect()),
            is_ready: Cell::new(false),
            members,
        }))
    }

    /// Handles a message of the Bully algorithm.
    pub(crate) fn receive_bully(&self, cx: &Context, message: election::Message) {
        if self.0.is_ready.get() {
            self.0.scheme.receive_bully(cx, message);
        }
    }

    /// Handles a message from another node. Returns the reply, if there is one.
    pub(crate) async fn receive(&self, cx: &Context, message: Message) -> Option<Answer> {
        let sender = NodeId::from(cx.sender());
        self.record_message_from(&sender);
        match message {
            Message::Alive => None,
            Message::Copy { shard } => Some(Answer::State(self.state_for_backup(cx, shard))),
            Message::Execute {
                shard,
                version,
                command,
            } => {
                if self.is_primary_of(cx, shard) {
                    return None;
                }
                if !self.apply_from_primary(shard, version, command) {
                    self.fetch_state(cx, &sender, shard).await;
                }
                Some(Answer::Executed)
            }
        }
    }

    fn record_message_from(&self, node: &NodeId) {
        let mut last_heard = self.0.last_heard.borrow_mut();
        last_heard.insert(node.clone(), Instant::now());
    }

    fn is_primary_of(&self, cx: &Context, shard: ShardId) -> bool {
        self.leader(cx, shard)
            .is_some_and(|leader| *leader == *cx.id())
    }

    /// Returns whether a message from `node` has arrived recently.
    pub(crate) fn is_live(&self, node: &NodeId) -> bool {
        let last_heard = self.0.last_heard.borrow();
        last_heard
            .get(node)
            .is_some_and(|at| at.elapsed() < SUSPECT_AFTER)
    }

    /// Returns a copy of a shard's state to send to a backup, or `None` if this node is not the primary. If this node
    /// has only just become the primary, it first starts a new *epoch* (its period as primary) with a random ID.
    fn state_for_backup(&self, cx: &Context, shard: ShardId) -> Option<(Version, Shard)> {
        if !self.is_primary_of(cx, shard) {
            return None;
        }
        let mut replicas = self.0.replicas.borrow_mut();
        let replica = replicas.get_mut(&shard)?;
        replica.become_primary(cx.rng().random());
        Some((replica.version(), replica.shard().clone()))
    }

    /// Executes a command from the primary, or buffers it if earlier commands are missing. Returns false if the local
    /// replica is out of sync and needs a copy of the primary's state.
    fn apply_from_primary(&self, shard: ShardId, version: Version, command: Command) -> bool {
        let mut replicas = self.0.replicas.borrow_mut();
        let Some(replica) = replicas.get_mut(&shard) else {
            return true;
        };
        replica.apply_from_primary(version, command)
    }

    /// Replaces the local replica with a copy of the primary's state.
    async fn fetch_state(&self, cx: &Context, primary: &NodeId, shard: ShardId) {
        let Some(version_at_request) = self.0.replicas.borrow().get(&shard).map(Replica::version)
        else {
            return;
        };
        let request = OutgoingMessage::Primary(Message::Copy { shard });
        let reply = cx.call_within(COPY_TIMEOUT, primary, &request).await;
        let Ok(PrimaryOk {
            answer: Answer::State(Some((version, state))),
        }) = reply
        else {
            return;
        };
        if let Some(replica) = self.0.replicas.borrow_mut().get_mut(&shard) {
            replica.install_state(version_at_request, version, state);
        }
    }

    /// Records that this node has joined the cluster. Until then, the node treats every shard as having no primary.
    pub(crate) fn set_ready(&self) {
        self.0.is_ready.set(true);
    }

    /// Fetches the state of each shard from the shard's primary. The primaries are not known yet, so this method asks
    /// every peer. If no primary replies, the local replica stays unchanged.
    pub(crate) async fn fetch_all_states(&self, cx: &Context) {
        for shard in self.0.members.keys() {
            for peer in cx.peers() {
                self.fetch_state(cx, peer, *shard).await;
            }
        }
    }

    /// Sends a command to the backups without waiting for acknowledgements.
    pub(crate) fn send_to_backups(&self, cx: &Context, executed: &ExecutedCommand) {
        for node in self.other_members(cx, executed.shard) {
            cx.send(node, &OutgoingMessage::Primary(executed.message.clone()));
        }
    }

    /// Sends a command to the live backups, and waits for their acknowledgements. A backup that does not reply in time
    /// is suspected of having crashed.
    pub(crate) async fn replicate(&self, cx: &Context, executed: &ExecutedCommand) {
        let request = OutgoingMessage::Primary(executed.message.clone());
        let backups = self.other_members(cx, executed.shard);
        let live_backups = backups.filter(|node| self.is_live(node));
        let calls: Vec<_> = live_backups
            .map(|node| (node, cx.call_within(REPLICATION_TIMEOUT, node, &request)))
            .collect();
        for (node, call) in calls {
            let reply: Result<PrimaryOk> = call.await;
            if reply.is_err() {
                // Without an entry in `last_heard`, the backup no longer counts as live.
                self.0.last_heard.borrow_mut().remove(node);
            }
        }
    }

    fn other_members<'a>(
        &'a self,
        cx: &'a Context,
        shard: ShardId,
    ) -> impl Iterator<Item = &'a NodeId> {
        self.0.members[&shard]
            .iter()
            .filter(|node| ***node != *cx.id())
    }
}

impl Replicas for PrimaryBackup {
    fn propose(
        &self,
        cx: &Context,
        shard: ShardId,
        command: Command,
    ) -> Option<oneshot::Receiver<Output>> {
        if !self.is_primary_of(cx, shard) {
            return None;
        }
        let (output, version) = {
            let mut replicas = self.0.replicas.borrow_mut();
            let replica = replicas.get_mut(&shard)?;
            replica.become_primary(cx.rng().random());
            (replica.execute(&command), replica.version())
        };
        let (reply_sender, output_receiver) = oneshot::channel();
        let executed = ExecutedCommand {
            message: Message::Execute {
                shard,
                version,
                command,
            },
            shard,
            output,
            reply_sender,
        };
        self.0.scheme.replicate_and_reply(self, executed, cx);
        Some(output_receiver)
    }

    fn read(&self, cx: &Context, shard: ShardId) -> Option<oneshot::Receiver<()>> {
        self.is_primary_of(cx, shard).then(|| ready_receiver(()))
    }

    fn view<T>(&self, shard: ShardId, view: impl FnOnce(&Shard) -> T) -> Option<T> {
        let replicas = self.0.replicas.borrow();
        replicas.get(&shard).map(|replica| view(replica.shard()))
    }

    fn members(&self, shard: ShardId) -> Vec<NodeId> {
        self.0.members[&shard].clone()
    }

    fn leader(&self, cx: &Context, shard: ShardId) -> Option<NodeId> {
        if !self.0.is_ready.get() {
            return None;
        }
        let members = self.0.members.get(&shard)?;
        self.0.scheme.primary(self, members, cx)
    }

    fn open_orders(&self, cx: &Context) -> Vec<Rc<OrderForm>> {
        let replicas = self.0.replicas.borrow();
        let primary_replicas = replicas
            .iter()
            .filter(|(shard, _)| self.is_primary_of(cx, **shard));
        primary_replicas
            .flat_map(|(_, replica)| replica.shard().open_orders().cloned())
            .collect()
    }

    async fn run(&self, cx: &Context) {
        self.0.scheme.join_cluster(self, cx);
        loop {
            for peer in cx.peers() {
                cx.send(peer, &OutgoingMessage::Primary(Message::Alive));
            }
            cx.sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}
