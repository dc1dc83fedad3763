//! Beyond the challenge: a leaf times its batch to reach the hub just before the hub's next round.
//!
//! Both directions are then batched, yet a value waits only once. Half of the messages are still
//! acknowledgements, and the hub is a single point of failure.

use std::cell::Cell;

use glomers::prelude::*;
use tokio::time::Instant;

use crate::steps::batches::Waiting;
use crate::steps::node::{Forward, Step};
use crate::steps::star::{is_hub, star};

/// The time between two rounds. With two hops of 100 ms and one wait of 385 ms, a value reaches all nodes within
/// the 600 ms limit of challenge 3d.
const ROUND: Duration = Duration::from_millis(385);

/// How long before a round a leaf's batch should reach the hub.
const MARGIN: Duration = Duration::from_millis(8);

/// Sends the values of each round over the star in one message.
pub struct Timed {
    waiting: Waiting,
    /// When the latest round left the hub. All nodes start together, so the first guess is now.
    round_left: Cell<Instant>,
    /// The one-way latency to the hub, which is zero on the hub itself.
    hop: Cell<Duration>,
}

impl Default for Timed {
    fn default() -> Self {
        Self {
            waiting: Waiting::default(),
            round_left: Cell::new(Instant::now()),
            hop: Cell::default(),
        }
    }
}

impl Step for Timed {
    fn neighbours(&self, _grid: &[NodeId], cx: &Context) -> Vec<NodeId> {
        star(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, _cx: &Context) {
        self.waiting.add(value, neighbor);
    }

    fn received(&self, cx: &Context) {
        if is_hub(cx.sender(), cx) {
            self.round_left.set(Instant::now() - self.hop.get());
        }
    }

    async fn background(&self, cx: &Context) {
        let mut early = Duration::ZERO;
        if !is_hub(cx.id(), cx) {
            self.hop.set(hop_to_hub(cx).await);
            early = self.hop.get() + MARGIN;
        }
        loop {
            let now = Instant::now();
            let mut next = self.round_left.get() + ROUND;
            while next <= now + early {
                next += ROUND;
            }
            cx.sleep(next - early - now).await;
            self.waiting.deliver(cx);
        }
    }
}

/// Measures the one-way latency to the hub.
async fn hop_to_hub(cx: &Context) -> Duration {
    let empty = Forward { values: Vec::new() };
    let attempt = async || {
        let sent = Instant::now();
        cx.call::<Value>(&cx.nodes()[0], &empty).await?;
        Ok(sent.elapsed() / 2)
    };
    let hop = cx.retry(Backoff::default(), attempt).await;
    hop.unwrap_or_default()
}
