//! Step 2: one node, the *primary*, executes all operations.
//!
//! This is linearizable, but the store is unavailable while the primary is down, and all data is lost if the primary
//! crashes.

use std::cell::RefCell;

use glomers::prelude::*;
use raft::ExactJson;

use crate::hardened::registers::Registers;
use crate::steps::node::{Operation, Step, forward};

/// Executes every operation at the first node.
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
