//! Kept only for backward compatibility. Read `src/programs/step3_totals.rs` instead.

use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::compat::sum_or_panic;
use crate::node::Step;

/// The interval at which a node sends its total to each peer.
const GOSSIP_INTERVAL: Duration = Duration::from_millis(400);

/// A gossip message with the sender's total.
#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Total {
    /// The sum of the changes that the sender's clients have made.
    pub total: i64,
}

/// Stores the latest total of each node.
#[derive(Default)]
pub struct Totals {
    own_total: Cell<i64>,
    other_totals: RefCell<BTreeMap<NodeId, i64>>,
}

impl Step for Totals {
    type Message = Total;

    fn add(&self, delta: i64, _: &Context) {
        self.own_total
            .set(sum_or_panic([self.own_total.get(), delta]));
    }

    fn receive(&self, Total { total }: Total, cx: &Context) {
        let sender = NodeId::from(cx.sender());
        self.other_totals.borrow_mut().insert(sender, total);
    }

    fn value(&self) -> i64 {
        let other_totals = self.other_totals.borrow();
        sum_or_panic(other_totals.values().copied().chain([self.own_total.get()]))
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        loop {
            cx.sleep(GOSSIP_INTERVAL).await;
            let total = self.own_total.get();
            for peer in cx.peers() {
                cx.send(peer, &Total { total });
            }
        }
    }
}
