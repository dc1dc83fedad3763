//! Schedules a hub's rounds. Nodes broadcast values, called *items*, through a central node, the *hub*. A *round* is
//! one batch of messages from the hub to the nodes that it serves.
//!
//! Rounds are normally at least one *round interval* ([`Windows::round`]) apart. An idle hub starts a round as soon as
//! an item arrives, so a lone item is not delayed at all. A busy hub sends rounds on a fixed schedule, and each round
//! announces the time of the next round. Each node then delays its items until just before that round.
//!
//! A large cluster is divided into groups, each with its own hub. A hub then sends rounds at two *levels*: to the other
//! hubs, and to its own group. All hubs send to each other at the same time, in an *exchange*. One hub, the *root*,
//! announces the time of the exchange. As soon as the exchange is complete, each hub sends a round to its own group. An
//! item thus takes three hops (to its hub, to another hub, and to that hub's group), but waits only for the exchange.
//!
//! Three rules limit how long an item waits, first at its node and then at the hub:
//!
//! * An item is *overdue* if it reaches the hub too late for its intended round. The sender reports how long the item
//!   has already waited. When the item's total wait reaches the round interval, the hub sends an extra round.
//! * After a partition heals, the hub forwards the items from the other side within 300 ms.
//! * While a cluster is starting, messages can take twice as long as usual. To compensate, the hub sends rounds more
//!   often until the measured latency is steady. The hub does not announce these rounds, so nodes send their items
//!   immediately.
//!
//! [`Windows::round`]: crate::Windows::round

use std::time::Duration;

use tokio::time::Instant;

use crate::log::Item;
use crate::star::{Level, StarNode};
use crate::timetable::exchange_duration;

/// The delay between a hub's startup and its first round. If a cluster starts under load, the delay lets items
/// accumulate. Without the delay, the hub would spend a whole round on the first few items.
const FIRST_ROUND_DELAY: Duration = Duration::from_millis(300);

/// The maximum interval between rounds during the startup phase, which lasts until the latency is steady. With this
/// interval, an item is delivered within 590 ms even if each of its two hops takes 200 ms instead of the usual 100 ms.
const STARTUP_INTERVAL: Duration = Duration::from_millis(190);

/// The maximum number of rounds that use `STARTUP_INTERVAL`. With this limit, the startup phase lasts about 1.3 s. A
/// non-root hub allows twice as many rounds. Without a limit, a hub would use the short interval forever if the latency
/// never became steady.
const MAX_STARTUP_ROUNDS: u32 = 6;

/// An overdue item gets no extra round if the next scheduled round is due within this time.
const OVERDUE_TOLERANCE: Duration = Duration::from_millis(30);

/// The minimum delay before an extra round. Overdue items often arrive close together, and the delay lets them share
/// one round.
const MIN_EXTRA_ROUND_DELAY: Duration = Duration::from_millis(5);

/// A hub sends extra rounds for overdue items only while the network's jitter is below this limit. With more jitter,
/// too many items would be overdue.
const EXTRA_ROUND_JITTER_LIMIT: Duration = Duration::from_millis(100);

/// The maximum time that items wait for a round after a partition heals. Nodes reconnect one at a time, so a shorter
/// delay would cause many extra rounds.
const RECONNECT_DELAY: Duration = Duration::from_millis(300);

impl<T: Item> StarNode<T> {
    /// Returns the earliest time at which the next round may be sent, whether it is a scheduled round or an extra one.
    pub(crate) fn earliest_round_at(&self, level: Level) -> Instant {
        let scheduled_at = self.scheduled_round_at(level);
        let extra_round_at = self.rounds(level).extra_round_at;
        extra_round_at
            .filter(|&time| time + OVERDUE_TOLERANCE < scheduled_at)
            .unwrap_or(scheduled_at)
    }

    /// Returns the earliest time of the next scheduled round, ignoring extra rounds.
    fn scheduled_round_at(&self, level: Level) -> Instant {
        match self.rounds(level).last_round_at {
            Some(last_round_at) => self
                .common_round_at(level, last_round_at)
                .unwrap_or_else(|| last_round_at + self.interval(level)),
            // In direct mode, nodes send items straight to each other, and rounds only repair losses.
            None if self.windows.direct.is_some() => self.start,
            None => self.start + FIRST_ROUND_DELAY.min(self.windows.round),
        }
    }

    /// Returns the time of the next round on the *common schedule*, which the root sets for all hubs. Returns `None` if
    /// the common schedule does not apply to this round, or is not known yet.
    fn common_round_at(&self, level: Level, last_round_at: Instant) -> Option<Instant> {
        let lead_time = self
            .exchange_lead_time()
            .filter(|_| !self.is_starting(level))?;
        // The schedule is periodic, so the time of a single round (`anchor`) determines it. This node is the root if it
        // is its own hub. The other hubs learn the root's schedule from `uplink.timetable`.
        let anchor = match (level, self.hub == self.me) {
            (Level::Hubs, true) => return None,
            (Level::Group, true) => self.inter_hub_rounds.last_round_at? + lead_time,
            (Level::Hubs, false) => self.uplink.timetable?.next_send_time(),
            (Level::Group, false) => self.uplink.timetable?.next_send_time() + lead_time,
        };
        let earliest = last_round_at + self.min_round_gap();
        Some(next_scheduled_time(anchor, self.windows.round, earliest))
    }

    /// Returns the minimum gap between two rounds. Without it, a shift in the common schedule could cause two rounds in
    /// quick succession.
    fn min_round_gap(&self) -> Duration {
        self.windows.round / 4
    }

    /// Returns the time of this hub's next round to the other hubs.
    ///
    /// The round normally waits for the next exchange. Sending it earlier would not help, because the other hubs
    /// forward items only after an exchange. The round does not wait if an item is overdue, or if the root's announced
    /// schedule has expired.
    pub(crate) fn next_inter_hub_round_at(&self, now: Instant) -> Instant {
        let is_timetable_current = self
            .uplink
            .timetable
            .is_some_and(|timetable| now < timetable.expiry());
        let has_overdue_items = self.inter_hub_rounds.extra_round_at.is_some();
        let last_round_at = self
            .inter_hub_rounds
            .last_round_at
            .filter(|_| is_timetable_current && !has_overdue_items);
        let previous_round_at =
            last_round_at.map(|last_round_at| last_round_at.max(now - self.min_round_gap()));
        previous_round_at
            .and_then(|previous_round_at| self.common_round_at(Level::Hubs, previous_round_at))
            .unwrap_or_else(|| self.earliest_round_at(Level::Hubs).max(now))
    }

    /// Returns the *lead time*, which is how long after the start of an exchange this hub sends a round to its own
    /// group. Returns `None` if the hubs have no common schedule.
    pub(crate) fn exchange_lead_time(&self) -> Option<Duration> {
        if !self.groups.has_multiple_groups() {
            return None;
        }
        if self.is_non_root_hub() {
            let timetable = self
                .uplink
                .timetable
                .filter(|timetable| timetable.is_reliable())?;
            return Some(exchange_duration(timetable.rtt));
        }
        let rtt = self.rtt.recent_range().filter(|_| self.hub == self.me)?;
        Some(exchange_duration(rtt))
    }

    /// Returns the time that this hub should announce for its next round, or `None` if it has no reliable schedule yet.
    pub(crate) fn round_time_to_announce(&self, level: Level) -> Option<Instant> {
        let last_round_at = self.rounds(level).last_round_at;
        let last_round_at = last_round_at.filter(|_| !self.is_starting(level))?;
        let common_time = self.common_round_at(level, last_round_at);
        Some(common_time.unwrap_or(last_round_at + self.windows.round))
    }

    /// Handles newly arrived items that their sender delayed by `waited`. Schedules an extra round for them if
    /// necessary. With high jitter or several hubs, extra rounds would cost too many messages, so this method does
    /// nothing.
    pub(crate) fn handle_delayed_items(&mut self, waited: Duration, now: Instant) {
        let allows_extra_rounds =
            self.rtt.jitter() < EXTRA_ROUND_JITTER_LIMIT && !self.groups.has_multiple_groups();
        if !waited.is_zero() && allows_extra_rounds {
            self.schedule_extra_round(waited, now);
        }
    }

    /// Schedules an extra round for overdue items. `waited` is how long the items have already waited. The round is due
    /// when their total wait reaches the round interval.
    fn schedule_extra_round(&mut self, waited: Duration, now: Instant) {
        if self.windows.direct.is_some() {
            return;
        }
        let remaining_wait = self.windows.round.saturating_sub(waited);
        let deadline = now + remaining_wait.max(MIN_EXTRA_ROUND_DELAY);
        for rounds in [&mut self.group_rounds, &mut self.inter_hub_rounds] {
            rounds.extra_round_at = Some(
                rounds
                    .extra_round_at
                    .map_or(deadline, |other| other.min(deadline)),
            );
        }
    }

    /// Records that items arrived over a link that has just been restored. The hub forwards the items within
    /// [`RECONNECT_DELAY`].
    pub(crate) fn record_reconnect(&mut self, now: Instant) {
        self.schedule_extra_round(self.assumed_wait_after_reconnect(), now);
    }

    /// Returns the waiting time that the hub assumes for items from a restored link. The value is chosen so that their
    /// extra round is due within [`RECONNECT_DELAY`].
    pub(crate) fn assumed_wait_after_reconnect(&self) -> Duration {
        self.windows.round.saturating_sub(RECONNECT_DELAY)
    }

    /// Records that a round has been sent. An extra round does not shift the schedule, because other nodes rely on the
    /// announced times.
    pub(crate) fn record_round(&mut self, level: Level, now: Instant) {
        let is_scheduled = now >= self.scheduled_round_at(level);
        let rounds = self.rounds_mut(level);
        rounds.extra_round_at = None;
        if is_scheduled {
            rounds.last_round_at = Some(now);
            rounds.round_count += 1;
        }
    }

    fn interval(&self, level: Level) -> Duration {
        if self.is_starting(level) {
            self.windows.round.min(STARTUP_INTERVAL)
        } else {
            self.windows.round
        }
    }

    /// Returns whether this hub is still in its startup phase, waiting for latency to become steady.
    fn is_starting(&self, level: Level) -> bool {
        let count = self.rounds(level).round_count;
        let (has_startup_rounds_left, is_ready) = if self.is_non_root_hub() {
            // A non-root hub stays in the startup phase for up to twice as many rounds, because it must also learn the
            // root's schedule. Until then, items wait at two hubs instead of one.
            let is_ready = self.uplink.timetable.is_some() && self.rtt.is_steady();
            (count < 2 * MAX_STARTUP_ROUNDS, is_ready)
        } else {
            (count < MAX_STARTUP_ROUNDS, self.rtt.is_steady())
        };
        self.windows.direct.is_none() && has_startup_rounds_left && !is_ready
    }
}

/// Returns the first scheduled time at or after `earliest`. The schedule consists of `anchor` plus or minus any
/// multiple of `interval`.
fn next_scheduled_time(anchor: Instant, interval: Duration, earliest: Instant) -> Instant {
    let interval_ns = interval.as_nanos().max(1);
    let multiple_of_interval = |count: u128| interval * u32::try_from(count).unwrap_or(u32::MAX);
    if anchor >= earliest {
        anchor - multiple_of_interval((anchor - earliest).as_nanos() / interval_ns)
    } else {
        anchor + multiple_of_interval((earliest - anchor).as_nanos().div_ceil(interval_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_extends_before_and_after_the_anchor() {
        let ms = Duration::from_millis;
        let now = Instant::now() + ms(10_000);
        let next_scheduled_time =
            |anchor, earliest| next_scheduled_time(now + ms(anchor), ms(100), now + ms(earliest));
        for anchor in [130, 530, 830] {
            assert_eq!(next_scheduled_time(anchor, 430), now + ms(430));
            assert_eq!(next_scheduled_time(anchor, 431), now + ms(530));
        }
    }
}
