//! Kept only for backward compatibility. Read `src/programs/variant_copies.rs` instead.

use std::collections::BTreeMap;

use glomers::prelude::*;
use tokio::sync::{Mutex, OnceCell};

use crate::steps::leader::{Leader, leader};
use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets};
use crate::steps::node::{Request, Step};

/// Forwards each request to the key's leader. The leader replicates messages synchronously.
#[derive(Default)]
pub struct Copies {
    /// The leader holds this lock while it replicates a message, so that all replicas store messages in the same order.
    append_lock: Mutex<()>,
    /// Set once this node has recovered its logs from the other replicas.
    recovered: OnceCell<()>,
}

impl Step for Copies {
    async fn send(&self, key: Key, msg: Value, logs: &Logs, cx: &Context) -> Result<u64> {
        self.recover(logs, cx).await;
        if **leader(&key, cx) != *cx.id() {
            return Leader.send(key, msg, logs, cx).await;
        }
        let _guard = self.append_lock.lock().await;
        for node in cx.peers() {
            replicate(node, &key, &msg, logs, cx).await?;
        }
        Ok(logs.append(&key, msg))
    }

    async fn poll(&self, offsets: Offsets, logs: &Logs, cx: &Context) -> Result<MessagesByKey> {
        self.recover(logs, cx).await;
        Leader.poll(offsets, logs, cx).await
    }
}

impl Copies {
    /// Fetches the logs from all other nodes. Only the first call after startup does any work.
    async fn recover(&self, logs: &Logs, cx: &Context) {
        let recover = async || {
            for node in cx.peers() {
                let fetch_logs = async || cx.call::<LogsOk>(node, &Request::Logs).await;
                if let Ok(reply) = cx.retry(Backoff::default(), fetch_logs).await {
                    for (key, log) in reply.logs {
                        logs.store_messages(&key, 0, log);
                    }
                }
            }
        };
        self.recovered.get_or_init(recover).await;
    }
}

/// Replicates `msg` to `node`, along with any earlier messages that `node` is missing. Retries on failure.
async fn replicate(node: &NodeId, key: &Key, msg: &Value, logs: &Logs, cx: &Context) -> Result<()> {
    let offset = logs.length(key);
    let mut from = offset;
    while from <= offset {
        let mut msgs = logs.tail(key, from);
        msgs.push(msg.clone());
        let key = key.clone();
        let request = Request::Copy { key, from, msgs };
        let attempt = async || cx.call::<CopyOk>(node, &request).await;
        from = cx.retry(Backoff::default(), attempt).await?.length;
    }
    Ok(())
}

/// A replica's reply to `Request::Copy`. It reports the length of the replica's log.
#[derive(Deserialize)]
struct CopyOk {
    length: u64,
}

/// A replica's reply to `Request::Logs`.
#[derive(Deserialize)]
struct LogsOk {
    logs: BTreeMap<Key, Vec<Value>>,
}
