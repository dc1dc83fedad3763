//! Step 1: asynchronous replication. Every node has a replica, and sends its changes to the other nodes.
//!
//! **Wrong**: a node that has not received a change yet serves stale reads.

use std::cell::RefCell;

use glomers::prelude::*;
use raft::ExactJson;

use crate::hardened::registers::Registers;
use crate::steps::node::{Operation, Step, deliver};

/// A replica that applies each operation locally and replicates changes in the background.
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
        // A compare-and-set can fail here even though it succeeded at the sender. The replicas have then diverged.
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
