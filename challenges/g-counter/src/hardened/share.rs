//! Stores each node's *share* of the counter: the sum of the `add` requests that the node has accepted. Each share has
//! its own key in seq-kv, Maelstrom's sequentially consistent store. Only the share's owner writes that key.
//!
//! A plain write is not safe. A node may crash while a write is in flight, and restart before the write arrives. The
//! late write would overwrite whatever the new process has stored. To prevent this, each share has a version number,
//! and the node replaces its share with compare-and-set. A late request from the crashed process then fails, because
//! the version has changed. Compare-and-set costs two messages, just like a write.

use glomers::prelude::*;
use serde_json::value::{RawValue, to_raw_value};

/// The stored share of a node. Shares are ordered by version, so a newer share is greater than an older share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Share {
    /// The number of times that this share has been replaced.
    pub version: u64,
    /// The sum of all `add` requests that the node has accepted, across restarts. Each amount fits in 64 bits, but the
    /// sum can be larger.
    pub total: u128,
}

impl Share {
    /// Returns the next version of the share, with the given total.
    pub(super) fn next_version(self, total: u128) -> Share {
        let version = self.version + 1;
        Share { version, total }
    }
}

/// Claims this node's share for the current process by incrementing the share's version. Returns the updated share. If
/// an earlier process of this node still has writes in flight, the new version makes those writes fail.
///
/// Most starts are first starts, so this function tries to create the share, which takes one request. If the share
/// exists, the function reads it and then replaces it with compare-and-set. If the read was stale, the compare-and-set
/// fails, and the function reads again. If the key holds something other than a share, the node [stops](Context::fail).
///
/// # Panics
///
/// Panics if seq-kv rejects the request.
pub(super) async fn take_over(cx: &Context) -> Share {
    // No stored share has version 0, so this request succeeds only if the key does not exist.
    let (absent, first) = (Share::default(), Share::default().next_version(0));
    let create = async |cx: &Context| {
        cx.seq_kv()
            .compare_and_set_or_create(cx.id(), absent, first)
            .await
    };
    if with_retries(cx, create).await.is_ok() {
        return first;
    }
    let increment_version = |stored_json: Option<Box<RawValue>>| {
        let share = parse(cx.id(), stored_json.as_deref(), cx);
        to_raw_value(&share.next_version(share.total)).expect("a share can be written as JSON")
    };
    let stored_json = with_retries(cx, async |cx| {
        cx.seq_kv().update(cx.id(), increment_version).await
    })
    .await
    .unwrap_or_else(|error| panic!("the share cannot be taken over: {error}"));
    parse(cx.id(), Some(&stored_json), cx)
}

/// Replaces this node's share. After this write, seq-kv never serves this node an older state.
///
/// # Panics
///
/// Panics if a newer process of this node has taken over the share.
pub(super) async fn replace(old: Share, new: Share, cx: &Context) {
    let attempt = async |cx: &Context| cx.seq_kv().compare_and_set(cx.id(), old, new).await;
    match with_retries(cx, attempt).await {
        Ok(()) => {}
        // An earlier attempt may have succeeded, even though its reply was lost.
        Err(error) if error.code == ErrorCode::PreconditionFailed => {
            let stored_share = read_share(cx.id(), cx).await;
            assert_eq!(stored_share, new, "only one process writes a node's share");
        }
        Err(error) => panic!("the share cannot be replaced: {error}"),
    }
}

/// Reads the share of `node`. Returns a share with version 0 and total 0 if `node` has stored nothing. The read may be
/// stale, but it is at least as recent as this node's last write.
///
/// If the key holds something other than a share, this node [stops](Context::fail).
///
/// # Panics
///
/// Panics if seq-kv rejects the request.
pub(super) async fn read_share(node: &str, cx: &Context) -> Share {
    let stored_json: Option<Box<RawValue>> =
        with_retries(cx, async |cx| cx.seq_kv().read(node).await)
            .await
            .unwrap_or_else(|error| panic!("the share of {node} cannot be read: {error}"));
    parse(node, stored_json.as_deref(), cx)
}

/// Parses the value of `node`'s key as a share. Returns the default share if the key does not exist (`stored_json` is
/// `None`).
///
/// If the value is not a valid share, this function stops the local node. It then returns the default share, which is
/// harmless because a stopped node sends no more messages.
///
/// The seq-kv client could parse the value itself, but it would report an invalid value as a transient error. The read
/// would then be retried forever.
fn parse(node: &str, stored_json: Option<&RawValue>, cx: &Context) -> Share {
    let Some(json) = stored_json else {
        return Share::default();
    };
    serde_json::from_str(json.get()).unwrap_or_else(|_| {
        cx.fail(Error::crash(format!(
            r#"key "{node}" of seq-kv holds {json}; expected {{"version": N, "total": N}}"#
        )));
        Share::default()
    })
}

/// Calls `attempt`, and retries it after transient errors. `retry_patiently` doubles the timeout when an attempt times
/// out. Every operation on a share is safe to retry.
async fn with_retries<T>(
    cx: &Context,
    attempt: impl AsyncFnMut(&Context) -> Result<T>,
) -> Result<T> {
    cx.retry_patiently(Backoff::default(), attempt).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_above_64_bits_is_stored_exactly() {
        let share = Share::default().next_version(2 * u128::from(u64::MAX) + 1);
        let json = serde_json::to_string(&share).expect("a share can be written");
        assert_eq!(json, r#"{"version":1,"total":36893488147419103231}"#);
        assert_eq!(serde_json::from_str::<Share>(&json).ok(), Some(share));
    }
}
