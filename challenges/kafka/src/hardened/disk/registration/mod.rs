//! Admits a starting node to its cluster, and registers it in lin-kv, which numbers its incarnations.
//!
//! There is one rule: **a disk must be empty, or contain everything that the cluster has seen of it.** lin-kv has seen each
//! start of the node, and each peer has seen its [batches](super::witness). The node asks them before it writes to its
//! disk or to lin-kv, so a refusal leaves no trace, unless it comes from a peer that was absent then.
//!
//! [`testimony`] has the exchange with the peers, and [`restore`] the start under a new lin-kv.

mod restore;
mod testimony;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::sync::Notify;
use tokio::time::timeout;

use self::restore::is_restoring;
use crate::hardened::disk::Record;
use crate::hardened::disk::witness::{DiskHistory, DiskMark, Testimony};
use crate::hardened::failover::leadership::Leadership;

/// How often a node repeats a question to a peer or to lin-kv. It equals the interval at which a link probes a silent peer.
const ASK_INTERVAL: Duration = Duration::from_millis(100);

/// How much longer a restarted node waits for the other witnesses once it has enough. It equals the smallest lag limit. A
/// longer time would delay every restart while a peer is down. With a shorter one, more backups would be refused only after
/// they have registered.
const WITNESS_WAIT: Duration = Duration::from_millis(600);

/// Who a process is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Registration {
    /// The number of this incarnation.
    pub incarnation: u64,
    /// The number of the first incarnation that had this disk.
    pub member_since: u64,
}

impl Registration {
    /// Returns the registration of an incarnation that starts with a new disk.
    pub(crate) fn with_new_disk(incarnation: u64) -> Self {
        Self {
            incarnation,
            member_since: incarnation,
        }
    }

    /// Returns the registration of the next incarnation with the same disk.
    pub(crate) fn restarted(self) -> Self {
        Self {
            incarnation: self.incarnation + 1,
            ..self
        }
    }
}

/// A node's entry in lin-kv.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct NodeEntry {
    registration: Registration,
    disk: u32,
    /// The [token](Registrar::token) of the latest incarnation, or `None` if release 0.3.0 wrote the entry.
    stored_token: Option<u32>,
    /// Whether the node has restored its records in this lin-kv, as it does if a new test reuses a data directory.
    predates_lin_kv: bool,
}

/// Why a node must not use its disk.
#[derive(Clone, Copy)]
enum Refusal<'a> {
    /// lin-kv names a start that the disk does not have.
    NotLastStart,
    /// This peer has seen changes that the disk does not have.
    Behind(&'a str),
    /// lin-kv is new, and the disks of at least half of the nodes do not go with this one.
    Outvoted,
}

/// Decides whether this node may use its disk, and testifies about the disks of its peers.
pub(crate) struct Registrar {
    disk: DiskHistory,
    /// What error messages call the disk.
    disk_name: String,
    /// A random number for this incarnation. It is on the disk before it is in lin-kv, so after a crash at any moment, the
    /// disk has the token that lin-kv has. It also lets the node recognize its own write if lin-kv's reply is lost.
    token: u32,
    /// The latest mark of each peer that this node has heard from, by node index.
    marks: RefCell<BTreeMap<usize, DiskMark>>,
    /// What this node says about itself as a witness. It is `None` until lin-kv has answered.
    own_testimony: Cell<Option<Testimony>>,
    /// The latest answer of each peer, by node index.
    answers: RefCell<BTreeMap<usize, Answer>>,
    answer_signal: Notify,
    /// Whether the disk is known to be from this cluster. It may still be a backup, whose messages are merely stale.
    is_own_disk: Cell<bool>,
    own_disk_signal: Notify,
    /// Whether lin-kv has this start, after which no other directory continues it.
    is_registered: Cell<bool>,
}

/// What a node has concluded from a peer's testimony.
#[derive(Clone, Copy)]
struct Answer {
    /// Whether the disks of the two nodes go together. If not, either may be the wrong one.
    agrees: bool,
    /// Whether the peer needs this very disk to restore lin-kv.
    awaits_disk: bool,
}

impl Registrar {
    /// Creates the registrar for a disk. `marks` are the stored marks of the peers.
    pub(crate) fn new(
        cx: &Context,
        disk: DiskHistory,
        disk_name: String,
        marks: BTreeMap<usize, DiskMark>,
    ) -> Self {
        Self {
            is_own_disk: Cell::new(disk.member_since.is_none() || cx.peers().is_empty()),
            disk,
            disk_name,
            token: cx.rng().random(),
            marks: RefCell::new(marks),
            own_testimony: Cell::new(None),
            answers: RefCell::default(),
            answer_signal: Notify::new(),
            own_disk_signal: Notify::new(),
            is_registered: Cell::new(false),
        }
    }

    pub(crate) fn disk_id(&self) -> u32 {
        self.disk.id
    }

    pub(crate) fn has_new_disk(&self) -> bool {
        self.disk.is_new
    }

    /// Returns the registration that follows the latest one on the disk.
    pub(crate) fn next_on_disk(&self) -> Registration {
        Registration {
            incarnation: self.disk.last_incarnation() + 1,
            member_since: self.disk.member_since.unwrap_or(1),
        }
    }

    /// Waits until clients may read what the disk holds.
    pub(crate) async fn wait_for_own_disk(&self) {
        if !self.is_own_disk.get() {
            self.own_disk_signal.notified().await;
        }
    }

    fn accept_as_own_disk(&self) {
        self.is_own_disk.set(true);
        self.own_disk_signal.notify_waiters();
    }

    /// Stops the node.
    fn refuse(&self, cx: &Context, refusal: Refusal) -> Error {
        let reason = match refusal {
            Refusal::NotLastStart => {
                "is not from this node's last start, so it is a backup, has been replaced, or belongs to another cluster"
                    .to_owned()
            }
            Refusal::Behind(witness) => {
                format!("lacks changes that {witness} has seen this node store, so it is a backup")
            }
            Refusal::Outvoted => format!(
                "does not go with the data of {}, so one side has been replaced or belongs to another cluster",
                self.names(cx, |node| self.disagrees(node))
            ),
        };
        let remedy = match self.own_testimony.get() {
            Some(own) if own.is_restoring => {
                "lin-kv is new, so every node needs its current directory. To start a new cluster instead, empty the \
                 directories of all nodes that have old data"
            }
            _ if self.is_registered.get() => {
                "Move this directory away, so that the node catches up from its peers"
            }
            _ => {
                "Put this node's current directory back, or move this one away, so that the node catches up from its peers"
            }
        };
        let name = &self.disk_name;
        let error = Error::crash(format!("{name} {reason}: refusing to start. {remedy}"));
        cx.fail(error.clone());
        error
    }

    /// Lists the nodes whose indexes satisfy `filter`.
    fn names(&self, cx: &Context, filter: impl Fn(usize) -> bool) -> String {
        let nodes = peers(cx).filter(|(index, _)| filter(*index));
        Vec::from_iter(nodes.map(|(_, node)| node)).join(", ")
    }
}

/// Registering in lin-kv.
impl Registrar {
    /// Registers a new incarnation of this node. `records` are the leadership records on its disk, by shard. The node first
    /// needs the agreement of `min_witnesses` peers, unless its disk is empty. Transient errors are retried without limit.
    ///
    /// # Errors
    ///
    /// Returns an error if lin-kv reports a non-transient error. An incarnation may have been registered anyway.
    /// [Stops the node](Context::fail) if it has the wrong disk.
    pub(crate) async fn register(
        &self,
        cx: &Context,
        records: &[(usize, Leadership)],
        min_witnesses: usize,
    ) -> Result<Registration> {
        let key = entry_key(cx.id());
        // At a first start, this saves a read.
        let mut expects_no_entry = self.disk.is_new;
        cx.retry_patiently(Backoff::default(), async |cx| {
            let entry = loop {
                let old_json: Option<Value> = if std::mem::take(&mut expects_no_entry) {
                    None
                } else {
                    cx.lin_kv().read(&key).await?
                };
                let entry = match old_json.as_ref().map(NodeEntry::deserialize).transpose()? {
                    Some(entry) if entry.stored_token == Some(self.token) => break entry,
                    old_entry => self.admit(cx, old_entry, records, min_witnesses).await?,
                };
                cx.store(&Record::Token(self.token));
                let new_json = json!(entry);
                let (from, to) = (old_json.as_ref().unwrap_or(&new_json), &new_json);
                match cx.lin_kv().compare_and_set_or_create(&key, from, to).await {
                    Ok(()) => break entry,
                    Err(error) if error.code == ErrorCode::PreconditionFailed => {}
                    Err(error) => return Err(error),
                }
            };
            self.is_registered.set(true);
            if is_restoring(cx, Some(entry)).await? {
                self.become_witness(entry.registration, true);
                self.finish_restore(cx).await?;
            }
            self.become_witness(entry.registration, false);
            Ok(entry.registration)
        })
        .await
    }

    /// Checks the disk against the node's entry and its witnesses, and returns the next entry.
    async fn admit(
        &self,
        cx: &Context,
        entry: Option<NodeEntry>,
        records: &[(usize, Leadership)],
        min_witnesses: usize,
    ) -> Result<NodeEntry> {
        let disk = &self.disk;
        let registered_count = entry.map_or(0, |entry| entry.registration.incarnation);
        let new_member = Registration::with_new_disk(registered_count + 1);
        let next_entry = |registration| NodeEntry {
            registration,
            disk: disk.id,
            stored_token: Some(self.token),
            predates_lin_kv: entry.is_some_and(|entry| entry.predates_lin_kv),
        };
        let registration = match entry {
            _ if disk.is_new => return Ok(next_entry(new_member)),
            Some(entry) if entry.disk == disk.id => {
                let has_token = |token| disk.tokens.contains(&token);
                // A copy that has run in another cluster has the token, but also later starts.
                if !entry.stored_token.is_none_or(has_token)
                    || disk.last_incarnation() > registered_count
                {
                    return Err(self.refuse(cx, Refusal::NotLastStart));
                }
                entry.registration.restarted()
            }
            _ if disk.member_since.is_none() => new_member,
            _ => {
                let mut registration = self.next_on_disk();
                registration.incarnation = registration.incarnation.max(registered_count + 1);
                self.become_witness(registration, entry.is_none());
                // An entry for another disk is final, unless an empty directory was tried during a restore.
                if entry.is_some() && !self.is_awaited(cx).await {
                    return Err(self.refuse(cx, Refusal::NotLastStart));
                }
                self.restore(cx, records).await?;
                return Ok(NodeEntry {
                    predates_lin_kv: true,
                    ..next_entry(registration)
                });
            }
        };
        self.accept_as_own_disk();
        self.become_witness(registration, is_restoring(cx, entry).await?);
        self.wait_until(|| self.agreeing_count() >= min_witnesses)
            .await;
        let all_agree = self.wait_until(|| self.agreeing_count() == cx.peers().len());
        _ = timeout(WITNESS_WAIT, all_agree).await;
        Ok(next_entry(registration))
    }
}

/// Returns the index and the ID of each other node.
fn peers(cx: &Context) -> impl Iterator<Item = (usize, &str)> {
    let nodes = cx.nodes().iter().map(|node| &**node).enumerate();
    nodes.filter(|(_, node)| *node != cx.id())
}

fn entry_key(node: &str) -> String {
    format!("kafka/incarnations/{node}")
}
