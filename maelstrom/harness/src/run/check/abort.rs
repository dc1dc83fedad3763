//! Why a run ended before its history was complete.

use serde::{Deserialize, Serialize};

/// What aborted a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum AbortCause {
    /// A node was alive but did not respond, as in an endless loop.
    Hang,
    /// The nodes sent too many messages.
    Flood,
    /// A node crashed, did not start or exceeded another limit.
    Node,
    /// A build tool may have prevented a node's start.
    BuildTool,
    /// The simulator cannot run the program.
    Simulator,
    /// The harness itself failed, for example because the machine ran out of a resource.
    Harness,
}

impl AbortCause {
    /// Returns whether Eddy or Maelstrom could not go on, so that another run would end in the same way.
    pub fn is_in_harness(self) -> bool {
        matches!(self, AbortCause::Simulator | AbortCause::Harness)
    }
}
