//! Step 2: retry every change until it is acknowledged.
//!
//! **Wrong**: addition is not idempotent, so a change counts twice if only its acknowledgement was lost.

use glomers::prelude::*;

use crate::steps::changes::{Change, Changes};
use crate::steps::node::Step;

/// Sends each change in its own message, until it is acknowledged.
#[derive(Default)]
pub struct Retry(Changes);

impl Step for Retry {
    type Message = Change;

    fn add(&self, delta: i64, cx: &Context) {
        self.0.apply(delta);
        for peer in cx.peers() {
            cx.deliver(peer, Change { delta });
        }
    }

    fn receive(&self, change: Change, cx: &Context) {
        self.0.receive(change, cx);
    }

    fn value(&self) -> i64 {
        self.0.value()
    }
}
