//! The jobs that a node has accepted from clients or other nodes, and is responsible for completing.

use std::collections::BTreeMap;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::expiring::Expiring;
use crate::hardened::message::{Attempt, JobId};
use crate::steps::Job;

/// A job that has not completed yet.
struct OpenJob {
    attempt: Attempt,
    is_passed: bool,
    /// Each waiter receives the worker that ran the job, or is dropped if another node takes the job over.
    waiters: Vec<oneshot::Sender<JobResult>>,
}

/// The node that ran a job.
pub type JobResult = usize;

/// The open jobs of a node.
#[derive(Default)]
pub struct Intake {
    open: BTreeMap<JobId, OpenJob>,
    /// Recently completed jobs and their workers.
    done: Expiring<JobResult>,
    /// Jobs that are not assigned to a worker.
    waiting: Vec<Job>,
}

impl Intake {
    /// Accepts a job. If the job is already open, only adds a waiter.
    pub fn take(
        &mut self,
        id: &JobId,
        units: u64,
        forwarded_attempt: Option<Attempt>,
    ) -> oneshot::Receiver<JobResult> {
        let (waiter, receiver) = oneshot::channel();
        if let Some(worker) = self.done.get(id) {
            // The receiver is still in scope, so sending cannot fail.
            let _ = waiter.send(worker);
            return receiver;
        }
        let attempt = forwarded_attempt.unwrap_or_default();
        match self.open.get_mut(id) {
            Some(open) => {
                open.attempt = open.attempt.max(attempt);
                open.waiters.push(waiter);
            }
            None => {
                let waiters = vec![waiter];
                let is_passed = forwarded_attempt.is_some();
                let open = OpenJob {
                    attempt,
                    is_passed,
                    waiters,
                };
                self.open.insert(id.clone(), open);
                self.waiting.push(Job {
                    id: id.clone(),
                    units,
                    arrived_at: Instant::now(),
                    is_passed,
                });
            }
        }
        receiver
    }

    /// Returns the current attempt of a job, or `None` if the job is not open.
    pub fn attempt(&self, id: &JobId) -> Option<Attempt> {
        self.open.get(id).map(|open| open.attempt)
    }

    /// Returns whether the job is open and was forwarded by another node.
    pub fn holds_forwarded(&self, id: &JobId) -> bool {
        self.open.get(id).is_some_and(|open| open.is_passed)
    }

    /// Gives a forwarded job back to its sender, unless it is already assigned to a worker.
    pub fn give_back(&mut self, id: &JobId) {
        let previous_len = self.waiting.len();
        self.waiting.retain(|job| job.id != *id || !job.is_passed);
        if self.waiting.len() < previous_len {
            self.forget(id);
        }
    }

    /// Returns the node that ran a job, if known.
    pub fn worker_of(&self, id: &JobId) -> Option<JobResult> {
        self.done.get(id)
    }

    /// Returns the jobs that are waiting for a worker.
    pub fn waiting(&mut self) -> &mut Vec<Job> {
        &mut self.waiting
    }

    /// Puts a job back in the queue as a new attempt.
    pub fn requeue(&mut self, job: Job) {
        if let Some(open) = self.open.get_mut(&job.id) {
            match job.is_passed {
                true => open.attempt.turn += 1,
                false => open.attempt.round += 1,
            }
            self.waiting.push(job);
        }
    }

    /// Records that a job has run, and notifies its waiters.
    pub fn finish(&mut self, id: &JobId, worker: JobResult) {
        self.done.insert(id, worker, Instant::now());
        for waiter in self.forget(id) {
            // Ignore the error if the waiter has given up.
            let _ = waiter.send(worker);
        }
    }

    /// Removes an open job and returns its waiters.
    pub fn forget(&mut self, id: &JobId) -> Vec<oneshot::Sender<JobResult>> {
        let open = self.open.remove(id);
        open.map(|open| open.waiters).unwrap_or_default()
    }
}
