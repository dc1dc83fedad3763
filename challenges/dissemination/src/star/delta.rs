//! Layer 1b: deltas, which tell a peer what has changed in the logs, and let it detect what it has missed.
//!
//! This file holds the two counters of the lesson's `Link`: `acked` in [`Outgoing`], and `received` in [`Incoming`].
//! The lesson counts positions in one log. Here a node has many logs, so it counts their changes, called *versions*.
//! And whereas the lesson's batch starts at `acked`, a delta starts where the previous one ended, so a loss leaves a gap.
//!
//! A delta covers an interval of the sender's versions. For each value that was added in that interval, the delta either
//! *carries* the value, or only *lists* its number. A version counts as *received* once the peer holds all of
//! its values. A delta that starts after the latest received version, or that lists a missing value, is a *gap*.
//!
//! The peer acknowledges that version, so the size of a delta depends on what has changed, not on the number of nodes. The
//! design follows Almeida, Shoker and Baquero, "Delta state replicated data types" (2018), section 6.

use super::message::{Header, Message};
use crate::logs::{Item, Logs, Origin, Vector};

/// The maximum number of values per message. The rest are listed, so the receiver sees a gap and asks for them.
pub(crate) const MAX_VALUES: usize = 1024;

/// The maximum number of gaps tracked per peer. It is safe to forget a gap, because a node recovers missing values by
/// asking for everything that it has not received.
const MAX_GAPS: usize = 64;

/// A part of this node's logs: everything that they held at `version`, and some later values.
#[derive(Debug, Default)]
struct Prefix {
    version: u64,
    later_values: Vector,
}

impl Prefix {
    fn at(version: u64) -> Self {
        Self {
            version,
            later_values: Vector::default(),
        }
    }

    /// Returns the number of an origin's last value in this part.
    fn upto<T: Item>(&self, origin: Origin, logs: &Logs<T>) -> u64 {
        logs.highest_value_number_at(origin, self.version)
            .max(self.later_values.get(origin))
    }
}

/// Tracks how much of this node's logs a peer holds.
#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    /// What the peer is known to hold: the version that it has received, and the values that it has carried or listed itself.
    acked: Prefix,
    /// What is on its way to the peer, and may have been lost. Its version is never below the acknowledged one.
    sent: Prefix,
}

impl Outgoing {
    /// Returns a delta of everything since the previous one, which carries at most `limit` values.
    pub(crate) fn next_delta<T: Item>(&mut self, logs: &Logs<T>, limit: usize) -> Message<T> {
        let delta = self.delta_since(self.sent.version, logs, limit);
        for run in &delta.runs {
            self.assume_sent(run.origin, run.upto);
        }
        if self.unsent_count(logs) == 0 {
            self.sent = Prefix::at(logs.version());
        }
        delta
    }

    /// Returns a delta that lists everything that the peer has not acknowledged, and carries nothing.
    pub(crate) fn summary<T: Item>(&self, logs: &Logs<T>) -> Message<T> {
        self.delta_since(self.acked.version, logs, 0)
    }

    fn delta_since<T: Item>(&self, after: u64, logs: &Logs<T>, mut limit: usize) -> Message<T> {
        let mut runs = Vec::new();
        let mut have = Vector::default();
        for origin in logs.changed_since(after) {
            let upto = logs.highest_value_number(origin);
            let mut known_upto = self.acked.later_values.get(origin);
            if let Some(run) = logs.read_run(origin, self.expected_upto(origin, logs), limit) {
                limit -= run.values.len();
                known_upto = run.upto;
                runs.push(run);
            }
            if known_upto < upto {
                have.raise(origin, upto);
            }
        }
        let versions = Some((after, logs.version()));
        let head = Header {
            versions,
            have,
            ..Header::default()
        };
        Message { runs, head }
    }

    /// Returns how many values the peer will still lack once all messages in flight have arrived.
    pub(crate) fn unsent_count<T: Item>(&self, logs: &Logs<T>) -> u64 {
        logs.changed_since(self.sent.version)
            .map(|origin| {
                logs.highest_value_number(origin)
                    .saturating_sub(self.expected_upto(origin, logs))
            })
            .sum()
    }

    /// Returns how much of an origin's log the peer will hold once all messages in flight have arrived.
    fn expected_upto<T: Item>(&self, origin: Origin, logs: &Logs<T>) -> u64 {
        self.sent
            .upto(origin, logs)
            .max(self.acked.upto(origin, logs))
    }

    /// Records that an origin's values up to number `upto` are on their way, so that the next delta only lists them.
    pub(crate) fn assume_sent(&mut self, origin: Origin, upto: u64) {
        self.sent.later_values.raise(origin, upto);
    }

    /// Records the version that the peer has received, and the values that its message carried or listed.
    pub(crate) fn record_report<T: Item>(&mut self, ack: u64, values: &Vector, logs: &Logs<T>) {
        self.acked.later_values.merge(values);
        let ack = ack.min(logs.version());
        if ack > self.acked.version {
            self.acked.version = ack;
            self.acked
                .later_values
                .retain(|origin, upto| upto > logs.highest_value_number_at(origin, ack));
            self.sent.version = self.sent.version.max(ack);
        }
    }

    /// Treats everything after version `ack` as lost, so that the next delta carries it again. `ack` can be lower than
    /// in an earlier report, if the peer has discarded its state for this link.
    pub(crate) fn rewind(&mut self, ack: u64) {
        self.acked.version = self.acked.version.min(ack);
        self.sent = Prefix::at(self.acked.version);
    }
}

/// Tracks how much of a peer's logs this node holds.
#[derive(Debug, Default)]
pub(crate) struct Incoming {
    received: u64,
    /// Whether a delta from version 0 has arrived. Such a delta describes all of the peer's logs.
    has_full_report: bool,
    gaps: Vec<Gap>,
}

/// A delta whose version this node has not received in full.
#[derive(Debug)]
struct Gap {
    after: u64,
    upto: u64,
    /// The values that the delta carried or listed.
    values: Vector,
}

impl Incoming {
    /// Records a delta that covers the versions from `after` to `upto`, and that carried or listed `values`. The carried
    /// values must already be in `logs`.
    pub(crate) fn record_delta<T: Item>(
        &mut self,
        (after, upto): (u64, u64),
        values: Vector,
        logs: &Logs<T>,
    ) {
        self.has_full_report |= after == 0;
        if self.gaps.len() == MAX_GAPS {
            self.gaps.remove(0);
        }
        self.gaps.push(Gap {
            after,
            upto,
            values,
        });
        self.close_gaps(logs);
    }

    /// Advances the received version over the gaps that have been filled, by this peer or by any other.
    pub(crate) fn close_gaps<T: Item>(&mut self, logs: &Logs<T>) {
        while let Some(index) = self.gaps.iter().position(|gap| {
            gap.upto <= self.received || gap.after <= self.received && logs.holds(&gap.values)
        }) {
            self.received = self.received.max(self.gaps.remove(index).upto);
        }
    }

    /// Returns the latest version of the peer whose values this node holds in full.
    pub(crate) fn received(&self) -> u64 {
        self.received
    }

    /// Returns whether the peer has ever described all of its logs.
    pub(crate) fn has_full_report(&self) -> bool {
        self.has_full_report
    }

    /// Returns whether this node may lack something that the peer has sent or listed.
    pub(crate) fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    /// Returns the origins that the gaps mention.
    pub(crate) fn origins_with_gaps(&self) -> impl Iterator<Item = Origin> {
        self.gaps
            .iter()
            .flat_map(|gap| gap.values.entries())
            .map(|(origin, _)| origin)
    }
}

#[cfg(test)]
mod tests;
