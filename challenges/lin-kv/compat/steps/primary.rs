//! Step 2 of the lesson: one node, the *primary*, executes all operations.
//!
//! This design is linearizable, but not fault tolerant. The store is unavailable whenever the primary is unreachable,
//! and a crash of the primary loses all data.

use std::cell::RefCell;

use glomers::prelude::*;
use raft::ExactJson;

use crate::hardened::registers::Registers;
use crate::steps::node::{Operation, Step, forward};

/// A node that executes operations if it is the primary, and otherwise forwards them. The primary is the first node of
/// the cluster.
#[derive(Default)]
pub struct Primary(RefCell<Registers>);

/// An uninhabited message type. This step needs no messages of its own, because nodes only forward operations.
#[derive(Serialize, Deserialize)]
pub enum Nothing {}

impl Step for Primary {
    type Message = Nothing;
    type Answer = Nothing;

    async fn perform(&self, operation: &Operation, cx: &Context) -> Result<ExactJson> {
        let primary = &cx.nodes()[0];
        if **primary != *cx.id() {
            return forward(operation, primary, cx).await;
        }
        operation.apply_to(&mut self.0.borrow_mut())
    }

    fn receive(&self, nothing: Nothing, _cx: &Context) -> Nothing {
        nothing
    }
}
