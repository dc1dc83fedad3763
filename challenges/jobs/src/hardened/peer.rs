//! A node's view of a peer: its latest load report and its response times.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::health::Health;
use crate::hardened::message::{Capacity, Mode, Report};
use crate::steps::Candidate;

/// The half-life of recent counts and of response time peaks.
const HALF_LIFE: Duration = Duration::from_secs(1);

/// The minimum reply timeout, because a process on a busy machine may not be scheduled for a while. Above it, the
/// timeout is the mean round trip plus four mean deviations, as in TCP.
const REPLY_TIMEOUT_MIN: Duration = Duration::from_millis(250);

/// The round-trip time that is assumed before the first measurement.
const FIRST_ROUND_TRIP: Duration = Duration::from_millis(100);

/// A counter with exponential decay.
#[derive(Debug, Default)]
pub struct DecayingCount {
    count: f64,
    at: Option<Instant>,
}

impl DecayingCount {
    /// Returns the count. The weight of an event halves every second.
    pub fn count(&self, now: Instant) -> f64 {
        let age = self.at.map_or(Duration::ZERO, |at| now - at);
        self.count * decay(age)
    }

    /// Counts an event.
    pub fn add(&mut self, now: Instant) {
        self.count = self.count(now) + 1.0;
        self.at = Some(now);
    }
}

fn decay(age: Duration) -> f64 {
    0.5_f64.powf(age.as_secs_f64() / HALF_LIFE.as_secs_f64())
}

/// An estimate of the network round-trip time.
#[derive(Debug, Default)]
struct RoundTrip {
    mean: Option<Duration>,
    deviation: Duration,
    minimum: Option<Duration>,
}

impl RoundTrip {
    fn record_round_trip(&mut self, sample: Duration) {
        let mean = self.mean.unwrap_or(sample);
        self.deviation = (self.deviation * 3 + mean.abs_diff(sample)) / 4;
        self.mean = Some((mean * 7 + sample) / 8);
        // Raise the minimum by 1% per measurement, so that an old minimum slowly expires.
        let minimum = self.minimum.map_or(sample, |minimum| minimum.mul_f64(1.01));
        self.minimum = Some(minimum.min(sample));
    }
}

/// Another node.
#[derive(Debug, Default)]
pub struct Peer {
    pub health: Health,
    /// The number of jobs sent to the peer that it has not answered.
    pub outstanding: usize,
    /// The recent number of jobs that the peer assigned to this node.
    pub received: DecayingCount,
    incarnation: Option<u64>,
    capacity: Option<Capacity>,
    free_at: Vec<Instant>,
    jobs: usize,
    seen: u64,
    /// The sequence number of the last job sent to the peer.
    sent: u64,
    /// The sequence number and expected end of each job in flight to the peer.
    in_flight: VecDeque<(u64, Instant)>,
    trip: RoundTrip,
    response: Duration,
    response_at: Option<Instant>,
}

impl Peer {
    /// Returns whether the node has reported its capacity.
    pub fn is_known(&self) -> bool {
        self.capacity.is_some()
    }

    /// Returns half of the shortest recent round trip.
    pub fn one_way(&self) -> Duration {
        self.trip.minimum.unwrap_or_default() / 2
    }

    /// Returns the timeout for a request to this peer.
    pub fn reply_timeout(&self) -> Duration {
        let mean = self.trip.mean.unwrap_or(FIRST_ROUND_TRIP);
        REPLY_TIMEOUT_MIN.max(mean + self.trip.deviation * 4)
    }

    /// Applies a report, unless it is older than the latest one.
    pub fn apply_report(&mut self, report: &Report, now: Instant) {
        self.health.record_message();
        // Sequence numbers start over when this node restarts. A number that this node has not used yet belongs to its
        // previous incarnation, and would make all later reports look stale.
        let seen = if report.seen <= self.sent {
            report.seen
        } else {
            0
        };
        if self.incarnation != Some(report.incarnation) {
            self.incarnation = Some(report.incarnation);
            self.seen = 0;
            // Forget the jobs in flight. They went to the old incarnation, so they occupy no slots of the new one.
            self.in_flight.clear();
        } else if seen < self.seen {
            return;
        }
        self.seen = seen;
        self.capacity = report.capacity;
        self.jobs = report.jobs;
        let sent_at = now.checked_sub(self.one_way()).unwrap_or(now);
        let free_in = report.free_in_us.iter();
        self.free_at = free_in
            .map(|&us| sent_at + Duration::from_micros(us))
            .collect();
        self.in_flight.retain(|&(number, _)| number > seen);
    }

    /// Returns the policies' view of the worker, or `None` if its capacity is unknown.
    pub fn candidate(&self, position: usize, now: Instant) -> Option<Candidate> {
        let mut candidate = Candidate {
            position,
            capacity: self.capacity?,
            free_at: self.free_at.clone(),
            outstanding: self.outstanding,
            jobs: self.jobs + self.in_flight.len(),
            response: self.decayed_response_time(now),
            one_way: self.one_way(),
        };
        for &(_, end) in &self.in_flight {
            candidate.occupy(end);
        }
        Some(candidate)
    }

    /// Records that a job is sent, and returns its sequence number. A job that may run anywhere does not occupy a slot
    /// of the peer.
    pub fn send(&mut self, units: u64, mode: Mode, now: Instant) -> u64 {
        self.sent += 1;
        self.outstanding += 1;
        // The candidate's position is not used here, so 0 is a placeholder.
        if mode != Mode::Anywhere
            && let Some(worker) = self.candidate(0, now)
        {
            let end = worker.start(now) + worker.service_time(units);
            self.in_flight.push_back((self.sent, end));
        }
        self.sent
    }

    /// Records that a job is no longer outstanding.
    pub fn remove_outstanding(&mut self, number: u64) {
        self.outstanding -= 1;
        self.in_flight
            .retain(|&(sent_number, _)| sent_number != number);
    }

    /// Records the reply to a job. `elapsed` is the time since the job was sent, of which it spent `held` at the
    /// worker.
    pub fn record_reply(&mut self, elapsed: Duration, held: Duration, now: Instant) {
        self.health.record_reply();
        self.trip.record_round_trip(elapsed.saturating_sub(held));
        self.record_response_time(elapsed, now);
    }

    /// Records a round trip.
    pub fn record_round_trip(&mut self, round_trip: Duration) {
        self.trip.record_round_trip(round_trip);
    }

    /// Records a response time. A peak takes effect immediately and then decays.
    pub fn record_response_time(&mut self, elapsed: Duration, now: Instant) {
        self.response = match elapsed > self.response {
            true => elapsed,
            false => {
                let age = self.response_at.map_or(Duration::ZERO, |at| now - at);
                let weight = decay(age);
                self.response.mul_f64(weight) + elapsed.mul_f64(1.0 - weight)
            }
        };
        self.response_at = Some(now);
    }

    /// Returns the current peak EWMA of the response times. It decays, so an unused worker is eventually tried again.
    pub fn decayed_response_time(&self, now: Instant) -> Duration {
        let age = self.response_at.map_or(Duration::ZERO, |at| now - at);
        self.response.mul_f64(decay(age))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(seen: u64, jobs: usize) -> Report {
        Report {
            incarnation: 1,
            capacity: Some(Capacity {
                slots: 1,
                ms_per_unit: 1,
            }),
            free_in_us: vec![0],
            jobs,
            seen,
        }
    }

    #[test]
    fn late_report_for_an_earlier_incarnation_does_not_block_later_reports() {
        let (mut peer, now) = (Peer::default(), Instant::now());
        peer.apply_report(&report(500, 9), now);
        let number = peer.send(1, Mode::Queue, now);
        peer.apply_report(&report(number, 1), now);
        assert_eq!(peer.jobs, 1);
        peer.apply_report(&report(500, 9), now);
        assert_eq!(peer.jobs, 1);
    }
}
