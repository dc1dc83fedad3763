//! Step 3: use the wall clock instead of a counter, because a counter starts over after a restart and the clock does
//! not.
//!
//! **Wrong**: two requests in the same millisecond get the same ID.

use glomers::prelude::*;

use crate::steps::node::Step;

/// Builds each ID from the node's name and the wall-clock time in milliseconds.
pub struct Clock;

impl Step for Clock {
    fn generate(&self, cx: &Context) -> String {
        let now = cx.wall_clock().as_millis();
        format!("{}-{now}", cx.id())
    }
}
