//! Step 2 of the lesson: send each change of the counter to all other nodes, and retry until they acknowledge it.
//!
//! **Wrong**: if a change arrives but its acknowledgement is lost, the receiver applies the change twice. Addition is
//! not idempotent, so the counter ends up with the wrong value.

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
