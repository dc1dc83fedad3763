//! Step 1 of the lesson: asynchronous replication. Every node has a replica of the store, and sends its changes to the
//! other nodes in the background.
//!
//! This design is **wrong**: a node serves stale reads until a change reaches it.

use std::cell::RefCell;

use glomers::prelude::*;
use raft::ExactJson;

use crate::hardened::registers::Registers;
use crate::steps::node::{Operation, Step, deliver};

/// One node's replica of the store. The node applies each operation locally, and replicates changes in the background.
#[derive(Default)]
pub struct Copies(RefCell<Registers>);

/// A message that replicates a change to another node.
#[derive(Serialize, Deserialize)]
pub struct Replicate {
    change: Operation,
}

/// The acknowledgement of a change.
#[derive(Serialize, Deserialize)]
pub struct ReplicateOk {}

impl Step for Copies {
    type Message = Replicate;
    type Answer = ReplicateOk;

    async fn perform(&self, operation: &Operation, cx: &Context) -> Result<ExactJson> {
        let value = operation.apply_to(&mut self.0.borrow_mut())?;
        if let Operation::Change(_) = operation {
            for peer in cx.peers() {
                let change = operation.clone();
                deliver(peer, Replicate { change }, cx);
            }
        }
        Ok(value)
    }

    fn receive(&self, Replicate { change }: Replicate, _cx: &Context) -> ReplicateOk {
        // A compare-and-set can succeed at the sender but fail on this node. The replicas have then diverged, and this
        // design ignores the problem.
        let _ = change.apply_to(&mut self.0.borrow_mut());
        ReplicateOk {}
    }
}

/// Deprecated name of [`Replicate`].
#[deprecated(since = "0.2.0", note = "renamed to `Replicate`")]
pub type Copy = Replicate;

/// Deprecated name of [`ReplicateOk`].
#[deprecated(since = "0.2.0", note = "renamed to `ReplicateOk`")]
pub type Copied = ReplicateOk;
