//! Kept only for backward compatibility. Read `src/programs/step3_clock.rs` instead.

use glomers::prelude::*;

use crate::programs::step3_clock::MyNode;
use crate::steps::node::Step;

/// Builds each ID from the node's name and the wall-clock time in milliseconds.
pub struct Clock;

impl Step for Clock {
    fn generate(&self, cx: &Context) -> String {
        MyNode::new(cx).next_id(cx)
    }
}
