//! Public items kept for backward compatibility. Neither the lesson nor the binary uses them.

/// Adapts the one-file solution (`simple.rs`) to the `Step` trait.
pub mod node_count {
    use glomers::Context;

    use crate::steps::node::Step;

    /// Issues n0-1, n0-2, n0-3 and so on.
    pub type NodeCount = crate::simple::Generator;

    impl Step for NodeCount {
        fn generate(&self, cx: &Context) -> String {
            self.next_id(cx)
        }
    }
}
