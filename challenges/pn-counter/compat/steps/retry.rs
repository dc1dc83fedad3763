//! Kept only for backward compatibility. Read `src/programs/step2_retry.rs` instead.

use glomers::prelude::*;

use crate::node::Step;
use crate::steps::changes::{Change, Changes};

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
