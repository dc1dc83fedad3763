//! Each [`Step`](node::Step) delegates to its program in `src/programs/`.

#[path = "../../../../maelstrom/harness/tests/mutants/g_counter/node.rs"]
pub mod node;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as versions;

/// Implements `Step` with the `Request` and `Reply` that are in scope. `$node` gets the program's node from `$this`.
macro_rules! delegate {
    ($step:ty, |$this:pat_param| $node:expr) => {
        use glomers::{Context, Node, Result};

        impl super::node::Step for $step {
            async fn add(&self, delta: u64, cx: &Context) -> Result<()> {
                let $this = self;
                $node.handle(Request::Add { delta }, cx).await.map(drop)
            }

            async fn read(&self, cx: &Context) -> Result<u128> {
                let $this = self;
                match $node.handle(Request::Read, cx).await? {
                    Reply::ReadOk { value } => Ok(value),
                    Reply::AddOk => unreachable!("a read gets `read_ok`"),
                }
            }

            async fn background(&self, cx: &Context) {
                let $this = self;
                $node.background(cx).await;
            }
        }
    };
}

/// Step 1.
pub mod one_key {
    use crate::programs::step1_one_key::{MyNode, Reply, Request};

    /// Updates the sum with a non-atomic read-modify-write.
    pub struct OneKey;
    delegate!(OneKey, |_| MyNode::default());
}

/// Step 2.
pub mod compare_and_set {
    use crate::programs::step2_compare_and_set::{MyNode, Reply, Request};

    /// Updates the sum with compare-and-set.
    pub struct CompareAndSet;
    delegate!(CompareAndSet, |_| MyNode::default());
}

/// Step 3.
pub mod change_first {
    use crate::programs::step3_change_first::{MyNode, Reply, Request};

    /// Changes a dummy key before it reads the sum.
    pub struct ChangeFirst;
    delegate!(ChangeFirst, |_| MyNode::default());
}

/// Step 4.
pub mod own_key {
    use crate::programs::step4_own_key::{MyNode, Reply, Request};

    /// Stores each node's total under its own key.
    #[derive(Default)]
    pub struct OwnKey(MyNode);
    delegate!(OwnKey, |step| step.0);
}

/// Step 5.
pub mod memory {
    use crate::programs::step5_memory::{MyNode, Reply, Request};

    /// Caches the sum of the other nodes' totals.
    #[derive(Default)]
    pub struct Memory(MyNode);
    delegate!(Memory, |step| step.0);
}
