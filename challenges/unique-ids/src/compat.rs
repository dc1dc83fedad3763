//! Public items that exist only for backward compatibility. Nothing else in this crate needs them.

/// Exposes the solution in `simple.rs` under its former name, and implements the `Step` trait for it.
pub mod node_count {
    use glomers::Context;

    use crate::steps::node::Step;

    /// Builds each ID from the node's name and a counter (hence the name `NodeCount`). For example, node `n0` issues
    /// `n0-1`, `n0-2` and so on.
    pub type NodeCount = crate::simple::Generator;

    impl Step for NodeCount {
        fn generate(&self, cx: &Context) -> String {
            self.next_id(cx)
        }
    }
}
