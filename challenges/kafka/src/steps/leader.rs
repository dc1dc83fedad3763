//! Step 4: keep each log in the memory of one node, its leader. Other nodes forward requests to it.
//!
//! **Wrong** if a leader restarts, because it has lost its logs.

use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::hardened::placement::shard_of;
use crate::steps::logs::{Found, Key, Logs, Offsets};
use crate::steps::node::{Request, Step};

/// Forwards sends and polls to the leader of each key.
pub struct Leader;

impl Step for Leader {
    async fn send(&self, key: Key, msg: Value, logs: &Logs, cx: &Context) -> Result<u64> {
        let leader = leader(&key, cx);
        if **leader == *cx.id() {
            return Ok(logs.append(&key, msg));
        }
        let sent: Sent = cx.call(leader, &Request::Send { key, msg }).await?;
        Ok(sent.offset)
    }

    async fn poll(&self, offsets: Offsets, logs: &Logs, cx: &Context) -> Result<Found> {
        let mut by_leader: BTreeMap<&NodeId, Offsets> = BTreeMap::new();
        for (key, from) in offsets {
            let offsets = by_leader.entry(leader(&key, cx)).or_default();
            offsets.insert(key, from);
        }
        let mut found = Found::new();
        for (leader, offsets) in by_leader {
            if **leader == *cx.id() {
                found.extend(logs.read(&offsets));
            } else {
                let polled: Polled = cx.call(leader, &Request::Poll { offsets }).await?;
                found.extend(polled.msgs);
            }
        }
        Ok(found)
    }
}

/// Returns the leader of a key. It depends only on a hash of the key, so all nodes agree on it.
pub(super) fn leader<'a>(key: &str, cx: &'a Context) -> &'a NodeId {
    let nodes = cx.nodes();
    &nodes[shard_of(key, nodes.len())]
}

/// The leader's reply to a send.
#[derive(Deserialize)]
struct Sent {
    offset: u64,
}

/// The leader's reply to a poll.
#[derive(Deserialize)]
struct Polled {
    msgs: Found,
}
