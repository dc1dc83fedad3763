//! Tracks the jobs that a node has accepted from clients or other nodes. The node is responsible for completing these
//! jobs.

use std::collections::BTreeMap;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::expiring::ExpiringMap;
use crate::hardened::message::{Attempt, JobId};
use crate::steps::Job;

/// A job that has not completed yet.
struct OpenJob {
    /// The current attempt to run the job. Each retry is a new attempt.
    attempt: Attempt,
    /// Whether another node forwarded the job.
    is_forwarded: bool,
    /// Channels that are notified of the worker that ran the job. They are dropped if another node takes over the
    /// job.
    waiters: Vec<oneshot::Sender<WorkerIndex>>,
}

/// The index of a worker in the list of nodes.
pub type WorkerIndex = usize;

/// A node's open jobs (accepted but not completed) and recently completed jobs.
#[derive(Default)]
pub struct Intake {
    open_jobs: BTreeMap<JobId, OpenJob>,
    /// Recently completed jobs and their workers.
    completed_jobs: ExpiringMap<WorkerIndex>,
    /// Jobs that are not assigned to a worker.
    waiting_jobs: Vec<Job>,
}

impl Intake {
    /// Accepts a job, and returns a channel that yields the worker that ran it. A job that is already open or recently
    /// completed is not queued again. `forwarded_attempt` is the attempt of the node that forwarded the job, or `None`
    /// if the job is from a client.
    pub fn accept_job(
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
    pub fn attempt(&self, id: &JobId) -> Option<Attempt> {
        self.open_jobs.get(id).map(|open_job| open_job.attempt)
    }

    /// Returns whether the job is open and was forwarded by another node.
    pub fn has_forwarded_job(&self, id: &JobId) -> bool {
        self.open_jobs
            .get(id)
            .is_some_and(|open_job| open_job.is_forwarded)
    }

    /// Drops a forwarded job at its sender's request, unless the job is already assigned to a worker.
    pub fn withdraw_forwarded(&mut self, id: &JobId) {
        let previous_len = self.waiting_jobs.len();
        self.waiting_jobs
            .retain(|job| job.id != *id || !job.is_passed);
        if self.waiting_jobs.len() < previous_len {
            self.remove_job(id);
        }
    }

    /// Returns the node that ran a job, if known.
    pub fn worker_of(&self, id: &JobId) -> Option<WorkerIndex> {
        self.completed_jobs.get(id)
    }

    /// Returns the jobs that are waiting for a worker.
    pub fn waiting_jobs_mut(&mut self) -> &mut Vec<Job> {
        &mut self.waiting_jobs
    }

    /// Puts a job back in the queue as a new attempt. The node that received the job from the client counts its retries
    /// in `round`. A node to which the job was forwarded counts its retries in `turn`.
    pub fn requeue(&mut self, job: Job) {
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
    pub fn complete_job(&mut self, id: &JobId, worker: WorkerIndex) {
        self.completed_jobs.insert(id, worker, Instant::now());
        for waiter in self.remove_job(id) {
            // Ignore the error if the waiter has given up.
            let _ = waiter.send(worker);
        }
    }

    /// Removes an open job and returns its waiters.
    pub fn remove_job(&mut self, id: &JobId) -> Vec<oneshot::Sender<WorkerIndex>> {
        let open_job = self.open_jobs.remove(id);
        open_job
            .map(|open_job| open_job.waiters)
            .unwrap_or_default()
    }
}
