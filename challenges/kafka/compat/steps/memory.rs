//! Kept only for backward compatibility. Read `src/programs/step1_memory.rs` instead.

use glomers::prelude::*;

use crate::steps::logs::{Key, Logs, MessagesByKey, Offsets};
use crate::steps::node::Step;

/// Keeps the logs in the memory of this node.
pub struct Memory;

impl Step for Memory {
    async fn send(&self, key: Key, msg: Value, logs: &Logs, _cx: &Context) -> Result<u64> {
        Ok(logs.append(&key, msg))
    }

    async fn poll(&self, offsets: Offsets, logs: &Logs, _cx: &Context) -> Result<MessagesByKey> {
        Ok(logs.read(&offsets))
    }
}
