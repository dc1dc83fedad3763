//! Kept only for backward compatibility. Read `src/programs/step4_timestamp.rs` instead.

use glomers::prelude::*;

use crate::programs::step4_timestamp::MyNode;
use crate::steps::node::Step;

/// Builds each ID from the node's name and a strictly increasing timestamp.
#[derive(Default)]
pub struct Timestamp(MyNode);

impl Step for Timestamp {
    fn generate(&self, cx: &Context) -> String {
        self.0.next_id(cx)
    }
}
