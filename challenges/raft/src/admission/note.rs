//! The messages of the admission protocol, which decides when a server with an empty disk may vote and acknowledge
//! entries. These messages are piggybacked on the server's own messages.

use serde::{Deserialize, Serialize};

use super::state::{DiskId, Founders, LogEnd};
use crate::message::{Term, Voters};

/// Admission data attached to a message. A message without a note comes from a server that has been admitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The sender's disk is empty, and the sender has not heard from any server with data.
    New {
        /// The sender's disk.
        disk: DiskId,
        /// The receiver's disk ID, if the sender has learned it. Echoing the ID proves that the note was sent after the
        /// receiver got its current disk.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen: Option<DiskId>,
        /// The time since the sender started, in milliseconds.
        uptime_ms: u64,
    },
    /// Lists the servers that bootstrapped the cluster.
    Founders(Founders),
    /// A *roll call*, which requests a [`Report`]. The sender's disk is empty, but the cluster already exists.
    RollCall {
        /// The sender's disk.
        disk: DiskId,
    },
    /// The response to a roll call.
    Present {
        /// The disk ID of the server that sent the roll call.
        caller: DiskId,
        /// The sender's state, or `None` if the sender has not been admitted either.
        report: Option<Report>,
    },
}

/// A server's state, as reported to a server that has lost its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The latest term that the server has seen.
    pub term: Term,
    /// The end of the server's log.
    pub log: LogEnd,
    /// The voters of the server's latest configuration.
    pub voters: Voters,
    /// Whether the server is the leader of `term` and its latest configuration is committed.
    pub leads: bool,
}
