//! Step 3: each node periodically sends the sum of its own clients' changes. A lost or duplicated message is harmless,
//! because each total replaces the previous one.
//!
//! **Wrong** if a node restarts, because its new total overwrites the old one.

use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::steps::node::{Step, sum};

/// The time between two messages to the same node.
const PERIOD: Duration = Duration::from_millis(400);

/// The message that carries the total of its sender.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Total {
    /// The sum of the changes that the sender's clients have made.
    pub total: i64,
}

/// Stores the latest total of each node.
#[derive(Default)]
pub struct Totals {
    own: Cell<i64>,
    others: RefCell<BTreeMap<NodeId, i64>>,
}

impl Step for Totals {
    type Message = Total;

    fn add(&self, delta: i64, _: &Context) {
        self.own.set(sum([self.own.get(), delta]));
    }

    fn receive(&self, Total { total }: Total, cx: &Context) {
        let sender = NodeId::from(cx.sender());
        self.others.borrow_mut().insert(sender, total);
    }

    fn value(&self) -> i64 {
        let others = self.others.borrow();
        sum(others.values().copied().chain([self.own.get()]))
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(PERIOD).await;
            let total = self.own.get();
            for peer in cx.peers() {
                cx.send(peer, &Total { total });
            }
        }
    }
}
