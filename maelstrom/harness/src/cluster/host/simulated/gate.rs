//! Wraps the future of a simulated node. The wrapper can pause the node and record a panic. It also stops the node if
//! the node *spins* (keeps waking up without letting virtual time advance).

use std::cell::{Cell, OnceCell, RefCell};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Poll, Waker};

use super::heartbeat::Heartbeat;
use crate::tools::panics;

/// How many times a node may be polled at one instant of virtual time. A node that exceeds this limit is considered to
/// be spinning. The limit is high enough for a node that receives messages from hundreds of peers at once.
pub(super) const MAX_POLLS_PER_INSTANT: u64 = 100_000;

/// Controls whether a node may run. The node is paused while its gate is closed.
#[derive(Default)]
pub(super) struct Gate {
    is_closed: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

impl Gate {
    pub(super) fn close(&self) {
        self.is_closed.set(true);
    }

    pub(super) fn open(&self) {
        self.is_closed.set(false);
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }
}

/// Detects a node that spins.
#[derive(Default)]
pub(super) struct SpinDetector {
    /// The sequence number of the current instant. It increases by one each time virtual time advances.
    current_instant: Cell<u64>,
    spinning_node: Cell<Option<usize>>,
}

impl SpinDetector {
    /// Begins a new instant.
    pub(super) fn advance_instant(&self) {
        self.current_instant.update(|count| count + 1);
        self.spinning_node.set(None);
    }

    /// Returns the node that was polled more than [`MAX_POLLS_PER_INSTANT`] times at this instant, if any.
    pub(super) fn spinning_node(&self) -> Option<usize> {
        self.spinning_node.get()
    }
}

/// A wrapper around a node's future. It polls the inner future only while the gate is open and the node is not
/// spinning.
pub(super) struct GatedFuture<F> {
    pub(super) node: usize,
    pub(super) gate: Rc<Gate>,
    pub(super) spin_detector: Rc<SpinDetector>,
    /// Tells a watchdog thread when each poll begins and ends, so that the watchdog can detect a poll that never
    /// returns.
    pub(super) heartbeat: Arc<Heartbeat>,
    /// The first panic in the cluster, as a pair of the node's index and the panic message. All nodes share this cell.
    pub(super) panic: Rc<OnceCell<(usize, String)>>,
    /// The sequence number of the instant in which this future was last polled.
    pub(super) instant: u64,
    /// The number of polls at that instant.
    pub(super) poll_count: u64,
    pub(super) inner: Pin<Box<F>>,
}

impl<F: Future> Future for GatedFuture<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut std::task::Context<'_>) -> Poll<F::Output> {
        if self.gate.is_closed.get() {
            self.gate.waker.replace(Some(cx.waker().clone()));
            return Poll::Pending;
        }
        let instant = self.spin_detector.current_instant.get();
        if self.instant != instant {
            self.instant = instant;
            self.poll_count = 0;
        }
        self.poll_count += 1;
        if self.poll_count > MAX_POLLS_PER_INSTANT {
            // Stop polling the node, so that the simulator regains control and can report that the node spins.
            self.spin_detector.spinning_node.set(Some(self.node));
            self.gate.waker.replace(Some(cx.waker().clone()));
            return Poll::Pending;
        }
        self.heartbeat.begin_poll(self.node);
        let (output, panic) = panics::capture_first_panic(|| self.inner.as_mut().poll(cx));
        self.heartbeat.end_poll();
        if let Some(panic) = panic {
            self.panic.get_or_init(|| (self.node, panic));
        }
        output
    }
}
