//! The messages of the admission protocol, which are called *notes*. A note is piggybacked on a regular Raft message.
//!
//! A server that starts with an empty disk must be *admitted* before it may vote or acknowledge entries. The admission
//! protocol decides when that is safe. Each disk has a random *disk ID*, which distinguishes it from the server's
//! earlier disks.

use serde::{Deserialize, Serialize};

use super::state::{DiskId, Founders, LogEnd};
use crate::message::{Term, Voters};

/// The admission data that every Raft message carries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The sender is a member of the cluster with this ID.
    Founders(Founders),
    /// A *roll call*, which asks the receiver for a [`Report`]. A server sends a roll call if its own disk is empty.
    RollCall {
        /// The sender's disk ID.
        disk: DiskId,
    },
    /// The reply to a roll call. The name comes from answering "Present!"
    Present {
        /// The disk ID of the server that sent the roll call.
        caller: DiskId,
        /// The sender's state, or `None` if the sender is itself still waiting to be admitted.
        report: Option<Report>,
    },
}

/// A server's state, as reported to a server whose disk is empty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The latest term that the server has seen.
    pub term: Term,
    /// The term and index of the last entry in the server's log.
    pub log: LogEnd,
    /// The voters of the server's latest configuration.
    pub voters: Voters,
    /// True if the server is the leader of `term` and has committed its latest configuration.
    pub leads: bool,
}
