//! Step 2: retry every change until it is acknowledged.
//!
//! **Wrong**: addition is not idempotent, so a change is applied twice if it arrives but its acknowledgement is lost.

use glomers::prelude::*;

use crate::steps::changes::{Change, Changes};
use crate::steps::node::Step;

/// Sends each change in its own message, and retries until the message is acknowledged.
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
