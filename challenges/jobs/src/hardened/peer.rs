//! A node's view of a peer: the peer's latest load report and its response times.
//!
//! Each job that this node sends to the peer gets a sequence number. A load report acknowledges the highest sequence
//! number that the peer has received.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

use crate::hardened::health::Health;
use crate::hardened::message::{Capacity, Mode, Report};
use crate::hardened::policy::Candidate;

/// The half-life of the exponential decay in `DecayingCount` and in the average response time.
const HALF_LIFE: Duration = Duration::from_secs(1);

/// The minimum reply timeout. As in TCP, the timeout is normally the mean round-trip time plus four mean deviations. A
/// very short timeout would expire too often, because a process on a busy machine can be paused for a while.
const MIN_REPLY_TIMEOUT: Duration = Duration::from_millis(250);

/// The reply timeout before the first measurement of a round trip. With a shorter one, the workers on a slow network would
/// be suspected before they can answer, and their jobs would run twice. A longer one delays the jobs of a worker that
/// dies before its first reply.
const INITIAL_REPLY_TIMEOUT: Duration = Duration::from_secs(4);

/// A counter with exponential decay.
#[derive(Debug, Default)]
pub(crate) struct DecayingCount {
    count: f64,
    updated_at: Option<Instant>,
}

impl DecayingCount {
    /// Returns the count. The weight of an event halves every second.
    pub(super) fn count(&self, now: Instant) -> f64 {
        let age = self.updated_at.map_or_default(|at| now - at);
        self.count * decay_factor(age)
    }

    /// Counts an event.
    pub(super) fn add(&mut self, now: Instant) {
        self.count = self.count(now) + 1.0;
        self.updated_at = Some(now);
    }
}

fn decay_factor(age: Duration) -> f64 {
    0.5_f64.powf(age.as_secs_f64() / HALF_LIFE.as_secs_f64())
}

/// An estimate of the network round-trip time.
#[derive(Debug, Default)]
struct RoundTripEstimate {
    mean: Option<Duration>,
    deviation: Duration,
    minimum: Option<Duration>,
}

impl RoundTripEstimate {
    fn record_round_trip(&mut self, sample: Duration) {
        let mean = self.mean.unwrap_or(sample);
        self.deviation = (self.deviation * 3 + mean.abs_diff(sample)) / 4;
        self.mean = Some((mean * 7 + sample) / 8);
        // Raise the minimum by 1% per measurement, so that an old minimum slowly expires.
        let minimum = self.minimum.map_or(sample, |minimum| minimum.mul_f64(1.01));
        self.minimum = Some(minimum.min(sample));
    }
}

/// This node's view of another node.
#[derive(Debug, Default)]
pub(crate) struct Peer {
    pub health: Health,
    /// The number of jobs that were sent to the peer and still await a reply.
    pub outstanding: usize,
    /// A decaying count of the jobs that the peer has assigned to this node.
    pub received_jobs: DecayingCount,
    /// A number that changes when the peer restarts. The fields `incarnation`, `capacity`, `free_at` and `jobs` come
    /// from the peer's latest report.
    incarnation: Option<u64>,
    capacity: Option<Capacity>,
    /// The time at which each of the peer's slots will be free. A slot runs one job at a time.
    free_at: Vec<Instant>,
    /// The number of running and queued jobs.
    jobs: usize,
    /// The highest sequence number that the peer has acknowledged.
    last_acked_number: u64,
    /// The sequence number of the last job sent to the peer.
    last_sent_number: u64,
    /// The outstanding jobs that the peer has not acknowledged yet. They are missing from its latest report. Each entry
    /// holds a job's sequence number and its expected end time.
    in_flight: VecDeque<(u64, Instant)>,
    round_trip: RoundTripEstimate,
    /// A moving average of the response times. It rises immediately after a slow response, but falls only gradually (a
    /// peak EWMA).
    peak_response_time: Duration,
    last_response_at: Option<Instant>,
}

impl Peer {
    /// Returns whether the peer has reported its capacity.
    pub(super) fn has_reported_capacity(&self) -> bool {
        self.capacity.is_some()
    }

    /// Returns the estimated one-way latency, which is half of the shortest recent round trip.
    fn one_way_latency(&self) -> Duration {
        self.round_trip.minimum.unwrap_or_default() / 2
    }

    /// Returns the timeout for a request to this peer.
    pub(super) fn reply_timeout(&self) -> Duration {
        let Some(mean) = self.round_trip.mean else {
            return INITIAL_REPLY_TIMEOUT;
        };
        // A steady network has no deviation, so without the second term, every reply would arrive at its timeout.
        let margin = (self.round_trip.deviation * 4).max(mean / 4);
        MIN_REPLY_TIMEOUT.max(mean + margin)
    }

    /// Updates this view from the peer's load report. An outdated report counts only as evidence that the peer is
    /// alive.
    pub(super) fn apply_report(&mut self, report: &Report, now: Instant) {
        self.health.record_message();
        // `report.seen` is the highest sequence number that the peer has received. Sequence numbers start over when
        // this node restarts, so a number above `last_sent_number` is from before the restart. Ignore such a number. If
        // it were stored, all later reports would look outdated.
        let acked_number = if report.seen <= self.last_sent_number {
            report.seen
        } else {
            0
        };
        if self.incarnation != Some(report.incarnation) {
            self.incarnation = Some(report.incarnation);
            self.last_acked_number = 0;
            // Forget the jobs in flight. They were sent before the peer restarted, so they no longer occupy its
            // slots.
            self.in_flight.clear();
        } else if acked_number < self.last_acked_number {
            return;
        }
        self.last_acked_number = acked_number;
        self.capacity = report.capacity;
        self.jobs = report.jobs;
        let sent_at = now.checked_sub(self.one_way_latency()).unwrap_or(now);
        let free_in = report.free_in_us.iter();
        self.free_at = free_in
            .map(|&micros| sent_at + Duration::from_micros(micros))
            .collect();
        self.in_flight.retain(|&(number, _)| number > acked_number);
    }

    /// Returns this peer as a `Candidate`, which is the input of a load-balancing policy. Returns `None` if the peer's
    /// capacity is unknown. `position` is the peer's index in the list of nodes.
    pub(super) fn candidate(&self, position: usize, now: Instant) -> Option<Candidate> {
        let mut candidate = Candidate {
            position,
            capacity: self.capacity?,
            free_at: self.free_at.clone(),
            outstanding: self.outstanding,
            jobs: self.jobs + self.in_flight.len(),
            response: self.decayed_response_time(now),
            one_way: self.one_way_latency(),
        };
        for &(_, end) in &self.in_flight {
            candidate.occupy(end);
        }
        Some(candidate)
    }

    /// Records that a job with `units` units of work is being sent to the peer. Returns the job's sequence number. A
    /// job sent with `Mode::Anywhere` is not counted against the peer's slots, because that mode lets the peer forward
    /// the job to another node.
    pub(super) fn record_sent_job(&mut self, units: u64, mode: Mode, now: Instant) -> u64 {
        self.last_sent_number += 1;
        self.outstanding += 1;
        // The candidate's position is not used here, so 0 is a placeholder.
        if mode != Mode::Anywhere
            && let Some(worker) = self.candidate(0, now)
        {
            let end = worker.earliest_start(now) + worker.service_time(units);
            self.in_flight.push_back((self.last_sent_number, end));
        }
        self.last_sent_number
    }

    /// Records that the job with this sequence number no longer awaits a reply.
    pub(super) fn remove_outstanding(&mut self, number: u64) {
        self.outstanding -= 1;
        self.in_flight
            .retain(|&(sent_number, _)| sent_number != number);
    }

    /// Records the reply to a job. `elapsed` is the time since the job was sent, and `time_at_worker` is how much of
    /// that time the job spent at the worker.
    pub(super) fn record_reply(
        &mut self,
        elapsed: Duration,
        time_at_worker: Duration,
        now: Instant,
    ) {
        self.health.record_reply();
        self.round_trip
            .record_round_trip(elapsed.saturating_sub(time_at_worker));
        self.record_response_time(elapsed, now);
    }

    /// Records a round trip.
    pub(super) fn record_round_trip(&mut self, round_trip: Duration) {
        self.round_trip.record_round_trip(round_trip);
    }

    /// Updates the moving average of the response times. If `elapsed` exceeds the average, the average jumps to
    /// `elapsed`. Otherwise the average falls gradually.
    pub(super) fn record_response_time(&mut self, elapsed: Duration, now: Instant) {
        self.peak_response_time = if elapsed > self.peak_response_time {
            elapsed
        } else {
            let age = self.last_response_at.map_or_default(|at| now - at);
            let weight = decay_factor(age);
            self.peak_response_time.mul_f64(weight) + elapsed.mul_f64(1.0 - weight)
        };
        self.last_response_at = Some(now);
    }

    /// Returns the moving average of the response times. The result decays toward zero while no responses arrive, so
    /// that a peer that was once slow is eventually tried again.
    pub(super) fn decayed_response_time(&self, now: Instant) -> Duration {
        let age = self.last_response_at.map_or_default(|at| now - at);
        self.peak_response_time.mul_f64(decay_factor(age))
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

    /// This node has restarted. The peer's stale report acknowledges sequence number 500, which this node used before
    /// the restart.
    #[test]
    fn stale_report_after_restart_does_not_block_new_reports() {
        let mut peer = Peer::default();
        let now = Instant::now();
        peer.apply_report(&report(500, 9), now);
        let number = peer.record_sent_job(1, Mode::Queue, now);
        peer.apply_report(&report(number, 1), now);
        assert_eq!(peer.jobs, 1);
        peer.apply_report(&report(500, 9), now);
        assert_eq!(peer.jobs, 1);
    }
}
