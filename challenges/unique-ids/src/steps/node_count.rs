//! Step 2: the node's name and a counter.
//!
//! **Wrong** if a node restarts, because it counts from 1 again.

use glomers::prelude::*;

use crate::steps::count::Count;
use crate::steps::node::Step;

/// Issues n0-1, n0-2, n0-3 and so on.
#[derive(Default)]
pub struct NodeCount(Count);

impl Step for NodeCount {
    fn generate(&self, cx: &Context) -> String {
        let count = self.0.generate(cx);
        format!("{}-{count}", cx.id())
    }
}
