//! Kept only for backward compatibility. Read `src/programs/step4_leader.rs` instead.

use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::hardened::placement::shard_of;
use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets};
use crate::steps::node::{Request, Step};

/// Forwards sends and polls to the leader of each key.
pub struct Leader;

impl Step for Leader {
    async fn send(&self, key: Key, msg: Value, logs: &Logs, cx: &Context) -> Result<u64> {
        let leader = leader(&key, cx);
        if **leader == *cx.id() {
            return Ok(logs.append(&key, msg));
        }
        let reply: SendOk = cx.call(leader, &Request::Send { key, msg }).await?;
        Ok(reply.offset)
    }

    async fn poll(&self, offsets: Offsets, logs: &Logs, cx: &Context) -> Result<MessagesByKey> {
        let mut offsets_by_leader: BTreeMap<&NodeId, Offsets> = BTreeMap::new();
        for (key, from) in offsets {
            let offsets = offsets_by_leader.entry(leader(&key, cx)).or_default();
            offsets.insert(key, from);
        }
        let mut messages = MessagesByKey::new();
        for (leader, offsets) in offsets_by_leader {
            if **leader == *cx.id() {
                messages.extend(logs.read(&offsets));
            } else {
                let reply: PollOk = cx.call(leader, &Request::Poll { offsets }).await?;
                messages.extend(reply.msgs);
            }
        }
        Ok(messages)
    }
}

/// Returns the leader of a key. The result depends only on a hash of the key, so all nodes compute the same leader.
pub(super) fn leader<'a>(key: &str, cx: &'a Context) -> &'a NodeId {
    let nodes = cx.nodes();
    &nodes[shard_of(key, nodes.len())]
}

/// The leader's reply to a send.
#[derive(Deserialize)]
struct SendOk {
    offset: u64,
}

/// The leader's reply to a poll.
#[derive(Deserialize)]
struct PollOk {
    msgs: MessagesByKey,
}
