//! Step 3: the wall clock instead of a counter, because time advances while a node is down.
//!
//! **Wrong**: two requests in the same millisecond get the same ID.

use glomers::prelude::*;

use crate::steps::node::Step;

/// Issues the node's name and its wall clock in milliseconds.
pub struct Clock;

impl Step for Clock {
    fn generate(&self, cx: &Context) -> String {
        let now = cx.wall_clock().as_millis();
        format!("{}-{now}", cx.id())
    }
}
