//! Kept only for backward compatibility. Read `src/programs/step5_batches.rs` instead.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::steps::node::{Forward, Step};
use crate::steps::star::star;

/// Collects values during each time window, and then sends one batch to each neighbor in the star.
pub struct Batches {
    window: Duration,
    pending: PendingBatches,
}

impl Batches {
    /// Creates a `Batches` that sends the collected values once per `window`.
    pub fn every(window: Duration) -> Self {
        Self {
            window,
            pending: PendingBatches::default(),
        }
    }
}

impl Step for Batches {
    fn neighbours(&self, _suggested_neighbors: &[NodeId], cx: &Context) -> Vec<NodeId> {
        star(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, _cx: &Context) {
        self.pending.add(value, neighbor);
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(self.window).await;
            self.pending.deliver(cx);
        }
    }
}

/// The values queued for the next batch, by neighbor.
#[derive(Default)]
pub(super) struct PendingBatches(RefCell<BTreeMap<NodeId, Vec<i64>>>);

impl PendingBatches {
    pub(super) fn add(&self, value: i64, neighbor: &NodeId) {
        let mut batches = self.0.borrow_mut();
        batches.entry(neighbor.clone()).or_default().push(value);
    }

    /// Sends each neighbor its batch, and retries until the batch is acknowledged.
    pub(super) fn deliver(&self, cx: &Context) {
        for (neighbor, values) in self.0.take() {
            cx.deliver(&neighbor, Forward { values });
        }
    }
}
