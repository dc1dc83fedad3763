//! A node's share of the counter: one key of seq-kv, which only that node writes.
//!
//! A plain write is not enough. A node may crash while a write is in flight, and restart before the
//! write arrives. That write would overwrite whatever the new process has stored. A share therefore
//! has a version and is replaced by compare-and-set, which costs the same two messages. A request
//! from the crashed process finds a newer version and fails.

use glomers::prelude::*;
use serde_json::value::{RawValue, to_raw_value};

/// The stored share of a node. Shares compare by version, so the newer one is greater.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Share {
    /// Number of times that this share was replaced.
    pub version: u64,
    /// Sum of the adds of this node's clients in all its incarnations. Each add fits in 64 bits; the
    /// sum may not.
    pub total: u128,
}

impl Share {
    /// Returns the next version of the share, with the given total.
    pub fn followed_by(self, total: u128) -> Share {
        let version = self.version + 1;
        Share { version, total }
    }
}

/// Returns the share that this node stored before a restart, and fences its earlier incarnations.
///
/// If the read is stale, the compare-and-set fails and both are retried. If the key holds something
/// other than a share, the node [stops](Context::fail).
///
/// # Panics
///
/// Panics if seq-kv rejects the request.
pub async fn take_over(cx: &Context) -> Share {
    let increment = |stored: Option<Box<RawValue>>| {
        let share = parse(cx.id(), stored.as_deref(), cx);
        to_raw_value(&share.followed_by(share.total)).expect("a share can be written as JSON")
    };
    let stored = retried(cx, async |cx| cx.seq_kv().update(cx.id(), increment).await)
        .await
        .unwrap_or_else(|error| panic!("the share cannot be taken over: {error}"));
    parse(cx.id(), Some(&stored), cx)
}

/// Replaces this node's share. This node's later reads return no state older than this change.
///
/// # Panics
///
/// Panics if a later incarnation of this node has taken over the share.
pub async fn replace(old: Share, new: Share, cx: &Context) {
    let attempt = async |cx: &Context| cx.seq_kv().compare_and_set(cx.id(), old, new).await;
    match retried(cx, attempt).await {
        Ok(()) => {}
        // An earlier attempt whose reply was lost may have succeeded.
        Err(error) if error.code == ErrorCode::PreconditionFailed => {
            let found = of(cx.id(), cx).await;
            assert_eq!(found, new, "only one process writes a node's share");
        }
        Err(error) => panic!("the share cannot be replaced: {error}"),
    }
}

/// Returns a node's share as of this node's last write or later, or zero if it has stored nothing.
///
/// If the key holds something other than a share, this node [stops](Context::fail).
///
/// # Panics
///
/// Panics if seq-kv rejects the request.
pub async fn of(node: &str, cx: &Context) -> Share {
    let stored: Option<Box<RawValue>> = retried(cx, async |cx| cx.seq_kv().read(node).await)
        .await
        .unwrap_or_else(|error| panic!("the share of {node} cannot be read: {error}"));
    parse(node, stored.as_deref(), cx)
}

/// Parses the value of a node's key, and stops this node if it is not a share.
///
/// The seq-kv client would report such a value as a transient error, so the read would be retried forever. A stopped
/// node sends no more messages, so the zero returned in that case has no effect.
fn parse(node: &str, stored: Option<&RawValue>, cx: &Context) -> Share {
    let Some(json) = stored else {
        return Share::default();
    };
    serde_json::from_str(json.get()).unwrap_or_else(|_| {
        cx.fail(Error::crash(format!(
            r#"key "{node}" of seq-kv holds {json}; expected {{"version": N, "total": N}}"#
        )));
        Share::default()
    })
}

/// Retries after transient errors. Every operation on a share is safe to retry.
async fn retried<T>(cx: &Context, attempt: impl AsyncFnMut(&Context) -> Result<T>) -> Result<T> {
    cx.retry_patiently(Backoff::default(), attempt).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_above_64_bits_is_stored_exactly() {
        let share = Share::default().followed_by(2 * u128::from(u64::MAX) + 1);
        let json = serde_json::to_string(&share).expect("a share can be written");
        assert_eq!(json, r#"{"version":1,"total":36893488147419103231}"#);
        assert_eq!(serde_json::from_str::<Share>(&json).ok(), Some(share));
    }
}
