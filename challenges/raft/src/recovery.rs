//! Recovers a node's only server from its disk, and refuses a log that is not its own.
//!
//! A quorum is counted among the nodes that `init` lists. Two of three nodes need not overlap with three of five, so a
//! log that was opened with another list could lose committed entries. The log therefore names its owner.

use std::collections::BTreeSet;
use std::fmt;

use glomers::{Context, Error, NodeId, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::admission::StartMode;
use crate::message::Command;
use crate::persistent::{Persistent, Record};
use crate::wal::{LOG_FORMAT, Scanned, Wal};

/// What a node has found on its disk.
pub struct Recovered<C> {
    /// The log, ready for appending.
    pub wal: Wal,
    /// The state that the server had made durable.
    pub persistent: Persistent<C>,
    /// The start mode that suits this disk, unless the operator has chosen one.
    pub default_start_mode: StartMode,
}

/// The node that writes a log, as stored in the log's [settings](Wal::store_settings).
#[derive(PartialEq, Serialize, Deserialize)]
struct Owner {
    node: NodeId,
    nodes: BTreeSet<NodeId>,
}

/// Opens the node's disk, and truncates any torn frame at its end. A log smaller than `min_compaction_bytes` is never
/// [due for compaction](Wal::should_compact).
///
/// # Errors
///
/// Returns an error if the disk cannot be read or is damaged, or if it was written by another program, by another node
/// or with another list of nodes. The disk is then unchanged.
pub fn recover<C>(cx: &Context, min_compaction_bytes: u64) -> Result<Recovered<C>>
where
    C: Command + DeserializeOwned,
{
    let mut persistent = Persistent::default();
    let replay = |record: Record<C>| persistent.replay(record);
    let log = Wal::scan(cx.open_disk(LOG_FORMAT)?, replay)?;
    let owner = Owner {
        node: cx.id().into(),
        nodes: cx.nodes().iter().cloned().collect(),
    };
    if let Some(mismatch) = owner.describe_mismatch(&log, persistent.log.last_index() > 0) {
        return Err(Error::crash(format!(
            "{} {mismatch}, but this is {owner}: refusing to start. Use the original nodes, or an empty data directory",
            log.name()
        )));
    }
    let default_start_mode = log.default_start_mode();
    let mut wal = log.open_for(cx, min_compaction_bytes)?;
    wal.store_settings(serde_json::to_value(owner)?);
    Ok(Recovered {
        wal,
        persistent,
        default_start_mode,
    })
}

impl Owner {
    /// Returns why this node cannot use a log, or `None` if it can.
    fn describe_mismatch(&self, log: &Scanned, has_entries: bool) -> Option<String> {
        if let Some(settings) = log.settings() {
            return match Self::deserialize(settings) {
                Ok(stored) => (stored != *self).then(|| format!("belongs to {stored}")),
                Err(_) => Some(format!("belongs to a node with the settings {settings}")),
            };
        }
        // Releases up to 0.3.0 stored no owner. But a cluster ID names only nodes of its cluster, and a quorum of them
        // once the log has an entry. The earliest releases stored no cluster ID either.
        let members = log.admission_state(0)?.known_members();
        let has_stranger = members.iter().any(|member| !self.nodes.contains(*member));
        let lacks_quorum = has_entries && (1..=self.nodes.len() / 2).contains(&members.len());
        (has_stranger || lacks_quorum).then(|| {
            format!(
                "belongs to a cluster with [{}]",
                Vec::from_iter(members).join(", ")
            )
        })
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes = Vec::from_iter(self.nodes.iter().map(|node| &**node));
        write!(f, "node {} of [{}]", self.node, nodes.join(", "))
    }
}
