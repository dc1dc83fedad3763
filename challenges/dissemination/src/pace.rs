//! Schedules a hub's rounds. The hub is the center of the star, and a round is one batch of messages from the hub to
//! the nodes that it serves.
//!
//! A round is sent as soon as there is something to send, but at least [`Windows::round`] after the previous round. A
//! single item is therefore not delayed at all. Under load, rounds are sent at a constant interval, and the hub
//! announces the time of the next one.
//!
//! A large cluster is divided into groups, each with its own hub. A hub then has rounds at two *levels*: to the hubs of
//! other groups, and to its own group. One hub, the *root*, announces a common time for the *exchange*, in which all
//! hubs send to each other. Each hub sends to its group as soon as those messages have arrived. An item thus waits once
//! and crosses three links.
//!
//! Three rules bound the total time that an item waits at its node and at the hub:
//!
//! * If an item reaches the hub too late for a round, it is *overdue*. It is sent in an extra round once it has waited
//!   for `Windows::round` in total. The incoming message states how long the item has already waited.
//! * After a partition heals, items from the other side are forwarded within 300 ms.
//! * Until the hub has measured a steady latency, rounds are more frequent and are not announced, so no node delays its
//!   items. This compensates for messages that take twice as long as usual while a cluster is starting.
//!
//! [`Windows::round`]: crate::Windows::round

use std::time::Duration;

use tokio::time::Instant;

use crate::log::Item;
use crate::star::{Level, StarNode};
use crate::timetable::exchange_duration;

/// The delay between a hub's startup and its first round. If a cluster starts under load, the delay batches the first
/// items, which would otherwise cost a round of their own.
const FIRST_ROUND_DELAY: Duration = Duration::from_millis(300);

/// The maximum interval between rounds until the network has been measured. Even if each of an item's two hops takes
/// 200 ms instead of 100 ms, the item is delivered within 590 ms.
const STARTUP_INTERVAL: Duration = Duration::from_millis(190);

/// The number of short startup rounds after which a hub stops waiting for steady latency. These rounds take about 1.3 s
/// in total. Without this limit, random latency would keep all rounds short.
const STARTUP_ROUNDS: u32 = 6;

/// An overdue item gets no extra round if the next scheduled round is due within this time.
const OVERDUE_TOLERANCE: Duration = Duration::from_millis(30);

/// The minimum delay before an extra round. Late messages often arrive together, so this lets them share one round.
const OVERDUE_DELAY: Duration = Duration::from_millis(5);

/// If the network's jitter reaches this value, late messages are too common to get extra rounds.
const MAX_JITTER: Duration = Duration::from_millis(100);

/// The maximum time that items wait for a round after a partition heals. Nodes reconnect one at a time, so a shorter
/// delay would cause many extra rounds.
const RECONNECT_DELAY: Duration = Duration::from_millis(300);

impl<T: Item> StarNode<T> {
    /// Returns the earliest time at which the next round may be sent, whether it is a scheduled round or an extra one.
    pub(crate) fn earliest_round_at(&self, level: Level) -> Instant {
        let scheduled_at = self.scheduled_round_at(level);
        let overdue_at = self.rounds(level).overdue_at;
        overdue_at
            .filter(|&time| time + OVERDUE_TOLERANCE < scheduled_at)
            .unwrap_or(scheduled_at)
    }

    /// Returns the earliest time of the next scheduled round, ignoring extra rounds.
    fn scheduled_round_at(&self, level: Level) -> Instant {
        match self.rounds(level).last_round_at {
            Some(last_round_at) => self
                .common_round_at(level, last_round_at)
                .unwrap_or_else(|| last_round_at + self.interval(level)),
            None if self.windows.direct.is_some() => self.start,
            None => self.start + FIRST_ROUND_DELAY.min(self.windows.round),
        }
    }

    /// Returns the time of the next round on the schedule that all hubs follow, if there is one.
    fn common_round_at(&self, level: Level, last_round_at: Instant) -> Option<Instant> {
        let lead = self.exchange_lead().filter(|_| !self.is_starting(level))?;
        let anchor = match (level, self.hub == self.me) {
            (Level::Hubs, true) => return None,
            (Level::Group, true) => self.hub_rounds.last_round_at? + lead,
            (Level::Hubs, false) => self.uplink.timetable?.next_send_time(),
            (Level::Group, false) => self.uplink.timetable?.next_send_time() + lead,
        };
        let earliest = last_round_at + self.min_round_gap();
        Some(next_scheduled_time(anchor, self.windows.round, earliest))
    }

    /// Returns the minimum gap between two rounds. It keeps two rounds apart when the common schedule shifts.
    fn min_round_gap(&self) -> Duration {
        self.windows.round / 4
    }

    /// Returns the time of this hub's next round to other hubs. The round waits for the common schedule if that
    /// schedule is current and no item is overdue. An earlier round would not deliver any item sooner, because the
    /// other hubs forward items only on schedule.
    pub(crate) fn next_exchange_at(&self, now: Instant) -> Instant {
        let is_timetable_current = self
            .uplink
            .timetable
            .is_some_and(|timetable| now < timetable.expiry());
        let has_overdue_items = self.hub_rounds.overdue_at.is_some();
        let last_round_at = self
            .hub_rounds
            .last_round_at
            .filter(|_| is_timetable_current && !has_overdue_items);
        let earliest =
            last_round_at.map(|last_round_at| last_round_at.max(now - self.min_round_gap()));
        earliest
            .and_then(|earliest| self.common_round_at(Level::Hubs, earliest))
            .unwrap_or_else(|| self.earliest_round_at(Level::Hubs).max(now))
    }

    /// Returns the time between this hub's round to the other hubs and its following round to its own group. Returns
    /// `None` if the hubs do not share a schedule.
    pub(crate) fn exchange_lead(&self) -> Option<Duration> {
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
        let rtt = self.rtt.recent().filter(|_| self.hub == self.me)?;
        Some(exchange_duration(rtt))
    }

    /// Returns the time of the next round to announce, or `None` if there is no reliable schedule yet.
    pub(crate) fn announced_round(&self, level: Level) -> Option<Instant> {
        let last_round_at = self.rounds(level).last_round_at;
        let last_round_at = last_round_at.filter(|_| !self.is_starting(level))?;
        let common_time = self.common_round_at(level, last_round_at);
        Some(common_time.unwrap_or(last_round_at + self.windows.round))
    }

    /// Records how long newly received items had already waited at the sender, which may trigger an extra round. There
    /// is no extra round if jitter is high or if there are several hubs, because it would cost too many messages.
    pub(crate) fn record_sender_wait(&mut self, waited: Duration, now: Instant) {
        let are_delays_rare = self.rtt.jitter() < MAX_JITTER && !self.groups.has_multiple_groups();
        if !waited.is_zero() && are_delays_rare {
            self.schedule_overdue_round(waited, now);
        }
    }

    /// Schedules an extra round for the time at which items that have already waited for `waited` will have waited for
    /// a full round interval.
    fn schedule_overdue_round(&mut self, waited: Duration, now: Instant) {
        if self.windows.direct.is_some() {
            return;
        }
        let remaining_wait = self.windows.round.saturating_sub(waited);
        let deadline = now + remaining_wait.max(OVERDUE_DELAY);
        for rounds in [&mut self.group_rounds, &mut self.hub_rounds] {
            rounds.overdue_at = Some(
                rounds
                    .overdue_at
                    .map_or(deadline, |other| other.min(deadline)),
            );
        }
    }

    /// Records that items arrived over a link that has just been restored. The hub forwards the items within
    /// [`RECONNECT_DELAY`].
    pub(crate) fn record_reconnect(&mut self, now: Instant) {
        self.schedule_overdue_round(self.assumed_wait_after_reconnect(), now);
    }

    /// Returns how long items from a restored link are assumed to have waited already. The value is chosen so that they
    /// wait at most [`RECONNECT_DELAY`] more.
    pub(crate) fn assumed_wait_after_reconnect(&self) -> Duration {
        self.windows.round.saturating_sub(RECONNECT_DELAY)
    }

    /// Records that a round has been sent. A round for overdue items does not change the schedule that the
    /// other nodes follow.
    pub(crate) fn record_round(&mut self, level: Level, now: Instant) {
        let is_scheduled = now >= self.scheduled_round_at(level);
        let rounds = self.rounds_mut(level);
        rounds.overdue_at = None;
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
        let (has_rounds_left, is_ready) = if self.is_non_root_hub() {
            // Until this hub learns the root's schedule, items wait twice: at their own group's hub and at the
            // receiving group's hub.
            let is_ready = self.uplink.timetable.is_some() && self.rtt.is_steady();
            (count < 2 * STARTUP_ROUNDS, is_ready)
        } else {
            (count < STARTUP_ROUNDS, self.rtt.is_steady())
        };
        self.windows.direct.is_none() && has_rounds_left && !is_ready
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
