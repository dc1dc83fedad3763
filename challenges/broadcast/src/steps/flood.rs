//! Step 1: flooding. Send every new value to all neighbors, once.
//!
//! **Wrong**: a partition drops messages, and their values never arrive.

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
