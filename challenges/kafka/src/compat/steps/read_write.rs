//! Step 2: keep the logs in lin-kv, which all nodes share.
//!
//! **Wrong**: if two nodes append concurrently, one overwrites the other's message. This is a lost
//! update.

use glomers::prelude::*;

use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets, messages_from};
use crate::steps::node::Step;

/// Reads a log from lin-kv, and writes it back with one more message.
pub struct ReadWrite;

impl Step for ReadWrite {
    async fn send(&self, key: Key, msg: Value, _logs: &Logs, cx: &Context) -> Result<u64> {
        let mut log: Vec<Value> = cx.lin_kv().read(&key).await?.unwrap_or_default();
        log.push(msg);
        cx.lin_kv().write(&key, &log).await?;
        Ok(log.len() as u64 - 1)
    }

    async fn poll(&self, offsets: Offsets, _logs: &Logs, cx: &Context) -> Result<MessagesByKey> {
        let mut messages = MessagesByKey::new();
        for (key, from) in offsets {
            let log: Option<Vec<Value>> = cx.lin_kv().read(&key).await?;
            messages.insert(key, messages_from(&log.unwrap_or_default(), from));
        }
        Ok(messages)
    }
}
