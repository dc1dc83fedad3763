//! Leadership records: which node leads a shard, and which nodes are in sync with that leader.
//!
//! All nodes must agree on these records, so the records are stored in lin-kv. A node changes a record with a
//! compare-and-set, which expects the version that the node last saw. If two nodes attempt a change concurrently, only
//! one succeeds.
//!
//! Nodes contact lin-kv only to manage leadership. Client data never passes through lin-kv. PacificA (Lin et al., 2008)
//! and Kafka's controller use the same design: a small linearizable store decides which node leads.

use glomers::prelude::*;

use crate::hardened::placement;

/// A member of the cluster, that is, one incarnation of a node.
///
/// Nodes lose their memory when they are killed. Stored data therefore belongs to an incarnation, not to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(usize, u64)", into = "(usize, u64)")]
pub(crate) struct Member {
    /// The node's index in the list of all nodes.
    pub node: usize,
    /// The incarnation number, starting at 1.
    pub incarnation: u64,
}

impl From<(usize, u64)> for Member {
    fn from((node, incarnation): (usize, u64)) -> Self {
        Self { node, incarnation }
    }
}

impl From<Member> for (usize, u64) {
    fn from(Member { node, incarnation }: Member) -> Self {
        (node, incarnation)
    }
}

/// The leadership record of a shard. Each in-sync member stores every committed entry of the shard's journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leadership {
    /// Incremented on every change to the record.
    pub version: u64,
    /// Incremented whenever the leader changes. Within an epoch, the leader's journal is append-only.
    pub epoch: u64,
    /// The only member that may append new entries to the journal.
    pub leader: Member,
    /// The members that must store an entry before it is committed. They include the leader.
    pub in_sync: Vec<Member>,
}

impl Leadership {
    /// Returns the initial record of a shard. Node *n* leads shard *n*, and every node is in its first incarnation.
    /// `replicas` is the number of replicas per shard.
    pub(super) fn initial(shard: usize, node_count: usize, replicas: usize) -> Self {
        let first_incarnation = |node| Member {
            node,
            incarnation: 1,
        };
        Self {
            version: 0,
            epoch: 0,
            leader: first_incarnation(shard),
            in_sync: placement::replicas(shard, node_count, replicas)
                .map(first_incarnation)
                .collect(),
        }
    }

    /// Returns the next version of this record, with a different set of in-sync replicas.
    pub(super) fn with_in_sync(&self, in_sync: Vec<Member>) -> Self {
        Self {
            version: self.version + 1,
            in_sync,
            ..*self
        }
    }

    /// Returns the next version of this record, which starts a new epoch under `leader`. The new leader must be an
    /// in-sync replica.
    pub(super) fn with_new_leader(&self, leader: Member, in_sync: Vec<Member>) -> Self {
        Self {
            version: self.version + 1,
            epoch: self.epoch + 1,
            leader,
            in_sync,
        }
    }

    /// Returns whether a member is in sync. Such a member stores every committed entry.
    pub(super) fn is_in_sync(&self, member: Member) -> bool {
        self.in_sync.contains(&member)
    }
}

/// A proposed change to a leadership record. [`propose`] submits it to lin-kv.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Proposal {
    /// The index of the shard.
    pub shard: usize,
    /// The record that the proposer believes to be current.
    pub from: Leadership,
    /// The proposed record. If it equals `from`, the proposal only fetches the current record.
    pub to: Leadership,
}

/// A node's incarnation counter, as stored in lin-kv.
#[derive(Serialize, Deserialize)]
struct IncarnationCounter {
    count: u64,
    /// A random number chosen by the latest incarnation. If lin-kv's reply is lost and the node retries, this number
    /// lets the node recognize its own write, so that it does not increment `count` twice.
    token: u32,
}

/// Registers a new incarnation of this node in lin-kv and returns its number. Transient errors are retried without
/// limit.
///
/// # Errors
///
/// Returns an error if lin-kv reports a non-transient error. The counter in lin-kv may have been incremented anyway.
pub(super) async fn begin_incarnation(cx: &Context) -> Result<u64> {
    let key = format!("kafka/incarnations/{}", cx.id());
    let token = cx.rng().random();
    cx.retry_patiently(Backoff::default(), async |cx| {
        let lin_kv = cx.lin_kv();
        let initial_counter = IncarnationCounter { count: 1, token };
        match lin_kv.create_if_absent(&key, initial_counter).await {
            Ok(()) => return Ok(1),
            Err(error) if error.code == ErrorCode::PreconditionFailed => {}
            Err(error) => return Err(error),
        }
        let increment = |counter: Option<IncarnationCounter>| match counter {
            Some(counter) if counter.token == token => counter,
            counter => IncarnationCounter {
                count: counter.map_or(0, |counter| counter.count) + 1,
                token,
            },
        };
        Ok(lin_kv.update(&key, increment).await?.count)
    })
    .await
}

/// Applies a proposal in lin-kv and returns the resulting record. If `proposal.from` was still current, the result is
/// `proposal.to`. Otherwise, the result is the newer record that lin-kv holds. In both cases the outcome is final:
/// either the change has been made, or it never will be. Transient errors are retried without limit.
///
/// # Errors
///
/// Returns an error if lin-kv reports a non-transient error. The change may have been made by an earlier attempt, or
/// may still be made.
pub(super) async fn propose(cx: &Context, proposal: &Proposal) -> Result<Leadership> {
    let Proposal { shard, from, to } = proposal;
    let key = format!("kafka/leadership/{shard}");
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
