//! The worker, which runs jobs in a fixed number of slots, queues the rest, and records which jobs have run.
//!
//! The node that asks a worker to run a job is the *sender*. Each such request belongs to a numbered *attempt*. The
//! sender *cancels* the attempt before it tries another worker, so that a delayed request cannot run the job a second
//! time. To *withdraw* a job is to remove it from the queue.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::expiring::ExpiringMap;
use crate::hardened::message::{Attempt, Capacity, JobId, Mode};

/// A job sent with `Mode::IfFree` requires a free slot. A slot counts as free if it will become free within this time.
/// The sender predicts when a slot will be free, but its prediction may be off by a millisecond.
const ARRIVAL_TOLERANCE: Duration = Duration::from_millis(2);

/// If the timer that ends a job fires late, the worker backdates the start of the next job by up to this much. The
/// limit exists because a longer delay may be due to a process pause rather than to the timer.
const MAX_TIMER_DELAY: Duration = Duration::from_millis(2);

/// The status of a job on this worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JobStatus {
    /// The job has run.
    Ran,
    /// The job is running or queued, and is expected to end at this time.
    Held(Instant),
    /// This worker does not have the job.
    Absent,
}

/// The reason for refusing a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    /// No slot is free.
    Busy,
    /// The sender has canceled this attempt.
    Canceled,
}

/// The part of a node that runs jobs. Each of its slots runs one job at a time.
#[derive(Default)]
pub(crate) struct Worker {
    capacity: Cell<Option<Capacity>>,
    state: RefCell<State>,
}

#[derive(Default)]
struct State {
    /// The running jobs, with their end times.
    running: BTreeMap<JobId, Instant>,
    queue: VecDeque<QueuedJob>,
    /// For each idle slot, the time at which its last job ended. Slots that have never run a job are not listed.
    idle_since: VecDeque<Instant>,
    /// For each job, one channel per waiting task. Each channel receives a message when the job has run. If the job is
    /// withdrawn, its channels are closed instead.
    waiters: BTreeMap<JobId, Vec<oneshot::Sender<()>>>,
    /// The number of times that each job has run. These entries never expire, because the reply to the workload's
    /// `executed` request must list every job.
    run_counts: BTreeMap<JobId, u64>,
    /// The latest canceled attempt of each job. That attempt and all earlier attempts must not start.
    canceled_attempts: ExpiringMap<Attempt>,
}

/// A job that is waiting for a slot.
struct QueuedJob {
    job: JobId,
    /// The size of the job, in units of work.
    units: u64,
    queued_at: Instant,
}

impl Worker {
    /// Returns the worker's capacity (its slot count and speed), or `None` if the test harness has not set it yet.
    pub(super) fn capacity(&self) -> Option<Capacity> {
        self.capacity.get()
    }

    /// Sets the capacity. Running jobs keep the speed at which they started.
    pub(super) fn set_capacity(&self, capacity: Capacity) {
        self.capacity.set(Some(capacity));
    }

    /// Returns every job that has run, with its number of executions.
    pub(super) fn executed_jobs(&self) -> Vec<(JobId, u64)> {
        let state = self.state.borrow();
        state
            .run_counts
            .iter()
            .map(|(job, count)| (job.clone(), *count))
            .collect()
    }

    /// Returns the number of running and queued jobs.
    pub(super) fn job_count(&self) -> usize {
        let state = self.state.borrow();
        state.running.len() + state.queue.len()
    }

    /// Returns the running jobs and the queued jobs, for display in the run visualizations.
    pub(super) fn running_and_queued(&self) -> (Vec<JobId>, Vec<JobId>) {
        let state = self.state.borrow();
        let queued = state.queue.iter().map(|queued| queued.job.clone());
        (state.running.keys().cloned().collect(), queued.collect())
    }

    /// Returns the time at which each slot will be free, in ascending order. The times account for queued jobs.
    pub(super) fn free_at(&self, now: Instant) -> Vec<Instant> {
        let Some(capacity) = self.capacity.get() else {
            return Vec::new();
        };
        let state = self.state.borrow();
        let mut free_at: Vec<Instant> = state.running.values().copied().collect();
        free_at.resize(free_at.len().max(capacity.slots), now);
        free_at.sort_unstable();
        // After the capacity is reduced, more jobs may be running than there are slots. The excess jobs must end before
        // any slot becomes free, so drop the earliest end times.
        free_at.drain(..free_at.len() - capacity.slots);
        for queued in &state.queue {
            free_at[0] = free_at[0].max(now) + capacity.service_time(queued.units);
            free_at.sort_unstable();
        }
        free_at
    }

    /// Accepts a job with `units` units of work. The returned channel receives a message when the job has run. If the
    /// job is withdrawn, the channel is closed instead. A job that is already queued, running or finished is not queued
    /// again.
    ///
    /// # Errors
    ///
    /// Returns an error if the attempt was canceled, or if `mode` requires a free slot and there is none.
    pub(super) fn accept_job(
        &self,
        job: &JobId,
        units: u64,
        attempt: Attempt,
        mode: Mode,
    ) -> Result<oneshot::Receiver<()>, Refusal> {
        let (waiter, receiver) = oneshot::channel();
        let now = Instant::now();
        match self.status(job) {
            JobStatus::Ran => {
                // The receiver is still in scope, so sending cannot fail.
                let _ = waiter.send(());
                return Ok(receiver);
            }
            JobStatus::Held(_) => {}
            JobStatus::Absent if self.is_canceled(job, attempt) => return Err(Refusal::Canceled),
            JobStatus::Absent => {
                let free_at = self.free_at(now).first().copied();
                let is_free = free_at.is_some_and(|free_at| free_at <= now + ARRIVAL_TOLERANCE);
                if mode == Mode::IfFree && !is_free {
                    return Err(Refusal::Busy);
                }
                let queue = &mut self.state.borrow_mut().queue;
                queue.push_back(QueuedJob {
                    job: job.clone(),
                    units,
                    queued_at: now,
                });
            }
        }
        let waiters = &mut self.state.borrow_mut().waiters;
        waiters.entry(job.clone()).or_default().push(waiter);
        Ok(receiver)
    }

    /// Returns whether this attempt has been canceled.
    pub(super) fn is_canceled(&self, job: &JobId, attempt: Attempt) -> bool {
        let state = self.state.borrow();
        state
            .canceled_attempts
            .get(job)
            .is_some_and(|canceled| attempt <= canceled)
    }

    /// Starts the next queued job if a slot is free. Returns the job and its end time. The caller must call
    /// [`finish_job`](Self::finish_job) at that time.
    pub(super) fn start_next_job(&self, now: Instant) -> Option<(JobId, Instant)> {
        let capacity = self.capacity.get()?;
        let state = &mut *self.state.borrow_mut();
        if state.running.len() >= capacity.slots {
            return None;
        }
        let QueuedJob {
            job,
            units,
            queued_at,
        } = state.queue.pop_front()?;
        // Tokio's timers fire 1 ms late. To compensate, backdate the start to the time at which the slot's previous job
        // was scheduled to end.
        let idle_since = state.idle_since.pop_front().unwrap_or(now);
        let earliest = now.checked_sub(MAX_TIMER_DELAY).unwrap_or(now);
        let start = idle_since.max(queued_at).max(earliest).min(now);
        let end = start + capacity.service_time(units);
        state.running.insert(job.clone(), end);
        Some((job, end))
    }

    /// Records that a job has run, and notifies its waiters.
    pub(super) fn finish_job(&self, job: &JobId) {
        let state = &mut *self.state.borrow_mut();
        state.idle_since.extend(state.running.remove(job));
        *state.run_counts.entry(job.clone()).or_default() += 1;
        for waiter in state.waiters.remove(job).into_iter().flatten() {
            // Ignore the error, which only means that the task has stopped waiting.
            let _ = waiter.send(());
        }
    }

    /// Returns the status of a job.
    pub(super) fn status(&self, job: &JobId) -> JobStatus {
        let state = self.state.borrow();
        if state.run_counts.contains_key(job) {
            return JobStatus::Ran;
        }
        if let Some(&end) = state.running.get(job) {
            return JobStatus::Held(end);
        }
        if !state.queue.iter().any(|queued| queued.job == *job) {
            return JobStatus::Absent;
        }
        drop(state);
        // The job is queued. Estimate its end as the time at which all running and queued jobs will have ended.
        let now = Instant::now();
        JobStatus::Held(self.free_at(now).last().copied().unwrap_or(now))
    }

    /// Removes a job from the queue. Does nothing if the job has already started.
    pub(super) fn withdraw(&self, job: &JobId) {
        let state = &mut *self.state.borrow_mut();
        let is_queued = state.queue.iter().any(|queued| queued.job == *job);
        if is_queued {
            state.queue.retain(|queued| queued.job != *job);
            state.waiters.remove(job);
        }
    }

    /// Cancels an attempt and all earlier attempts, so that none of them can start here.
    pub(super) fn cancel_attempt(&self, job: &JobId, attempt: Attempt) {
        let canceled = &mut self.state.borrow_mut().canceled_attempts;
        let latest = attempt.max(canceled.get(job).unwrap_or_default());
        canceled.insert(job, latest, Instant::now());
    }
}
