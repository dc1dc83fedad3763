//! Kept only for backward compatibility. Read `src/programs/step2_retry.rs` instead.

use glomers::prelude::*;

use crate::steps::node::{Forward, Step};

/// Sends each value in its own message. Unlike `cx.send`, `cx.deliver` retries until the message is acknowledged.
pub struct Retry;

impl Step for Retry {
    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context) {
        let values = vec![value];
        cx.deliver(neighbor, Forward { values });
    }
}
