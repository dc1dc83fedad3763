//! Leadership records: which node leads a shard, and which nodes are in sync with that leader.
//!
//! All nodes must agree on these records, so the records are stored in lin-kv. A node changes a record with a
//! compare-and-set, which expects the version that the node last saw. If two nodes attempt a change concurrently, only
//! one succeeds.
//!
//! Nodes contact lin-kv only to manage leadership. Client data never passes through lin-kv. PacificA (Lin et al., 2008)
//! and Kafka's controller use the same design: a small linearizable store decides which node leads.

use glomers::prelude::*;

use crate::hardened::shard::placement;

/// One run of a node's process. A leader's role and a node's pending requests end with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(usize, u64)", into = "(usize, u64)")]
pub(crate) struct Incarnation {
    /// The node's index in the list of all nodes.
    pub node: usize,
    /// How often the node has started, including this time.
    pub number: u64,
}

impl From<(usize, u64)> for Incarnation {
    fn from((node, number): (usize, u64)) -> Self {
        Self { node, number }
    }
}

impl From<Incarnation> for (usize, u64) {
    fn from(Incarnation { node, number }: Incarnation) -> Self {
        (node, number)
    }
}

/// A member of the cluster, that is, a node with one of its disks. Stored entries belong to a member, so a node that
/// restarts with its disk is the same member, and a node that has lost its disk is a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(usize, u64)", into = "(usize, u64)")]
pub(crate) struct Member {
    /// The node's index in the list of all nodes.
    pub node: usize,
    /// The number of the first incarnation that had the disk.
    pub since: u64,
}

impl From<(usize, u64)> for Member {
    fn from((node, since): (usize, u64)) -> Self {
        Self { node, since }
    }
}

impl From<Member> for (usize, u64) {
    fn from(Member { node, since }: Member) -> Self {
        (node, since)
    }
}

/// The leadership record of a shard. Each in-sync member stores every committed entry of the shard's journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leadership {
    /// Incremented on every change to the record.
    pub version: u64,
    /// Incremented whenever the leader changes. Within an epoch, the leader's journal is append-only.
    pub epoch: u64,
    /// The only incarnation that may append new entries to the journal.
    pub leader: Incarnation,
    /// The members that must store an entry before it is committed. They include the leader's.
    pub in_sync: Vec<Member>,
}

impl Leadership {
    /// Returns the initial record of a shard. Node *n* leads shard *n*, and every node is in its first incarnation.
    /// `replicas` is the number of replicas per shard.
    pub(crate) fn initial(shard: usize, node_count: usize, replicas: usize) -> Self {
        Self {
            version: 0,
            epoch: 0,
            leader: Incarnation {
                node: shard,
                number: 1,
            },
            in_sync: placement::preferred_nodes(shard, node_count)
                .take(replicas)
                .map(|node| Member { node, since: 1 })
                .collect(),
        }
    }

    /// Returns the next version of this record, with a different set of in-sync replicas.
    pub(crate) fn with_in_sync(&self, in_sync: Vec<Member>) -> Self {
        Self {
            version: self.version + 1,
            in_sync,
            ..*self
        }
    }

    /// Returns the next version of this record, which starts a new epoch under `leader`. The new leader must be an
    /// in-sync replica.
    pub(crate) fn with_new_leader(&self, leader: Incarnation, in_sync: Vec<Member>) -> Self {
        Self {
            version: self.version + 1,
            epoch: self.epoch + 1,
            leader,
            in_sync,
        }
    }

    /// Returns whether a member is in sync. Such a member stores every committed entry.
    pub(crate) fn is_in_sync(&self, member: Member) -> bool {
        self.in_sync.contains(&member)
    }
}

/// A proposed change to a leadership record. [`propose`] submits it to lin-kv.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Proposal {
    /// The index of the shard.
    pub shard: usize,
    /// The record that the proposer believes to be current.
    pub from: Leadership,
    /// The proposed record. If it equals `from`, the proposal only fetches the current record.
    pub to: Leadership,
}

/// Applies a proposal in lin-kv and returns the resulting record. If `proposal.from` was still current, the result is
/// `proposal.to`. Otherwise, the result is the newer record that lin-kv holds. In both cases the outcome is final:
/// either the change has been made, or it never will be. Transient errors are retried without limit.
///
/// # Errors
///
/// Returns an error if lin-kv reports a non-transient error. The change may have been made by an earlier attempt, or
/// may still be made.
pub(crate) async fn propose(cx: &Context, proposal: &Proposal) -> Result<Leadership> {
    let Proposal { shard, from, to } = proposal;
    let key = key_of(*shard);
    cx.retry_patiently(Backoff::default(), async |cx| {
        let lin_kv = cx.lin_kv();
        let outcome = match from.version {
            0 => lin_kv.compare_and_set_or_create(&key, from, to).await,
            _ => lin_kv.compare_and_set(&key, from, to).await,
        };
        match outcome {
            Ok(()) => Ok(to.clone()),
            Err(error) if error.code == ErrorCode::PreconditionFailed => {
                let current_record: Option<Leadership> = lin_kv.read(&key).await?;
                current_record.ok_or(error)
            }
            Err(error) => Err(error),
        }
    })
    .await
}

/// Stores a record in lin-kv, unless lin-kv has a later one.
pub(crate) async fn restore(cx: &Context, shard: usize, record: &Leadership) -> Result<()> {
    let latest = |stored: Option<Leadership>| match stored {
        Some(stored) if stored.version > record.version => stored,
        _ => record.clone(),
    };
    cx.lin_kv().update(key_of(shard), latest).await.map(drop)
}

fn key_of(shard: usize) -> String {
    format!("kafka/leadership/{shard}")
}
