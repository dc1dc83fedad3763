//! Public items that other crates may depend on. Neither the lesson nor the binary uses them.

/// The one-file solution as a step.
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
