//! Public items that exist only for backward compatibility. Nothing else in this crate needs them.

#![allow(deprecated, reason = "these items build on `steps`")]

#[deprecated(note = "use `Strategy`")]
pub mod steps;
mod strategy;

pub use self::strategy::Strategy;

/// Exposes the solution in `simple.rs` under its former name, and implements the `Step` trait for it.
pub mod node_count {
    use glomers::Context;

    use crate::steps::node::Step;

    /// Builds each ID from the node's name and a counter (hence the name `NodeCount`). For example, node `n0` issues
    /// `n0-1`, `n0-2` and so on.
    pub type NodeCount = crate::simple::MyNode;

    impl Step for NodeCount {
        fn generate(&self, cx: &Context) -> String {
            self.next_id(cx)
        }
    }
}

impl Strategy {
    /// The former name of [`Simple`](Self::Simple).
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const NodeCount: Self = Self::Simple;
}
