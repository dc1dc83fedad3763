//! Step 1: flooding. Send every new value to all neighbors, once.
//!
//! **Wrong**: if a partition drops a message, nothing resends it, so a node may never receive the value.

use glomers::prelude::*;

use crate::steps::node::{Forward, Step};

/// Sends each value in its own message, at most once.
pub struct Flood;

impl Step for Flood {
    fn pass_on(&self, value: i64, neighbor: &NodeId, cx: &Context) {
        let values = vec![value];
        cx.send(neighbor, &Forward { values });
    }
}
