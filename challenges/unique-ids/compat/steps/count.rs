//! Kept only for backward compatibility. Read `src/programs/step1_count.rs` instead.

use glomers::prelude::*;

use crate::programs::step1_count::MyNode;
use crate::steps::node::Step;

/// Issues 1, 2, 3 and so on.
#[derive(Default)]
pub struct Count(MyNode);

impl Step for Count {
    fn generate(&self, cx: &Context) -> String {
        self.0.next_id(cx)
    }
}
