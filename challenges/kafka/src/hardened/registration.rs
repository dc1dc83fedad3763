//! Registers a starting node in lin-kv, which numbers its incarnations and remembers its disk.
//!
//! lin-kv ends with its test, but a data directory may outlive it. The nodes then *restore* lin-kv from their disks.

use std::collections::BTreeMap;

use glomers::prelude::*;
use serde::de::DeserializeOwned;

use crate::hardened::leadership::{self, Leadership};

/// How often a node asks lin-kv for a peer's progress in a restore.
const RESTORE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Who a process is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Registration {
    /// The number of this incarnation.
    pub incarnation: u64,
    /// The number of the first incarnation that had this disk.
    pub member_since: u64,
}

impl Registration {
    /// Returns the registration of an incarnation that starts with a new disk.
    pub(crate) fn with_new_disk(incarnation: u64) -> Self {
        Self {
            incarnation,
            member_since: incarnation,
        }
    }

    /// Returns the registration of the next incarnation with the same disk.
    pub(crate) fn restarted(self) -> Self {
        Self {
            incarnation: self.incarnation + 1,
            ..self
        }
    }
}

/// What a node's disk says about its earlier incarnations.
pub(super) struct DiskHistory {
    /// A random number. It is durable before the node registers, so a crash at any moment leaves the same member.
    pub id: u32,
    pub last_registration: Option<Registration>,
    /// The latest disk of each peer that this node has heard from, by node index.
    pub peers: BTreeMap<usize, PeerDisk>,
}

/// The disk of a peer. Only lin-kv can tell a replaced disk from a node's first, so a restore has to check them.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct PeerDisk {
    pub id: u32,
    pub member_since: u64,
}

/// A node's entry in lin-kv.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct NodeEntry {
    registration: Registration,
    disk: u32,
    /// A random number chosen by the latest incarnation. If lin-kv's reply is lost and the node retries, this number
    /// lets the node recognize its own write, so that it does not register twice.
    token: u32,
    /// Whether the disk is older than lin-kv, as it is if a new test reuses a data directory.
    predates_lin_kv: bool,
}

/// Registers a new incarnation of this node. `records` are the leadership records on its disk, by shard. Transient errors
/// are retried without limit.
///
/// # Errors
///
/// Returns an error if lin-kv reports a non-transient error. An incarnation may have been registered anyway.
/// [Stops the node](Context::fail) if a restore finds that a peer has lost its disk.
pub(super) async fn register(
    cx: &Context,
    disk: &DiskHistory,
    records: &[(usize, Leadership)],
) -> Result<Registration> {
    let key = entry_key(cx.id());
    let token = cx.rng().random();
    let first_entry = NodeEntry {
        registration: disk
            .last_registration
            .map_or(Registration::with_new_disk(1), Registration::restarted),
        disk: disk.id,
        token,
        predates_lin_kv: disk.last_registration.is_some(),
    };
    let next_entry = |entry: Option<NodeEntry>| match entry {
        None => first_entry,
        Some(entry) if entry.token == token => entry,
        Some(entry) => NodeEntry {
            registration: if entry.disk == disk.id {
                entry.registration.restarted()
            } else {
                Registration::with_new_disk(entry.registration.incarnation + 1)
            },
            disk: disk.id,
            token,
            ..entry
        },
    };
    cx.retry_patiently(Backoff::default(), async |cx| {
        // At a first start, this saves the read of an update.
        if disk.last_registration.is_none() {
            match cx.lin_kv().create_if_absent(&key, first_entry).await {
                Err(error) if error.code == ErrorCode::PreconditionFailed => {}
                outcome => return outcome.map(|()| first_entry.registration),
            }
        }
        let entry = cx.lin_kv().update(&key, next_entry).await?;
        if entry.predates_lin_kv {
            restore(cx, disk, records).await?;
        }
        Ok(entry.registration)
    })
    .await
}

/// Gives lin-kv the records that it has forgotten, and waits until all peers have done so. Any of them may have the only
/// copy of a shard's latest record, and a takeover from an older one could lose committed entries.
async fn restore(cx: &Context, disk: &DiskHistory, records: &[(usize, Leadership)]) -> Result<()> {
    for (shard, record) in records {
        leadership::restore(cx, *shard, record).await?;
    }
    let mut restoring_nodes = Vec::new();
    for (index, node) in cx.nodes().iter().enumerate() {
        let entry: NodeEntry = wait_for_key(cx, &entry_key(node), node).await?;
        if disk
            .peers
            .get(&index)
            .is_some_and(|known| known.is_lost(entry))
        {
            let error = Error::crash(format!(
                "{node} has lost its data, and so has lin-kv: refusing to start, since committed messages may be \
                 missing. Put the directory of {node} back, or empty those of all nodes"
            ));
            cx.fail(error.clone());
            return Err(error);
        }
        // A node that never registered before has no records.
        restoring_nodes.extend(entry.predates_lin_kv.then_some(node));
    }
    cx.lin_kv().write(restored_key(cx.id()), true).await?;
    for node in restoring_nodes {
        wait_for_key::<bool>(cx, &restored_key(node), node).await?;
    }
    Ok(())
}

impl PeerDisk {
    /// Returns whether the peer has registered with another disk that does not count as a later member.
    fn is_lost(self, entry: NodeEntry) -> bool {
        entry.disk != self.id && entry.registration.member_since <= self.member_since
    }
}

/// Returns the value of a key in lin-kv, once `writer` has created it.
async fn wait_for_key<T: DeserializeOwned>(cx: &Context, key: &str, writer: &str) -> Result<T> {
    let mut has_logged = false;
    loop {
        if let Some(value) = cx.lin_kv().read(key).await? {
            return Ok(value);
        }
        if !std::mem::replace(&mut has_logged, true) {
            cx.log(&format!(
                "the data directory is older than lin-kv, so this node waits for {writer}"
            ));
        }
        cx.sleep(RESTORE_POLL_INTERVAL).await;
    }
}

fn entry_key(node: &str) -> String {
    format!("kafka/incarnations/{node}")
}

fn restored_key(node: &str) -> String {
    format!("kafka/restored/{node}")
}
