//! The messages of the admission protocol, which are called *notes*. A note is piggybacked on a regular Raft message.
//!
//! A server that starts with an empty disk must be *admitted* before it may vote or acknowledge entries. The admission
//! protocol decides when that is safe. Each disk has a random *disk ID*, which distinguishes it from the server's
//! earlier disks.

use serde::{Deserialize, Serialize};

use super::state::{DiskId, Founders, LogEnd};
use crate::message::{Term, Voters};

/// Admission data that is attached to a Raft message. Every message has a note, unless it comes from an earlier release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The sender's disk is empty. Only release 0.2.0 sends this note, and later releases ignore it. They must
    /// still parse it, or they would drop the Raft message that carries it during an upgrade.
    New {
        /// The sender's disk ID.
        disk: DiskId,
        /// The receiver's disk ID, if the sender has seen it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen: Option<DiskId>,
        /// The time since the sender started, in milliseconds.
        uptime_ms: u64,
    },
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
