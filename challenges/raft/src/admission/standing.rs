//! The part of a server's admission that is stored on its disk.

use std::collections::BTreeMap;
use std::fmt;

use glomers::NodeId;
use serde::{Deserialize, Serialize};

use super::Purpose;
use crate::message::{Index, Term};

/// A random number that tells a server's disk from its earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskId(pub(crate) u64);

impl DiskId {
    /// Keeps 48 bits, because many JSON parsers are exact only up to 53.
    pub(super) fn from_seed(seed: u64) -> Self {
        Self(seed & ((1 << 48) - 1))
    }
}

impl fmt::Display for DiskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// The servers that started a cluster, with the disks that they had then.
pub type Founders = BTreeMap<NodeId, DiskId>;

/// A server's disk, and whether it has been admitted with that disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    /// The disk.
    pub disk: DiskId,
    /// The stage of its admission.
    pub status: Status,
}

/// The stages of admission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// The server is empty, and so is every server that it has heard from. It takes part in pre-votes only.
    New,
    /// The server is empty, but the cluster has started before. It takes part in nothing.
    Recovering,
    /// The server takes part in the protocol.
    Member {
        /// The founders, if this server is one of them.
        founders: Founders,
        /// The limits on its votes.
        floor: Floor,
    },
}

impl Status {
    /// Returns the status of a server that cannot have forgotten anything.
    pub(super) fn founder(founders: Founders) -> Self {
        let floor = Floor::default();
        Self::Member { founders, floor }
    }
}

/// The last entry of a log. The greater of two belongs to the more up-to-date log (§5.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogEnd {
    /// The term of the entry.
    pub term: Term,
    /// The index of the entry.
    pub index: Index,
}

/// The limits that make a server vote as if it remembered its lost disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    /// The first term in which it cannot have voted.
    pub first_vote: Term,
    /// The end of a log that has every committed entry it can have acknowledged.
    pub log: LogEnd,
}

impl Floor {
    /// Returns whether a message respects the limits. They apply to the server's own candidacy too, which
    /// includes a vote for itself.
    pub(super) fn allows(&self, purpose: Purpose) -> bool {
        match purpose {
            Purpose::PreVote(log) => log >= self.log,
            Purpose::Vote(term, log) => term >= self.first_vote && log >= self.log,
            Purpose::VoteReply(term) => term >= self.first_vote,
            Purpose::PreVoteReply | Purpose::Other => true,
        }
    }
}
