//! The persistent admission state of a server. A server that starts with an empty disk must be *admitted* to the
//! cluster before it can vote or acknowledge entries. The reason is that the server might have lost an earlier disk,
//! and so might have forgotten its earlier votes and acknowledgments.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use glomers::NodeId;
use serde::{Deserialize, Serialize};

use super::{Purpose, cluster_id};
use crate::message::{Index, Term};

/// A random number that distinguishes a server's disk from its earlier disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskId(u64);

impl DiskId {
    /// Creates an ID from the low 48 bits of `seed`. A 64-bit ID would not do, because many JSON parsers round integers
    /// beyond 53 bits.
    pub(super) fn from_seed(seed: u64) -> Self {
        Self(seed & ((1 << 48) - 1))
    }
}

impl fmt::Display for DiskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// The ID of a cluster. It maps each *founder* (a server that has been a member since its first start) to the ID of the
/// disk on which it first started. It also has an entry such as `n2 joined` for each initial voter that was admitted as
/// a replacement. Those entries are not part of the ID.
pub type Founders = BTreeMap<NodeId, DiskId>;

/// A server's admission state: the ID of its disk, and whether the server has been admitted with that disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdmissionState {
    /// The ID of the server's current disk.
    pub disk: DiskId,
    /// The stage of the server's admission.
    pub status: Status,
}

/// The stages of admission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// The server's disk is empty. The server polls the others, and then founds a cluster or rejoins theirs.
    New,
    /// The server's disk is empty, and the server may only join a cluster that already exists.
    Recovering,
    /// The server has been admitted, and takes part in Raft.
    Member {
        /// The ID of the cluster, as far as this server knows it.
        founders: Founders,
        /// The restrictions on how this server may vote.
        floor: Floor,
    },
}

impl AdmissionState {
    /// Returns the servers that the cluster's ID names.
    pub(crate) fn known_members(&self) -> BTreeSet<&str> {
        match &self.status {
            Status::Member { founders, .. } => cluster_id::members(founders).collect(),
            Status::New | Status::Recovering => BTreeSet::new(),
        }
    }

    /// Returns the restrictions on the server's votes, or `None` if the server has not been admitted.
    pub fn floor(&self) -> Option<Floor> {
        match self.status {
            Status::Member { floor, .. } => Some(floor),
            Status::New | Status::Recovering => None,
        }
    }
}

/// The term and index of a log's last entry. A greater value means a more up-to-date log (Raft paper, §5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogEnd {
    /// The term of the entry.
    pub term: Term,
    /// The index of the entry.
    pub index: Index,
}

/// Two lower bounds that restrict a server's votes: one on the term, and one on the candidate's log. These restrictions
/// keep the server from contradicting the votes and acknowledgments that it sent before it lost its disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    /// The lowest term in which the server is allowed to vote. Before it lost its disk, the server might have voted in
    /// any lower term.
    pub(super) first_vote: Term,
    /// The server votes only for a candidate whose log is at least this up-to-date. Such a log contains every committed
    /// entry that the server might have acknowledged.
    pub log: LogEnd,
}

impl Floor {
    /// Returns whether the restrictions allow the server to send a message with the given `purpose`. A candidate's
    /// requests for votes are restricted too, because a candidate votes for itself.
    pub(super) fn allows(&self, purpose: Purpose) -> bool {
        match purpose {
            Purpose::PreVote(log) => log >= self.log,
            Purpose::Vote(term, log) => term >= self.first_vote && log >= self.log,
            Purpose::VoteReply(term) => term >= self.first_vote,
            Purpose::PreVoteReply | Purpose::Other => true,
        }
    }
}
