//! Connects the broker to the disk, the network, the clock and lin-kv. Every event that the broker gets is followed by
//! [`Kafka::flush_output`].

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use glomers::prelude::*;
use tokio::time::{Instant, sleep_until};

use super::{Kafka, Message, sender_index};
use crate::hardened::broker::Broker;
use crate::hardened::disk::Record;
use crate::hardened::failover::leadership;
use crate::hardened::network::wire::Batch;

impl Kafka {
    /// Lets a handler change the broker, and sends the resulting output.
    ///
    /// Stops the node if the broker panics, because one of its invariants is then broken. The runtime does that only
    /// for the background task. After a handler's panic, it would let the node go on acknowledging writes.
    pub(crate) fn update_broker<T>(
        &self,
        cx: &Context,
        update: impl FnOnce(&mut Broker) -> T,
    ) -> T {
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            let result = update(&mut self.broker.borrow_mut());
            self.flush_output(cx);
            result
        }));
        outcome.unwrap_or_else(|panic| {
            let text = format!("a message from {} revealed a broken invariant", cx.sender());
            cx.fail(Error::crash(text));
            // The runtime logs the panic's message.
            resume_unwind(panic)
        })
    }

    /// Stores the broker's changes, and sends every batch that is due. Also wakes the timer task and the proposal task
    /// if they have new work.
    pub(crate) fn flush_output(&self, cx: &Context) {
        let mut broker = self.broker.borrow_mut();
        let now = Instant::now();
        for change in broker.take_changes() {
            cx.store(&Record::Shard(change));
            self.change_count.update(|count| count + 1);
        }
        for (node, mut batch) in broker.take_due_batches(now) {
            if !self.registrar.may_talk_to(node) {
                continue;
            }
            // If the test harness is visualizing this run, it labels the batch with the text in the field `word`.
            batch.word = cx.is_watched().then(|| batch.describe());
            batch.disk = Some((self.registrar.disk_id(), self.change_count.get()));
            cx.send(&cx.nodes()[node], &Message::Batch(&batch));
        }
        for event in broker.events.drain(..) {
            cx.log(&event.describe(cx.nodes()));
        }
        if !broker.proposals.is_empty() {
            self.proposal_signal.notify_one();
        }
        // A node without peers runs no timer that would make up for a skipped report.
        if cx.peers().is_empty() || self.report_throttle.borrow_mut().take_token(now) {
            cx.show(|| broker.display_state(cx.nodes()));
        }
        let wake_at = broker.wake_at();
        if self.timer_deadline.get().is_some_and(|at| wake_at < at) {
            self.timer_signal.notify_one();
        }
    }

    /// Passes another node's batch to the broker.
    pub(super) async fn receive(&self, batch: Batch, cx: &Context) -> Result<()> {
        // A node with an old disk may wait for a long time, in which the sender may be given another directory.
        if self.registrar.has_new_disk() {
            self.wait_for_start().await;
        }
        let sender = sender_index(cx)?;
        if !self.broker.borrow().is_started() || !self.registrar.may_talk_to(sender) {
            return Ok(());
        }
        if let Some(mark) = batch.disk_mark()
            && self.registrar.remember(sender, mark)
        {
            cx.store(&Record::Peer(sender, mark));
        }
        self.update_broker(cx, |broker| broker.receive(sender, batch, Instant::now()));
        Ok(())
    }

    /// Fires the broker's timers.
    pub(super) async fn run_timers(&self, cx: &Context) {
        loop {
            let wake_at = self.broker.borrow().wake_at();
            self.timer_deadline.set(Some(wake_at));
            tokio::select! {
                biased;
                () = sleep_until(wake_at) => {}
                () = self.timer_signal.notified() => {}
            }
            self.timer_deadline.set(None);
            self.broker.borrow_mut().handle_timers(Instant::now());
            self.flush_output(cx);
        }
    }

    /// Submits the broker's proposals to lin-kv, one at a time.
    pub(super) async fn run_proposals(&self, cx: &Context) {
        loop {
            self.proposal_signal.notified().await;
            loop {
                let Some(proposal) = self.broker.borrow_mut().proposals.pop_front() else {
                    break;
                };
                let outcome = leadership::propose(cx, &proposal).await;
                let mut broker = self.broker.borrow_mut();
                let now = Instant::now();
                match outcome {
                    Ok(leadership) => broker.on_proposal_decided(&proposal, leadership, now),
                    Err(e) => {
                        let shard = proposal.shard;
                        cx.log(&format!("lin-kv cannot change shard {shard}: {e}"));
                        broker.on_proposal_failed(&proposal, now);
                    }
                }
                drop(broker);
                self.flush_output(cx);
            }
        }
    }
}
