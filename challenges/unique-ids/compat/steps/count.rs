//! Kept only for backward compatibility. Read `src/programs/step1_count.rs` instead.

use glomers::prelude::*;

use crate::steps::node::Step;

/// Issues 1, 2, 3 and so on.
#[derive(Default)]
pub struct Count(Cell<u64>);

impl Step for Count {
    fn generate(&self, _: &Context) -> String {
        let count = self.0.get() + 1;
        self.0.set(count);
        count.to_string()
    }
}
