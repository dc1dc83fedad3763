//! The messages of admission. They travel attached to the protocol's own messages.

use serde::{Deserialize, Serialize};

use super::standing::{DiskId, Founders, LogEnd};
use crate::message::{Term, Voters};

/// An attachment to a message. A message without one comes from a server that has been admitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Note {
    /// The sender is empty and knows of no data.
    New {
        /// The sender's disk.
        disk: DiskId,
        /// The receiver's disk, if the sender has heard of it. It proves that the note was not sent
        /// before the receiver lost an earlier disk.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seen: Option<DiskId>,
        /// The time since the sender started, in milliseconds.
        uptime_ms: u64,
    },
    /// These servers started the cluster.
    Founders(Founders),
    /// The sender is empty, knows that the cluster has started before, and asks for a report.
    RollCall {
        /// The sender's disk.
        disk: DiskId,
    },
    /// The response to a roll call.
    Present {
        /// The disk of the server that asked.
        caller: DiskId,
        /// The sender's state, or `None` if it has not been admitted either.
        report: Option<Report>,
    },
}

/// The state of a server, for another that has lost its disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// The latest term that it has seen.
    pub term: Term,
    /// The end of its log.
    pub log: LogEnd,
    /// The voters of its latest configuration.
    pub voters: Voters,
    /// Whether it leads in `term`, and that configuration is committed.
    pub leads: bool,
}
