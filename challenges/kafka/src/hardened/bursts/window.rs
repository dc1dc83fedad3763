//! Flow control for a stream to one peer. A leader streams journal entries, and a follower streams its clients' requests.

use std::collections::VecDeque;
use std::ops::Range;

use tokio::time::Instant;

use crate::hardened::bursts::congestion::Congestion;

/// The maximum number of unacknowledged items. A node catches up by this many entries per round trip, so half as many
/// would miss the 10,000 per second that `DESIGN.md` promises. Larger batches keep both nodes from other work for longer.
pub(crate) const MAX_ITEMS: usize = 4000;

/// No further item is sent once the unacknowledged ones have this many bytes. That allows 5 MiB/s at a latency of
/// 100 ms. A lower limit would make large messages time out sooner.
pub(crate) const MAX_BYTES: usize = 1024 * 1024;

/// A sliding window. It limits the data in flight, and thereby the size of a batch and the cost of a retransmission.
#[derive(Clone, Debug, Default)]
pub(crate) struct Window {
    acked: usize,
    /// The items that follow the acknowledged ones and have been sent.
    in_flight: VecDeque<SentItem>,
    bytes_in_flight: usize,
}

#[derive(Clone, Debug)]
struct SentItem {
    bytes: usize,
    sent_at: Instant,
}

impl Window {
    /// Returns the number of items that the peer has acknowledged.
    pub(crate) fn acked(&self) -> usize {
        self.acked
    }

    /// Returns the position of the next item to send.
    pub(crate) fn next(&self) -> usize {
        self.acked + self.in_flight.len()
    }

    /// Returns whether the next item has to wait for an acknowledgement.
    pub(crate) fn is_full(&self) -> bool {
        self.in_flight.len() >= MAX_ITEMS || self.bytes_in_flight >= MAX_BYTES
    }

    /// Marks as many items before the position `end` as sent as the window and the link's `congestion` allow, and
    /// returns their positions. `size_at` returns the bytes of the item at a position.
    pub(crate) fn fill(
        &mut self,
        end: usize,
        size_at: impl Fn(usize) -> usize,
        congestion: &mut Congestion,
        now: Instant,
    ) -> Range<usize> {
        let start = self.next();
        while self.next() < end && !self.is_full() && !congestion.is_full() {
            let bytes = size_at(self.next());
            congestion.add(bytes, now);
            self.bytes_in_flight += bytes;
            self.in_flight.push_back(SentItem {
                bytes,
                sent_at: now,
            });
        }
        start..self.next()
    }

    /// Records that the peer has the first `count` items.
    pub(crate) fn acknowledge(&mut self, count: usize) {
        let newly_acked = count.saturating_sub(self.acked).min(self.in_flight.len());
        for item in self.in_flight.drain(..newly_acked) {
            self.bytes_in_flight -= item.bytes;
        }
        self.acked = self.acked.max(count);
    }

    /// Returns when the oldest unacknowledged item was sent.
    pub(crate) fn waiting_since(&self) -> Option<Instant> {
        self.in_flight.front().map(|item| item.sent_at)
    }

    /// Marks all unacknowledged items as unsent.
    pub(crate) fn rewind(&mut self) {
        self.in_flight.clear();
        self.bytes_in_flight = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_limits_items_and_bytes_but_passes_an_item_of_any_size() {
        let now = Instant::now();
        for (size, count) in [(1, MAX_ITEMS), (MAX_BYTES / 4, 4), (3 * MAX_BYTES, 1)] {
            let mut window = Window::default();
            // Each new link has room for some items, so only the window ends the loop.
            let fill = |window: &mut Window| {
                let start = window.next();
                while !window
                    .fill(usize::MAX, |_| size, &mut Congestion::new(now), now)
                    .is_empty()
                {}
                start..window.next()
            };
            assert_eq!(fill(&mut window), 0..count);
            assert!(fill(&mut window).is_empty());
            window.acknowledge(1);
            assert_eq!(fill(&mut window), count..count + 1);
            window.acknowledge(0);
            window.rewind();
            assert_eq!(fill(&mut window), 1..count + 1);
        }
    }
}
