//! Step 3 of the lesson: use the wall clock instead of a counter. Unlike a counter, the clock does not start over when
//! a node restarts.
//!
//! This step is **wrong**: if a node receives two requests in the same millisecond, both get the same ID.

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
