//! Schedules a hub's rounds.
//!
//! A round is sent as soon as there is something to send, but at least [`Windows::round`] after the previous round. A
//! single item is therefore not delayed at all. Under load, rounds follow at a constant interval, which the hub
//! announces.
//!
//! In a large cluster, a hub has two kinds of rounds: to the hubs of other groups, and to its own group. All hubs send
//! to each other at the same time, which the root announces. Each hub sends to its group as soon as those messages have
//! arrived. An item thus waits once and crosses three links.
//!
//! Three rules bound the total time that an item waits at its node and at the hub:
//!
//! * An item that missed its round because its message was late is sent in an extra round, once it
//!   has waited for `Windows::round`. The message states how long it has already waited.
//! * After a partition, the items of the other side are sent within 300 ms.
//! * Until the hub has measured that messages take equally long, rounds are shorter and are not
//!   announced, so no node holds items back. When a cluster starts, messages may be late by as much
//!   as they normally take.
//!
//! [`Windows::round`]: crate::Windows::round

use std::time::Duration;

use tokio::time::Instant;

use crate::log::Item;
use crate::star::{Level, Star};
use crate::timetable::exchange_duration;

/// How long a hub waits after starting before its first round. If a cluster starts under load, this batches the first
/// items, which would otherwise cost a round of their own.
const FIRST_ROUND_AFTER: Duration = Duration::from_millis(300);

/// The maximum interval between rounds until the network has been measured. An item that takes 200 ms instead of 100 ms
/// for each of two hops is then delivered within 590 ms.
const STARTUP_INTERVAL: Duration = Duration::from_millis(190);

/// The number of short startup rounds after which a hub stops waiting for steady latency. They take about 1.3 s.
/// Without this limit, random latency would keep all rounds short.
const STARTUP_ROUNDS: u32 = 6;

/// An overdue item gets no extra round if the next scheduled round is due within this time.
const OVERDUE_TOLERANCE: Duration = Duration::from_millis(30);

/// The time for which an overdue item waits for others, since late messages often arrive together.
const OVERDUE_DELAY: Duration = Duration::from_millis(5);

/// At or above this jitter, late messages get no extra rounds.
const MAX_JITTER: Duration = Duration::from_millis(100);

/// The longest time that items wait for a round after a partition. When it heals, nodes reconnect
/// one after the other, so a shorter time would cost many rounds.
const RECONNECT_DELAY: Duration = Duration::from_millis(300);

impl<T: Item> Star<T> {
    /// Returns the earliest time at which the next round may be sent.
    pub(crate) fn round_possible_at(&self, level: Level) -> Instant {
        let regular = self.regular_round_at(level);
        let overdue = self.rounds(level).overdue_at;
        overdue
            .filter(|&at| at + OVERDUE_TOLERANCE < regular)
            .unwrap_or(regular)
    }

    /// Returns the earliest time of the next scheduled round.
    fn regular_round_at(&self, level: Level) -> Instant {
        match self.rounds(level).last_round {
            Some(last) => self
                .common_round_at(level, last)
                .unwrap_or_else(|| last + self.interval(level)),
            None if self.windows.direct.is_some() => self.start,
            None => self.start + FIRST_ROUND_AFTER.min(self.windows.round),
        }
    }

    /// Returns the time of the next round on the schedule that all hubs follow, if there is one.
    fn common_round_at(&self, level: Level, last: Instant) -> Option<Instant> {
        let lead = self.lead().filter(|_| !self.is_starting(level))?;
        let anchor = match (level, self.hub == self.me) {
            (Level::Hubs, true) => return None,
            (Level::Group, true) => self.hub_rounds.last_round? + lead,
            (Level::Hubs, false) => self.uplink.timetable?.next_send_time(),
            (Level::Group, false) => self.uplink.timetable?.next_send_time() + lead,
        };
        let earliest = last + self.shortest_interval();
        Some(first_from(anchor, self.windows.round, earliest))
    }

    /// Returns the shortest time between two rounds, if the schedule has shifted in between.
    fn shortest_interval(&self) -> Duration {
        self.windows.round / 4
    }

    /// Returns the time of this hub's next round to other hubs. As long as they follow the common schedule, sending off
    /// schedule would not deliver anything earlier.
    pub(crate) fn next_exchange_at(&self, now: Instant) -> Instant {
        let is_current = self
            .uplink
            .timetable
            .is_some_and(|timetable| now < timetable.expiry());
        let overdue = self.hub_rounds.overdue_at.is_some();
        let last = self
            .hub_rounds
            .last_round
            .filter(|_| is_current && !overdue);
        let earliest = last.map(|last| last.max(now - self.shortest_interval()));
        earliest
            .and_then(|earliest| self.common_round_at(Level::Hubs, earliest))
            .unwrap_or_else(|| self.round_possible_at(Level::Hubs).max(now))
    }

    /// Returns how long before a round to its group this hub sends to other hubs, if all hubs share a schedule.
    pub(crate) fn lead(&self) -> Option<Duration> {
        if !self.groups.are_multiple() {
            return None;
        }
        if self.is_group_hub() {
            let timetable = self
                .uplink
                .timetable
                .filter(|timetable| timetable.is_reliable())?;
            return Some(exchange_duration(timetable.rtt));
        }
        let rtt = self.rtt.recent().filter(|_| self.hub == self.me)?;
        Some(exchange_duration(rtt))
    }

    /// Returns the time of the next round if nodes may rely on it.
    pub(crate) fn announced_round(&self, level: Level) -> Option<Instant> {
        let last = self.rounds(level).last_round;
        let last = last.filter(|_| !self.is_starting(level))?;
        let common = self.common_round_at(level, last);
        Some(common.unwrap_or(last + self.windows.round))
    }

    /// Records that the items just received had already waited at the sender. They get no extra round if latency is
    /// random or if there are several hubs, because extra rounds would then cost too many messages.
    pub(crate) fn note_waited(&mut self, waited: Duration, now: Instant) {
        let are_delays_rare = self.rtt.jitter() < MAX_JITTER && !self.groups.are_multiple();
        if !waited.is_zero() && are_delays_rare {
            self.note_overdue(waited, now);
        }
    }

    fn note_overdue(&mut self, waited: Duration, now: Instant) {
        if self.windows.direct.is_some() {
            return;
        }
        let remaining_wait = self.windows.round.saturating_sub(waited);
        let at = now + remaining_wait.max(OVERDUE_DELAY);
        for rounds in [&mut self.group_rounds, &mut self.hub_rounds] {
            rounds.overdue_at = Some(rounds.overdue_at.map_or(at, |other| other.min(at)));
        }
    }

    /// Records that items arrived over a link that has just been restored. The hub treats them as if
    /// they had waited so long that only [`RECONNECT_DELAY`] is left.
    pub(crate) fn note_reconnect(&mut self, now: Instant) {
        self.note_overdue(self.assumed_wait_after_reconnect(), now);
    }

    /// Returns the waiting time that the hub assumes for items from a restored link.
    pub(crate) fn assumed_wait_after_reconnect(&self) -> Duration {
        self.windows.round.saturating_sub(RECONNECT_DELAY)
    }

    /// Records that a round is sent. A round for overdue items does not change the schedule that the
    /// other nodes follow.
    pub(crate) fn note_round(&mut self, level: Level, now: Instant) {
        let is_regular = now >= self.regular_round_at(level);
        let rounds = self.rounds_mut(level);
        rounds.overdue_at = None;
        if is_regular {
            rounds.last_round = Some(now);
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
        let (has_rounds_left, is_ready) = if self.is_group_hub() {
            // Until this hub learns the root's schedule, items wait twice: at their own hub and at another one.
            let is_ready = self.uplink.timetable.is_some() && self.rtt.is_steady();
            (count < 2 * STARTUP_ROUNDS, is_ready)
        } else {
            (count < STARTUP_ROUNDS, self.rtt.is_steady())
        };
        self.windows.direct.is_none() && has_rounds_left && !is_ready
    }
}

/// Returns the first scheduled time at or after `earliest`. The schedule contains `anchor` and extends in both
/// directions.
fn first_from(anchor: Instant, interval: Duration, earliest: Instant) -> Instant {
    let interval_ns = interval.as_nanos().max(1);
    let times = |count: u128| interval * u32::try_from(count).unwrap_or(u32::MAX);
    if anchor >= earliest {
        anchor - times((anchor - earliest).as_nanos() / interval_ns)
    } else {
        anchor + times((earliest - anchor).as_nanos().div_ceil(interval_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schedule_reaches_into_the_past_and_the_future() {
        let ms = Duration::from_millis;
        let now = Instant::now() + ms(10_000);
        let first_from =
            |anchor, earliest| first_from(now + ms(anchor), ms(100), now + ms(earliest));
        for anchor in [130, 530, 830] {
            assert_eq!(first_from(anchor, 430), now + ms(430));
            assert_eq!(first_from(anchor, 431), now + ms(530));
        }
    }
}
