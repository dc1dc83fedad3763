//! The health of a worker, as seen by a node that sends it jobs.

use std::time::Duration;

use tokio::time::Instant;

/// A worker that misses this many replies in a row is suspected of having crashed, and gets no more jobs.
pub const MAX_MISSED_REPLIES: u32 = 2;

/// The interval between probes of a suspected worker. Probes are sent only when a new job arrives.
pub const PROBE_INTERVAL: Duration = Duration::from_millis(250);

/// The *window* of a worker is its limit on outstanding jobs, which are jobs that await its reply. This is the window
/// of a suspected worker that has just recovered. Each reply raises the window by one.
const RECOVERY_WINDOW: usize = 1;

/// The largest window, and the window of a worker that was never suspected. It is high enough never to matter in
/// practice.
const MAX_WINDOW: usize = 1024;

/// The health of one worker.
#[derive(Debug)]
pub struct Health {
    missed_replies: u32,
    /// The number of jobs whose reply is overdue and that this node is currently querying the worker about.
    overdue_jobs: u32,
    /// The maximum number of outstanding jobs.
    window: usize,
    next_probe_at: Option<Instant>,
}

impl Default for Health {
    fn default() -> Self {
        Self {
            missed_replies: 0,
            overdue_jobs: 0,
            window: MAX_WINDOW,
            next_probe_at: None,
        }
    }
}

impl Health {
    /// Returns whether the worker may get another job.
    pub fn is_usable(&self, outstanding: usize) -> bool {
        !self.is_suspected() && self.overdue_jobs == 0 && outstanding < self.window
    }

    /// Returns whether the worker is suspected of having crashed.
    pub fn is_suspected(&self) -> bool {
        self.missed_replies >= MAX_MISSED_REPLIES
    }

    /// Records any message from the worker, which shows that the worker is alive.
    pub fn record_message(&mut self) {
        if self.is_suspected() {
            self.window = RECOVERY_WINDOW;
        }
        self.missed_replies = 0;
    }

    /// Records the reply to a job, and raises the limit on outstanding jobs.
    pub fn record_reply(&mut self) {
        self.window = (self.window + 1).min(MAX_WINDOW);
    }

    /// Records that a request timed out.
    pub fn record_timeout(&mut self) {
        self.missed_replies += 1;
    }

    /// Records that a status query about an overdue job has started (`true`) or ended (`false`).
    pub fn set_overdue(&mut self, is_overdue: bool) {
        if is_overdue {
            self.overdue_jobs += 1;
        } else {
            self.overdue_jobs -= 1;
        }
    }

    /// Returns whether a probe is due. If so, schedules the next probe, and the caller must send the current one.
    pub fn try_start_probe(&mut self, now: Instant) -> bool {
        let is_due = self.next_probe_at.is_none_or(|at| at <= now);
        if is_due {
            self.next_probe_at = Some(now + PROBE_INTERVAL);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_is_suspected_after_two_timeouts_and_recovers_gradually() {
        let mut health = Health::default();
        assert!(health.is_usable(100));
        health.record_timeout();
        assert!(!health.is_suspected());
        health.record_timeout();
        assert!(health.is_suspected() && !health.is_usable(0));
        health.record_message();
        assert!(health.is_usable(0) && !health.is_usable(1));
        health.record_reply();
        assert!(health.is_usable(1) && !health.is_usable(2));
    }

    #[test]
    fn overdue_worker_is_not_usable() {
        let mut health = Health::default();
        health.set_overdue(true);
        assert!(!health.is_usable(0));
        health.set_overdue(false);
        assert!(health.is_usable(0));
    }
}
