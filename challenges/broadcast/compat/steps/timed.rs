//! Kept only for backward compatibility. Read `src/programs/variant_timed.rs` instead.

use std::cell::Cell;

use glomers::prelude::*;
use tokio::time::Instant;

use crate::programs::variant_timed::measure_hub_latency;
use crate::steps::batches::PendingBatches;
use crate::steps::node::Step;
use crate::steps::star::{is_hub, star};

/// The time between two rounds. A value waits for up to this long, and then takes two hops of 100 ms each. It thus
/// reaches all nodes within the 600 ms limit of challenge 3d.
const ROUND_INTERVAL: Duration = Duration::from_millis(385);

/// A leaf's batch should reach the hub this long before the next round.
const MARGIN: Duration = Duration::from_millis(8);

/// Sends one batch per round to each neighbor in the star.
pub struct Timed {
    pending: PendingBatches,
    /// The estimated time at which the hub sent its latest round. The first estimate is the time of this node's
    /// first request, because the hub got its own at about the same time.
    last_round_sent_at: Cell<Instant>,
    /// The one-way latency to the hub, which is zero on the hub itself.
    hub_latency: Cell<Duration>,
}

impl Default for Timed {
    fn default() -> Self {
        Self {
            pending: PendingBatches::default(),
            last_round_sent_at: Cell::new(Instant::now()),
            hub_latency: Cell::default(),
        }
    }
}

impl Step for Timed {
    fn neighbours(&self, _suggested_neighbors: &[NodeId], cx: &Context) -> Vec<NodeId> {
        star(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, _cx: &Context) {
        self.pending.add(value, neighbor);
    }

    fn received(&self, cx: &Context) {
        if is_hub(cx.sender(), cx) {
            self.last_round_sent_at
                .set(Instant::now() - self.hub_latency.get());
        }
    }

    async fn background(&self, cx: &Context) {
        cx.wait_for_cluster().await;
        self.last_round_sent_at.set(Instant::now());
        let mut lead_time = Duration::ZERO;
        if !is_hub(cx.id(), cx) {
            self.hub_latency.set(measure_hub_latency(cx).await);
            lead_time = self.hub_latency.get() + MARGIN;
        }
        loop {
            let now = Instant::now();
            let mut next_round = self.last_round_sent_at.get() + ROUND_INTERVAL;
            while next_round <= now + lead_time {
                next_round += ROUND_INTERVAL;
            }
            cx.sleep(next_round - lead_time - now).await;
            self.pending.deliver(cx);
        }
    }
}
