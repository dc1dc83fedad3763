//! Registers a starting node in lin-kv, which numbers its incarnations and remembers its disk.

use glomers::prelude::*;

use crate::hardened::leadership::{self, Leadership};

/// How often a node asks lin-kv whether a peer has restored its records.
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
#[derive(Clone, Copy)]
pub(super) struct DiskHistory {
    /// A random number. It is durable before the node registers, so a crash at any moment leaves the same member.
    pub id: u32,
    pub last_registration: Option<Registration>,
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
pub(super) async fn register(
    cx: &Context,
    disk: DiskHistory,
    records: &[(usize, Leadership)],
) -> Result<Registration> {
    let key = format!("kafka/incarnations/{}", cx.id());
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
            restore_records(cx, records).await?;
        }
        Ok(entry.registration)
    })
    .await
}

/// Gives lin-kv the records that it has forgotten, and waits until all peers have done so. Any of them may have the only
/// copy of a shard's latest record, and a takeover from an older one could lose committed entries.
async fn restore_records(cx: &Context, records: &[(usize, Leadership)]) -> Result<()> {
    let key_of = |node: &str| format!("kafka/restored/{node}");
    for (shard, record) in records {
        leadership::restore(cx, *shard, record).await?;
    }
    cx.lin_kv().write(key_of(cx.id()), true).await?;
    for peer in cx.peers() {
        let mut has_logged = false;
        while cx.lin_kv().read::<bool>(key_of(peer)).await?.is_none() {
            if !std::mem::replace(&mut has_logged, true) {
                cx.log(&format!(
                    "the data directory is older than lin-kv, so this node waits until {peer} has started with its data"
                ));
            }
            cx.sleep(RESTORE_POLL_INTERVAL).await;
        }
    }
    Ok(())
}
