//! Kept only for backward compatibility. Read `src/programs/step4_timestamp.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;

/// Builds each ID from the node's name and a strictly increasing timestamp.
#[derive(Default)]
pub struct Timestamp {
    last_timestamp: Cell<u128>,
}

impl Step for Timestamp {
    fn generate(&self, cx: &Context) -> String {
        let now = cx.wall_clock().as_millis();
        let timestamp = now.max(self.last_timestamp.get() + 1);
        self.last_timestamp.set(timestamp);
        format!("{}-{timestamp}", cx.id())
    }
}
