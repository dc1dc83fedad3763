//! Notices a dead hub even if this node publishes nothing.

use tokio::time::Instant;

use crate::logs::{Item, Logs};
use crate::star::message::{Message, Wants};
use crate::star::{Arrival, Star};

/// A star whose node probes its hub as soon as the rounds stop.
///
/// A plain star notices a dead hub when a published value is not acknowledged. In a large cluster, a whole group may
/// publish nothing for seconds. The probe replaces the final acknowledgement, so it costs one answer.
pub(super) struct Watched<T> {
    pub(super) star: Star<T>,
    round_overdue_at: Option<Instant>,
}

impl<T: Item> Watched<T> {
    pub(super) fn new(star: Star<T>) -> Self {
        Self {
            star,
            round_overdue_at: None,
        }
    }

    pub(super) fn receive(
        &mut self,
        from: usize,
        message: Message<T>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Arrival<T> {
        let is_round = from == self.star.hub() && message.head.wants == Wants::Ack;
        let arrival = self.star.receive(from, message, logs, now);
        if is_round {
            self.round_overdue_at = Some(now + self.star.idle_timeout(from));
        }
        arrival
    }

    pub(super) fn poll(&mut self, logs: &Logs<T>, now: Instant) -> Vec<(usize, Message<T>)> {
        if self.round_overdue_at.take_if(|at| *at <= now).is_some() {
            self.star.probe_hub(logs, now);
        }
        self.star.poll(logs, now)
    }

    pub(super) fn next_deadline(&self, logs: &Logs<T>) -> Option<Instant> {
        self.round_overdue_at
            .into_iter()
            .chain(self.star.next_deadline(logs))
            .min()
    }
}
