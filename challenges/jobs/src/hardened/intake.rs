//! Tracks the jobs that this node has accepted. A job comes directly from a client, or is forwarded by another node.
//! This node assigns each job to a *worker*, the node that runs the job. This node remains responsible for the job
//! until the job completes.

use std::collections::BTreeMap;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::expiring::ExpiringMap;
use crate::hardened::message::{Attempt, JobId};
use crate::hardened::policy::Job;

/// A job that has not completed yet.
struct OpenJob {
    /// The current attempt to run the job. Each retry is a new attempt.
    attempt: Attempt,
    /// Whether another node forwarded the job to this node.
    is_forwarded: bool,
    /// One channel for each caller that waits for the job. When the job completes, the worker's index is sent on each
    /// channel. If another node takes over the job, the channels are dropped.
    waiters: Vec<oneshot::Sender<WorkerIndex>>,
}

/// The index of a worker in the list of nodes.
pub(super) type WorkerIndex = usize;

/// A node's open jobs (accepted but not completed) and recently completed jobs.
#[derive(Default)]
pub(crate) struct Intake {
    open_jobs: BTreeMap<JobId, OpenJob>,
    /// The worker that ran each recently completed job.
    completed_jobs: ExpiringMap<WorkerIndex>,
    /// The open jobs that are not assigned to a worker.
    waiting_jobs: Vec<Job>,
}

impl Intake {
    /// Accepts a job, and returns a channel that yields the worker's index once the job has run. The job is not queued
    /// again if it is already open or has recently completed.
    ///
    /// `units` is the job's size, in units of work. `forwarded_attempt` is `None` if the job came directly from a
    /// client. Otherwise it identifies the attempt in which another node forwarded the job.
    pub(super) fn accept_job(
        &mut self,
        id: &JobId,
        units: u64,
        forwarded_attempt: Option<Attempt>,
    ) -> oneshot::Receiver<WorkerIndex> {
        let (waiter, receiver) = oneshot::channel();
        if let Some(worker) = self.completed_jobs.get(id) {
            // The receiver is still in scope, so sending cannot fail.
            let _ = waiter.send(worker);
            return receiver;
        }
        let attempt = forwarded_attempt.unwrap_or_default();
        match self.open_jobs.get_mut(id) {
            Some(open_job) => {
                open_job.attempt = open_job.attempt.max(attempt);
                open_job.waiters.push(waiter);
            }
            None => {
                let waiters = vec![waiter];
                let is_forwarded = forwarded_attempt.is_some();
                let open_job = OpenJob {
                    attempt,
                    is_forwarded,
                    waiters,
                };
                self.open_jobs.insert(id.clone(), open_job);
                self.waiting_jobs.push(Job {
                    id: id.clone(),
                    units,
                    arrived_at: Instant::now(),
                    is_passed: is_forwarded,
                });
            }
        }
        receiver
    }

    /// Returns the current attempt of a job, or `None` if the job is not open.
    pub(super) fn attempt(&self, id: &JobId) -> Option<Attempt> {
        self.open_jobs.get(id).map(|open_job| open_job.attempt)
    }

    /// Returns whether the job is open and was forwarded by another node.
    pub(super) fn is_open_and_forwarded(&self, id: &JobId) -> bool {
        self.open_jobs
            .get(id)
            .is_some_and(|open_job| open_job.is_forwarded)
    }

    /// Drops a forwarded job because the forwarding node wants it back. Does nothing if the job is already assigned to
    /// a worker.
    pub(super) fn withdraw_forwarded(&mut self, id: &JobId) {
        let previous_len = self.waiting_jobs.len();
        self.waiting_jobs
            .retain(|job| job.id != *id || !job.is_passed);
        if self.waiting_jobs.len() < previous_len {
            self.remove_job(id);
        }
    }

    /// Returns the worker that ran a job, or `None` if the job is not among the recently completed jobs.
    pub(super) fn worker_of(&self, id: &JobId) -> Option<WorkerIndex> {
        self.completed_jobs.get(id)
    }

    /// Returns the jobs that are waiting for a worker.
    pub(super) fn waiting_jobs_mut(&mut self) -> &mut Vec<Job> {
        &mut self.waiting_jobs
    }

    /// Puts a job back in the queue and starts a new attempt.
    ///
    /// An `Attempt` has two counters. The node that got the job from the client increments `round`. A node that got the
    /// job from another node increments `turn`.
    pub(super) fn requeue(&mut self, job: Job) {
        if let Some(open_job) = self.open_jobs.get_mut(&job.id) {
            if job.is_passed {
                open_job.attempt.turn += 1;
            } else {
                open_job.attempt.round += 1;
            }
            self.waiting_jobs.push(job);
        }
    }

    /// Records that a job has run, and notifies its waiters.
    pub(super) fn complete_job(&mut self, id: &JobId, worker: WorkerIndex) {
        self.completed_jobs.insert(id, worker, Instant::now());
        for waiter in self.remove_job(id) {
            // Sending fails only if the waiter has given up, which is harmless.
            let _ = waiter.send(worker);
        }
    }

    /// Removes an open job and returns its waiters.
    pub(super) fn remove_job(&mut self, id: &JobId) -> Vec<oneshot::Sender<WorkerIndex>> {
        let open_job = self.open_jobs.remove(id);
        open_job.map_or_default(|open_job| open_job.waiters)
    }
}
