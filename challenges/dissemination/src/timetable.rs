//! Tracks a hub's schedule, so that a node can time its messages to arrive just before the hub sends a round (its
//! periodic batch to all nodes).
//!
//! An item that reaches the hub early waits there for the next round. The item might as well wait at the sending node,
//! where it can be batched with later items. Each node therefore sends as late as it can. This adds no latency and
//! saves up to half of the messages to the hub.

use std::time::Duration;

use tokio::time::Instant;

use crate::rtt::RttRange;

/// A safety margin: messages should reach the hub this long before it sends a round, because real processes run a few
/// milliseconds late. The function `margin` adds the spread of the link's round-trip times. A larger margin costs more
/// messages, because items published within the margin are sent immediately instead of being batched; see
/// [`Timetable::send_at`].
const MARGIN: Duration = Duration::from_millis(8);

/// To be included in a round, a message must reach the hub at least this long before the round is sent. A message that
/// would arrive later waits for the next round.
const MIN_MARGIN: Duration = Duration::from_millis(1);

/// If rounds are at most this far apart, a message that is too late to arrive with the full margin waits for the
/// following round. That adds little delay, whereas sending immediately would cost several messages per round under
/// load.
const MAX_SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// A hub's schedule, as announced in its latest round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timetable {
    /// The time at which the next round will reach this node, provided that the hub has items to send.
    pub(crate) next_arrival: Instant,
    /// The time between two rounds.
    pub(crate) interval: Duration,
    /// The recent round-trip times to the hub.
    pub(crate) rtt: RttRange,
    /// How long before each round the hub sends its items to the other hubs of a large cluster. Items must reach the
    /// hub by then. It is zero if there is only one hub.
    pub(crate) exchange_lead: Duration,
}

/// Returns the total safety margin for a link with these round-trip times.
fn margin(rtt: RttRange) -> Duration {
    rtt.spread() + MARGIN
}

/// Returns how long it takes for all messages of a round between hubs to arrive.
pub(crate) fn exchange_duration(rtt: RttRange) -> Duration {
    rtt.longest / 2 + margin(rtt)
}

impl Timetable {
    /// Returns the time at which to send the pending items: the latest time that is safe for the next round. If that
    /// time has passed but the items may still make the round, they are sent immediately, which costs at most one extra
    /// message. If the round interval is short, they wait for the following round instead.
    pub(crate) fn send_at(&self, now: Instant) -> Instant {
        let (margin, expiry) = (margin(self.rtt), self.expiry());
        if now >= expiry || !self.is_reliable() {
            return now;
        }
        let min_lead = self.rtt.shortest + self.exchange_lead;
        let safe_lead = min_lead + margin;
        let safe_round = self.round_after(now + safe_lead);
        let may_make_earlier_round = self.round_after(now + min_lead + MIN_MARGIN) < safe_round;
        if may_make_earlier_round && self.interval > MAX_SHORT_INTERVAL {
            return now;
        }
        (safe_round - safe_lead).min(expiry).max(now)
    }

    /// Returns the time at which this timetable expires. If no round has arrived by then, the hub is idle. An idle hub
    /// forwards items immediately.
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

    /// Returns the expected arrival time of the round that will confirm a message sent at `sent_at`.
    pub(crate) fn expected_confirmation_at(&self, sent_at: Instant) -> Instant {
        self.round_after(sent_at + self.rtt.longest + MARGIN)
    }

    /// Returns the first round arrival time at or after `earliest`.
    fn round_after(&self, earliest: Instant) -> Instant {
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

    /// Returns a timetable whose next round arrives in 400 ms. The hub is 100 ms away, so it sends that round in 300
    /// ms.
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
        assert_eq!(steady.send_at(now), now + ms(192));
        assert_eq!(steady.send_at(now + ms(192)), now + ms(192));
        let jittery = timetable(now, ms(30));
        assert_eq!(jittery.send_at(now), now + ms(162));
    }

    #[test]
    fn message_arrives_before_the_hub_sends_to_other_hubs() {
        let now = Instant::now();
        let with_exchange = Timetable {
            exchange_lead: ms(108),
            ..timetable(now, ms(0))
        };
        assert_eq!(with_exchange.send_at(now), now + ms(84));
        assert_eq!(with_exchange.send_at(now + ms(91)), now + ms(91));
        assert_eq!(with_exchange.send_at(now + ms(92)), now + ms(408));
    }

    #[test]
    fn message_within_the_margin_is_sent_immediately() {
        let now = Instant::now();
        let jittery = timetable(now, ms(30));
        for delay_ms in [163, 180, 199] {
            assert_eq!(jittery.send_at(now + ms(delay_ms)), now + ms(delay_ms));
        }
    }

    #[test]
    fn late_message_waits_if_rounds_are_short() {
        let now = Instant::now();
        let short_rounds = Timetable {
            next_arrival: now + ms(50),
            interval: ms(50),
            rtt: RttRange {
                shortest: ms(0),
                longest: ms(0),
            },
            exchange_lead: ms(0),
        };
        assert_eq!(short_rounds.send_at(now + ms(42)), now + ms(42));
        assert_eq!(short_rounds.send_at(now + ms(43)), now + ms(58));
    }

    #[test]
    fn late_message_waits_until_the_timetable_expires() {
        let now = Instant::now();
        // The message is too late for the round that the hub sends at 300 ms, but does not wait for the one at 700 ms.
        // If no round has arrived by 408 ms (400 ms plus the margin), the hub is idle, so the message is sent then.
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
