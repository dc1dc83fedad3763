//! Tracks a hub's schedule. The *hub* is the node that collects newly published items. It sends them to all nodes in
//! periodic batches called *rounds*. A node that knows the schedule can time its messages to reach the hub just before
//! a round.
//!
//! An item that reaches the hub early waits there for the next round. The item might as well wait at the sending node,
//! where it can be batched with later items. Each node therefore sends as late as it can. This adds no latency and
//! saves up to half of the messages to the hub.

use std::time::Duration;

use tokio::time::Instant;

use crate::rtt::RttRange;

/// The base safety margin. A node aims for its messages to reach the hub this long before a round, because real
/// processes run a few milliseconds late. The *full margin* is this value plus the link's jitter; see `margin`.
///
/// A larger margin costs more messages. An item that is published too late for the full margin is normally sent
/// immediately, so it is not batched; see [`Timetable::send_at`].
const MARGIN: Duration = Duration::from_millis(8);

/// The minimum margin. A message must reach the hub at least this long before a round to be included in that round. A
/// message that would arrive later waits for the following round.
const MIN_MARGIN: Duration = Duration::from_millis(1);

/// The longest round interval that counts as short.
///
/// If the interval is short, an item that is too late for the full margin waits for the following round. The wait adds
/// little delay. Sending such items immediately would cost several messages per round under load.
const MAX_SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// A hub's schedule, as announced in its latest round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timetable {
    /// When the next round will reach this node, provided that the hub has items to send.
    pub(crate) next_arrival: Instant,
    /// The time between two rounds.
    pub(crate) interval: Duration,
    /// The recent round-trip times to the hub.
    pub(crate) rtt: RttRange,
    /// The time from the start of an *exchange* to the next round, or zero if there is only one hub. A large cluster
    /// has several hubs, which exchange their items before each round. A node's items must reach its hub before the
    /// exchange starts.
    pub(crate) exchange_lead: Duration,
}

/// Returns the full margin for a link: `MARGIN` plus the jitter (the spread of the link's round-trip times).
fn margin(rtt: RttRange) -> Duration {
    rtt.spread() + MARGIN
}

/// Returns how long an exchange between hubs takes: the longest one-way delay plus the full margin.
pub(crate) fn exchange_duration(rtt: RttRange) -> Duration {
    rtt.longest / 2 + margin(rtt)
}

impl Timetable {
    /// Returns when to send the pending items. This is normally the last moment at which they can catch the next round
    /// with the full margin to spare.
    ///
    /// If that moment has passed but the items can still catch the round, they are sent immediately. This costs at most
    /// one extra message. However, if the round interval is short, they wait for the following round.
    pub(crate) fn send_at(&self, now: Instant) -> Instant {
        let (margin, expiry) = (margin(self.rtt), self.expiry());
        if now >= expiry || !self.is_reliable() {
            return now;
        }
        // A *lead* is the time from sending a message until the round that includes it arrives here. The lead is at
        // least one round trip: the message travels to the hub, and the round travels back.
        let min_lead = self.rtt.shortest + self.exchange_lead;
        let safe_lead = min_lead + margin;
        let safe_round_arrival = self.first_arrival_at_or_after(now + safe_lead);
        let may_catch_earlier_round =
            self.first_arrival_at_or_after(now + min_lead + MIN_MARGIN) < safe_round_arrival;
        if may_catch_earlier_round && self.interval > MAX_SHORT_INTERVAL {
            return now;
        }
        (safe_round_arrival - safe_lead).min(expiry).max(now)
    }

    /// Returns when this timetable expires. If no round has arrived by then, the hub must be idle. An idle hub forwards
    /// items immediately, so there is no reason to hold them back.
    pub(crate) fn expiry(&self) -> Instant {
        self.next_arrival + margin(self.rtt)
    }

    /// Returns whether latency is steady enough to predict arrivals.
    pub(crate) fn is_reliable(&self) -> bool {
        margin(self.rtt) <= self.interval / 4
    }

    /// Returns the time at which the hub is expected to send its next round.
    pub(crate) fn next_send_time(&self) -> Instant {
        self.next_arrival - self.rtt.longest / 2
    }

    /// Returns when this node expects the confirmation of a message that it sent at `sent_at`. The confirmation is part
    /// of a round.
    pub(crate) fn expected_confirmation_at(&self, sent_at: Instant) -> Instant {
        self.first_arrival_at_or_after(sent_at + self.rtt.longest + MARGIN)
    }

    /// Returns the arrival time of the first round that reaches this node at or after `earliest`.
    fn first_arrival_at_or_after(&self, earliest: Instant) -> Instant {
        let mut arrival = self.next_arrival;
        while arrival < earliest {
            arrival += self.interval;
        }
        arrival
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    /// Returns a timetable whose next round arrives in 400 ms. The one-way delay is 100 ms, so the hub sends that round
    /// in 300 ms.
    fn timetable(now: Instant, spread: Duration) -> Timetable {
        Timetable {
            next_arrival: now + ms(400),
            interval: ms(400),
            rtt: RttRange {
                shortest: ms(200),
                longest: ms(200) + spread,
            },
            exchange_lead: ms(0),
        }
    }

    #[test]
    fn message_is_timed_to_arrive_just_before_the_round() {
        let now = Instant::now();
        let steady = timetable(now, ms(0));
        // The hub sends its round at 300 ms. Subtract the one-way delay (100 ms) and the margin (8 ms).
        assert_eq!(steady.send_at(now), now + ms(192));
        assert_eq!(steady.send_at(now + ms(192)), now + ms(192));
        let jittery = timetable(now, ms(30));
        // The jitter adds 30 ms to the margin.
        assert_eq!(jittery.send_at(now), now + ms(162));
    }

    #[test]
    fn message_arrives_before_the_hub_sends_to_other_hubs() {
        let now = Instant::now();
        let with_exchange = Timetable {
            exchange_lead: ms(108),
            ..timetable(now, ms(0))
        };
        // The exchange starts at 192 ms (300 ms minus 108 ms). A message sent at 84 ms reaches the hub at 184 ms, which
        // leaves the full margin of 8 ms.
        assert_eq!(with_exchange.send_at(now), now + ms(84));
        // A message sent at 91 ms has the minimum margin of 1 ms. A later message waits until the timetable expires at
        // 408 ms.
        assert_eq!(with_exchange.send_at(now + ms(91)), now + ms(91));
        assert_eq!(with_exchange.send_at(now + ms(92)), now + ms(408));
    }

    #[test]
    fn late_message_is_sent_immediately_if_it_can_still_catch_the_round() {
        let now = Instant::now();
        let jittery = timetable(now, ms(30));
        // At these times, a message is too late for the full margin, but can still catch the round.
        for elapsed_ms in [163, 180, 199] {
            assert_eq!(jittery.send_at(now + ms(elapsed_ms)), now + ms(elapsed_ms));
        }
    }

    #[test]
    fn late_message_waits_if_the_round_interval_is_short() {
        let now = Instant::now();
        let frequent_rounds = Timetable {
            next_arrival: now + ms(50),
            interval: ms(50),
            rtt: RttRange {
                shortest: ms(0),
                longest: ms(0),
            },
            exchange_lead: ms(0),
        };
        // A message sent at 42 ms has the full margin. A later message waits until the timetable expires at 58 ms.
        assert_eq!(frequent_rounds.send_at(now + ms(42)), now + ms(42));
        assert_eq!(frequent_rounds.send_at(now + ms(43)), now + ms(58));
    }

    #[test]
    fn message_that_misses_the_round_waits_until_the_timetable_expires() {
        let now = Instant::now();
        // The message is too late for the round that the hub sends at 300 ms. It does not wait for the round at 700 ms,
        // because the timetable expires at 408 ms (400 ms plus the margin). The hub is then assumed to be idle.
        let steady = timetable(now, ms(0));
        assert_eq!(steady.send_at(now + ms(200)), now + ms(408));
    }

    #[test]
    fn idle_hub_or_high_jitter_causes_immediate_send() {
        let now = Instant::now();
        let later = now + ms(408);
        assert_eq!(timetable(now, ms(0)).send_at(later), later);
        assert_eq!(timetable(now, ms(100)).send_at(now), now);
    }

    #[test]
    fn expected_confirmation_time_assumes_the_longest_rtt() {
        let now = Instant::now();
        let jittery = timetable(now, ms(30));
        // A send time of 162 ms, plus the longest round trip (230 ms), plus `MARGIN` (8 ms), is exactly 400 ms.
        assert_eq!(
            jittery.expected_confirmation_at(now + ms(162)),
            now + ms(400)
        );
        assert_eq!(
            jittery.expected_confirmation_at(now + ms(163)),
            now + ms(800)
        );
    }
}
