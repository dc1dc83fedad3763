//! Steps 3 and 4 of the lesson: primary-backup replication. Every node has a replica of the store. When the primary's
//! heartbeats stop, its *successor* takes over. The successor is the next node in the cluster's node list.
//!
//! A *view* is a numbered period with one primary, like a term in Raft. The nodes take turns as primary, in the order
//! of the node list. A node rejects messages from any view that is older than its current view.
//!
//! Step 3 is **wrong**: backups cannot tell a partitioned primary from a crashed primary, so a partition causes split
//! brain.
//!
//! In step 4, a primary also needs replies from a quorum. If an old and a new primary each contact a quorum, some node
//! is in both quorums. Once that node has seen the new view, it rejects the old primary's requests. The node also sends
//! its replica to the new primary. The new primary thus learns every write that the old primary acknowledged.

use std::cell::{Cell, RefCell};

use glomers::prelude::*;
use raft::ExactJson;
use serde_json::json;
use tokio::time::Instant;

use crate::hardened::registers::Registers;
use crate::steps::node::{Operation, Step, call_peer, forward};

/// The interval between the primary's heartbeats.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// How long the primary waits for a backup to reply before continuing without that backup.
const REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// How long the primary's successor waits for a heartbeat before it takes over. The next node in line waits twice as
/// long, and so on.
const TAKEOVER_TIMEOUT: Duration = Duration::from_millis(500);

/// A node in primary-backup replication. It is either the primary, or a backup that is in line to take over.
pub struct Successor {
    /// The number of backups that must reply before the primary can proceed.
    required_replies: usize,
    /// The latest view that this node has seen.
    view: Cell<u64>,
    /// Whether this node is the primary of `view` and has finished taking over. To take over, a node collects the other
    /// nodes' replicas.
    is_primary: Cell<bool>,
    replica: RefCell<Replica>,
    /// The time at which this node last heard from a primary.
    last_heard_at: Cell<Instant>,
}

/// A replica of the store. Of two replicas, the one with the greater `(view, version)` is newer.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Replica {
    /// The view in which this state was produced.
    view: u64,
    /// The number of operations that have been applied.
    version: u64,
    registers: Registers,
}

/// A request from the primary.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Carries a copy of the primary's replica. This message also serves as the heartbeat.
    Copy(Replica),
    /// Starts a view, and asks for the receiver's replica.
    TakeOver {
        /// The new view.
        view: u64,
    },
}

/// A backup's reply.
#[derive(Serialize, Deserialize)]
pub struct Answer {
    /// The backup's latest view. If it is greater than the request's view, the backup rejected the request.
    view: u64,
    /// A copy of the backup's replica. Present only if the backup accepted a `TakeOver`.
    copy: Option<Replica>,
}

impl Successor {
    /// Creates a node for step 3, in which the primary can proceed alone, without any reply from a backup.
    pub fn alone() -> Self {
        Self::with_required_replies(0)
    }

    /// Creates a node for step 4, in which the primary needs replies from a quorum.
    pub fn with_majority(cx: &Context) -> Self {
        // Together with the primary, this many backups form a quorum.
        Self::with_required_replies(cx.nodes().len() / 2)
    }

    fn with_required_replies(required_replies: usize) -> Self {
        Self {
            required_replies,
            view: Cell::default(),
            is_primary: Cell::default(),
            replica: RefCell::default(),
            last_heard_at: Cell::new(Instant::now()),
        }
    }

    /// Sends a message to all other nodes, and waits until each has replied or timed out. Returns any
    /// replicas that the nodes sent back.
    async fn call_all(&self, view: u64, message: &Message, cx: &Context) -> Result<Vec<Replica>> {
        let calls: Vec<_> = cx
            .peers()
            .iter()
            .map(|peer| call_peer::<Answer>(peer, message, REPLY_TIMEOUT, cx))
            .collect();
        let mut replies = Vec::new();
        for call in calls {
            replies.extend(call.await);
        }
        let latest_view = replies.iter().map(|reply| reply.view).max();
        if let Some(latest_view) = latest_view.filter(|latest_view| *latest_view > view) {
            self.enter_view(latest_view);
            return Err(Error::timeout("another node has taken over"));
        }
        if replies.len() < self.required_replies {
            return Err(Error::timeout("too few nodes have replied"));
        }
        Ok(replies.into_iter().filter_map(|reply| reply.copy).collect())
    }

    /// Moves to `view` if it is newer than the current view. A primary steps down when it changes views.
    fn enter_view(&self, view: u64) {
        if view > self.view.get() {
            self.view.set(view);
            self.is_primary.set(false);
        }
    }

    /// Tries to become the primary, in the next view that is assigned to this node.
    async fn take_over(&self, cx: &Context) {
        let mut view = self.view.get() + 1;
        while primary(view, cx) != cx.id() {
            view += 1;
        }
        self.enter_view(view);
        let Ok(replicas) = self.call_all(view, &Message::TakeOver { view }, cx).await else {
            return;
        };
        if self.view.get() > view {
            return;
        }
        let mut local_replica = self.replica.borrow_mut();
        for replica in replicas {
            if (replica.view, replica.version) > (local_replica.view, local_replica.version) {
                *local_replica = replica;
            }
        }
        local_replica.view = view;
        self.is_primary.set(true);
    }

    /// Returns how long this node waits for a heartbeat before it takes over.
    fn takeover_timeout(&self, cx: &Context) -> Duration {
        let nodes = cx.nodes();
        let position = nodes
            .iter()
            .position(|node| **node == *cx.id())
            .expect("a node is in the list of nodes");
        // The number of views until it is this node's turn to be the primary.
        let distance =
            (nodes.len() + position - self.view.get() as usize % nodes.len()) % nodes.len();
        TAKEOVER_TIMEOUT * distance as u32
    }
}

/// Returns the node that is the primary of a view.
fn primary(view: u64, cx: &Context) -> &str {
    let nodes = cx.nodes();
    &nodes[view as usize % nodes.len()]
}

impl Step for Successor {
    type Message = Message;
    type Answer = Answer;

    async fn perform(&self, operation: &Operation, cx: &Context) -> Result<ExactJson> {
        let view = self.view.get();
        if primary(view, cx) != cx.id() {
            return forward(operation, primary(view, cx), cx).await;
        }
        if !self.is_primary.get() {
            return Err(Error::temporarily_unavailable("this node is taking over"));
        }
        let (outcome, replica) = {
            let mut replica = self.replica.borrow_mut();
            replica.version += 1;
            (operation.apply_to(&mut replica.registers), replica.clone())
        };
        // Even a read waits for the backups, because only they can confirm that this node is still the primary.
        self.call_all(view, &Message::Copy(replica), cx).await?;
        outcome
    }

    fn receive(&self, message: Message, _cx: &Context) -> Answer {
        let (Message::Copy(Replica { view, .. }) | Message::TakeOver { view }) = &message;
        let view = *view;
        let mut copy = None;
        if view >= self.view.get() {
            self.enter_view(view);
            self.last_heard_at.set(Instant::now());
            let mut local_replica = self.replica.borrow_mut();
            match message {
                Message::Copy(replica)
                    if (replica.view, replica.version)
                        > (local_replica.view, local_replica.version) =>
                {
                    *local_replica = replica
                }
                Message::Copy(_) => {}
                Message::TakeOver { .. } => copy = Some(local_replica.clone()),
            }
        }
        Answer {
            view: self.view.get(),
            copy,
        }
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            if self.is_primary.get() {
                let replica = self.replica.borrow().clone();
                // Ignore a failed heartbeat. If a backup reported a newer view, `call_all` has already entered that
                // view.
                let _ = self
                    .call_all(replica.view, &Message::Copy(replica), cx)
                    .await;
            } else if self.last_heard_at.get().elapsed() >= self.takeover_timeout(cx) {
                self.take_over(cx).await;
            }
            cx.show(|| {
                let role = if self.is_primary.get() {
                    "primary"
                } else {
                    "backup"
                };
                json!({"role": role, "view": self.view.get(), "has": self.replica.borrow().registers.labels()})
            });
            cx.sleep(HEARTBEAT_INTERVAL).await;
        }
    }
}

/// Deprecated name of [`Replica`].
#[deprecated(since = "0.2.0", note = "renamed to `Replica`")]
pub type Copy = Replica;
