//! Kept only for backward compatibility. Read `src/programs/step2_read_write.rs` instead.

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
