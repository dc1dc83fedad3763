//! Kept only for backward compatibility. Read `src/programs/step1_changes.rs` instead.

use glomers::prelude::*;

use crate::compat::sum_or_panic;
use crate::node::Step;

/// A gossip message with a single delta.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Change {
    /// The amount to add. A negative amount subtracts.
    pub delta: i64,
}

/// Sends each change in its own message, without retries.
#[derive(Default)]
pub struct Changes {
    value: Cell<i64>,
}

impl Changes {
    pub(super) fn apply(&self, delta: i64) {
        self.value.set(sum_or_panic([self.value.get(), delta]));
    }
}

impl Step for Changes {
    type Message = Change;

    fn add(&self, delta: i64, cx: &Context) {
        self.apply(delta);
        for peer in cx.peers() {
            cx.send(peer, &Change { delta });
        }
    }

    fn receive(&self, Change { delta }: Change, _: &Context) {
        self.apply(delta);
    }

    fn value(&self) -> i64 {
        self.value.get()
    }
}
