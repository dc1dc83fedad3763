//! Kept only for backward compatibility. Read `src/programs/step1_flood.rs` instead.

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
