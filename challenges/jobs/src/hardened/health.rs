//! The health of a worker, as seen by a node that sends it jobs.
//!
//! A job is *outstanding* if it was sent to the worker but has not been answered yet. A worker's *window* is the
//! maximum number of outstanding jobs that it may have.

use std::time::Duration;

use tokio::time::Instant;

/// A worker that fails to reply to this many requests in a row is suspected of having crashed. It gets no jobs while it
/// is suspected.
pub(super) const MAX_MISSED_REPLIES: u32 = 2;

/// The minimum interval between probes, which test whether a suspected worker is alive. A node sends probes only when a
/// new job arrives, so the actual interval can be longer.
const PROBE_INTERVAL: Duration = Duration::from_millis(250);

/// The window that a worker gets when it stops being suspected. Each reply then raises the window by one.
const RECOVERY_WINDOW: usize = 1;

/// The largest possible window, which is also a worker's initial window. It is so high that it never matters in
/// practice.
const MAX_WINDOW: usize = 1024;

/// The health of one worker.
#[derive(Debug)]
pub(crate) struct Health {
    missed_replies: u32,
    /// The number of *overdue* jobs: jobs whose reply is late. A job stops being overdue when this node stops asking
    /// the worker about it.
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
    /// Returns whether the worker may get another job, given that it already has `outstanding` unanswered jobs.
    pub(super) fn is_usable(&self, outstanding: usize) -> bool {
        !self.is_suspected() && self.overdue_jobs == 0 && outstanding < self.window
    }

    /// Returns whether the worker is suspected of having crashed.
    pub(super) fn is_suspected(&self) -> bool {
        self.missed_replies >= MAX_MISSED_REPLIES
    }

    /// Records any message from the worker, which shows that the worker is alive.
    pub(super) fn record_message(&mut self) {
        if self.is_suspected() {
            self.window = RECOVERY_WINDOW;
        }
        self.missed_replies = 0;
    }

    /// Records the reply to a job, and raises the window by one.
    pub(super) fn record_reply(&mut self) {
        self.window = (self.window + 1).min(MAX_WINDOW);
    }

    /// Records that a request timed out.
    pub(super) fn record_timeout(&mut self) {
        self.missed_replies += 1;
    }

    /// Records that a job has become overdue (`true`), or is no longer overdue (`false`).
    pub(super) fn update_overdue_count(&mut self, is_overdue: bool) {
        if is_overdue {
            self.overdue_jobs += 1;
        } else {
            self.overdue_jobs -= 1;
        }
    }

    /// Returns whether a probe is due. If so, the caller must send the probe, and no further probe is due for
    /// `PROBE_INTERVAL`.
    pub(super) fn try_start_probe(&mut self, now: Instant) -> bool {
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
    fn worker_with_an_overdue_job_is_not_usable() {
        let mut health = Health::default();
        health.update_overdue_count(true);
        assert!(!health.is_usable(0));
        health.update_overdue_count(false);
        assert!(health.is_usable(0));
    }
}
