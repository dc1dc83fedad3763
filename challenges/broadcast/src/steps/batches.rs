//! Step 5: batching. Collect values, and send many in one message.
//!
//! Each value waits twice, at its leaf and at the hub, and half of the messages are acknowledgements.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

use crate::steps::node::{Forward, Step};
use crate::steps::star::star;

/// Sends the values of each window over the star in one message.
pub struct Batches {
    window: Duration,
    waiting: Waiting,
}

impl Batches {
    /// Creates the step with this time between two batches.
    pub fn every(window: Duration) -> Self {
        Self {
            window,
            waiting: Waiting::default(),
        }
    }
}

impl Step for Batches {
    fn neighbours(&self, _grid: &[NodeId], cx: &Context) -> Vec<NodeId> {
        star(cx)
    }

    fn pass_on(&self, value: i64, neighbor: &NodeId, _cx: &Context) {
        self.waiting.add(value, neighbor);
    }

    async fn background(&self, cx: &Context) {
        loop {
            cx.sleep(self.window).await;
            self.waiting.deliver(cx);
        }
    }
}

/// The values that wait for the next batch to each neighbor.
#[derive(Default)]
pub(super) struct Waiting(RefCell<BTreeMap<NodeId, Vec<i64>>>);

impl Waiting {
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
