//! Sends jobs to workers.
//!
//! An *attempt* is one try at running a job on a particular node. The attempt ends when the job has run, when it is
//! certain that the job will not run there, or when the node is unreachable. If a reply is overdue, the sender polls
//! the node with *status queries*.
//!
//! Instead of choosing a worker itself, a node can *forward* a job to a *dispatcher*, another node that then chooses
//! the worker. A forwarded job is sent with `Mode::Anywhere`.
//!
//! `balancer.intake` holds the jobs that this node has accepted and not yet completed.

use std::rc::Rc;
use std::time::Duration;

use glomers::Result;
use tokio::time::Instant;

use crate::hardened::balancer::{Assignment, Balancer};
use crate::hardened::message::{Answer, Attempt, Mode, Outcome, PeerRequest, Run, StatusQuery};
use crate::hardened::policy::Job;
use crate::hardened::polling::{AttemptResult, OVERDUE_AFTER, poll_job_status};
use crate::hardened::worker::{JobStatus, Refusal};

/// The interval between status queries for a forwarded job.
const FORWARDED_QUERY_INTERVAL: Duration = Duration::from_millis(500);

/// The timeout of a `run` request, which asks another node to run a job. The timeout is effectively infinite, because
/// [`poll_job_status`] decides when to give up on the request.
const CALL_TIMEOUT: Duration = Duration::from_hours(1);

impl Refusal {
    pub(crate) fn outcome(self) -> Outcome {
        Outcome::Refused {
            withdrawn: self == Refusal::Canceled,
        }
    }
}

/// Performs one *scheduling pass* after another, and never returns. In each pass, the load-balancing policy assigns
/// waiting jobs to nodes, and this function sends the jobs to those nodes.
pub(super) async fn run(balancer: &Rc<Balancer>) {
    loop {
        balancer.wait_for_scheduling_pass().await;
        for assignment in balancer.assign_waiting_jobs() {
            dispatch(balancer, assignment);
        }
    }
}

/// Sends a job to its assigned node.
fn dispatch(balancer: &Rc<Balancer>, assignment: Assignment) {
    let Assignment {
        job,
        node: target,
        mode,
    } = assignment;
    let Some(attempt) = balancer.intake.borrow().attempt(&job.id) else {
        return;
    };
    if target == balancer.own_index {
        run_locally(balancer, job, attempt);
        return;
    }
    let now = Instant::now();
    let expected_wait = match mode {
        Mode::Anywhere => FORWARDED_QUERY_INTERVAL,
        _ => expected_reply_time(balancer, &job, target, now),
    };
    let sequence_number = balancer.peers.borrow_mut()[target].record_sent_job(job.units, mode, now);
    let request = Run {
        job: job.id.clone(),
        units: job.units,
        attempt,
        mode,
        number: sequence_number,
        report: balancer.make_load_report_for(target),
    };
    let node = &balancer.cx.nodes()[target];
    let call = balancer
        .cx
        .call_within::<Answer>(CALL_TIMEOUT, node, &PeerRequest::Run(request));
    let this = Rc::clone(balancer);
    balancer.cx.spawn(async move {
        let queried_attempt = match mode {
            Mode::Anywhere => last_attempt_in_round(attempt),
            _ => attempt,
        };
        let query_at = now + expected_wait + OVERDUE_AFTER;
        let attempt_result = tokio::select! {
            biased;
            answer = call => this.handle_run_reply(target, answer, now, mode),
            result = poll_job_status(&this, &job.id, queried_attempt, target, query_at) => result,
        };
        this.peers.borrow_mut()[target].remove_outstanding(sequence_number);
        this.apply_attempt_result(job, attempt, target, mode, attempt_result)
            .await;
        this.request_scheduling_pass();
    });
}

/// Returns the highest possible attempt with the same `round` as `attempt`.
///
/// Attempts are ordered by `round` and then by `turn`. The node that received the job from the client increments
/// `round` each time it retries. Within a round, the dispatcher increments `turn` for each of its own tries.
///
/// Canceling an attempt also cancels all earlier attempts. Canceling the returned attempt therefore cancels all of the
/// dispatcher's tries in this round.
fn last_attempt_in_round(attempt: Attempt) -> Attempt {
    Attempt {
        turn: u32::MAX,
        ..attempt
    }
}

/// Returns how long the worker is expected to take to reply.
fn expected_reply_time(balancer: &Balancer, job: &Job, target: usize, now: Instant) -> Duration {
    let workers = balancer.candidates(now);
    let worker = workers.iter().find(|worker| worker.position == target);
    worker.map_or_default(|worker| {
        worker.earliest_start(now) - now + worker.service_time(job.units) + worker.one_way
    })
}

fn run_locally(balancer: &Rc<Balancer>, job: Job, attempt: Attempt) {
    let sent_at = Instant::now();
    let own_index = balancer.own_index;
    let acceptance = balancer
        .worker
        .accept_job(&job.id, job.units, attempt, Mode::Queue);
    let Ok(receiver) = acceptance else {
        // The attempt was canceled. That happens only if another node forwarded the job to this node and has since
        // taken it back, so this node is no longer responsible for the job.
        balancer.intake.borrow_mut().remove_job(&job.id);
        return;
    };
    balancer.peers.borrow_mut()[own_index].outstanding += 1;
    balancer.start_queued_jobs();
    let this = Rc::clone(balancer);
    balancer.cx.spawn(async move {
        let result = receiver.await;
        let now = Instant::now();
        {
            let own_state = &mut this.peers.borrow_mut()[own_index];
            own_state.outstanding -= 1;
            own_state.record_response_time(now - sent_at, now);
        }
        match result {
            Ok(()) => this.intake.borrow_mut().complete_job(&job.id, own_index),
            Err(_) => drop(this.intake.borrow_mut().remove_job(&job.id)),
        }
        this.request_scheduling_pass();
    });
}

impl Balancer {
    /// Handles a node's reply to a `run` request.
    fn handle_run_reply(
        self: &Rc<Self>,
        from: usize,
        answer: Result<Answer>,
        sent_at: Instant,
        mode: Mode,
    ) -> AttemptResult {
        let Ok(Answer { outcome, report }) = answer else {
            // The call itself failed: the node returned an error, or its reply was malformed.
            return AttemptResult::Unreachable;
        };
        let now = Instant::now();
        let attempt_result = self.attempt_result(&outcome);
        if let Outcome::Ran { held_us, .. } = outcome {
            let peer = &mut self.peers.borrow_mut()[from];
            let time_at_worker = Duration::from_micros(held_us);
            match mode {
                Mode::Anywhere => peer.health.record_reply(),
                _ => peer.record_reply(now - sent_at, time_at_worker, now),
            }
        }
        if attempt_result == Some(AttemptResult::Busy) {
            // A busy worker refuses immediately, so the elapsed time is one round trip. Use it to correct the latency
            // estimate. This node times each job to arrive just as the worker becomes free. If the estimate is too
            // high, the jobs arrive too early and are refused, so refusals are the only measurements available.
            self.peers.borrow_mut()[from].record_round_trip(now - sent_at);
        }
        self.record_report(from, &report, None);
        attempt_result.unwrap_or(AttemptResult::Absent)
    }

    /// Handles the result of sending a job to node `target`. Completes the job if it has run. Drops the job if another
    /// node forwarded it here and has since taken it back. Otherwise, puts the job back in the queue.
    async fn apply_attempt_result(
        self: &Rc<Self>,
        job: Job,
        attempt: Attempt,
        target: usize,
        mode: Mode,
        attempt_result: AttemptResult,
    ) {
        match attempt_result {
            AttemptResult::Ran(worker) => self.intake.borrow_mut().complete_job(&job.id, worker),
            // `is_passed` means that another node forwarded the job to this node.
            AttemptResult::Withdrawn if job.is_passed => {
                drop(self.intake.borrow_mut().remove_job(&job.id));
            }
            _ if mode == Mode::Anywhere => match self.locate_job(&job, attempt, target).await {
                Some(worker) => self.intake.borrow_mut().complete_job(&job.id, worker),
                None => self.intake.borrow_mut().requeue(job),
            },
            _ => self.intake.borrow_mut().requeue(job),
        }
    }

    /// Searches for a forwarded job whose dispatcher (`unreachable_node`) has not reported a result. The dispatcher may
    /// have assigned the job to any node, so this function checks all the other nodes. If a node does not have the job,
    /// the attempt is canceled there. Returns the worker that ran the job, or `None` if the job was not found.
    async fn locate_job(
        self: &Rc<Self>,
        job: &Job,
        attempt: Attempt,
        unreachable_node: usize,
    ) -> Option<usize> {
        let attempt = last_attempt_in_round(attempt);
        match self.worker.status(&job.id) {
            JobStatus::Absent => self.worker.cancel_attempt(&job.id, attempt),
            JobStatus::Ran | JobStatus::Held(_) => {
                // The local worker already has the job. Accepting the job again does not rerun it, but returns a
                // channel that signals its completion.
                let acceptance = self
                    .worker
                    .accept_job(&job.id, job.units, attempt, Mode::Queue);
                if let Ok(receiver) = acceptance
                    && receiver.await.is_ok()
                {
                    return Some(self.own_index);
                }
            }
        }
        for position in 0..self.cx.nodes().len() {
            if position != self.own_index
                && position != unreachable_node
                && let AttemptResult::Ran(worker) =
                    poll_job_status(self, &job.id, attempt, position, Instant::now()).await
            {
                return Some(worker);
            }
        }
        None
    }

    /// Answers a status query about a job. A job is reported as `Held` if it is queued or running. If this node does
    /// not have the job, it cancels the attempt, so that a delayed request cannot start the job.
    pub(super) fn handle_status_query(
        self: &Rc<Self>,
        from: usize,
        query: &StatusQuery,
    ) -> Outcome {
        self.record_report(from, &query.report, None);
        let now = Instant::now();
        let intake = &mut *self.intake.borrow_mut();
        if query.withdraw {
            self.worker.withdraw(&query.job);
            intake.withdraw_forwarded(&query.job);
        }
        let ran_outcome = |worker: usize| Outcome::Ran {
            worker: self.cx.nodes()[worker].clone(),
            held_us: 0,
        };
        match (self.worker.status(&query.job), intake.worker_of(&query.job)) {
            (JobStatus::Ran, _) => ran_outcome(self.own_index),
            (_, Some(worker)) => ran_outcome(worker),
            (JobStatus::Held(end), _) => Outcome::Held {
                left_ms: end.saturating_duration_since(now).as_millis() as u64,
            },
            (JobStatus::Absent, None) if intake.is_open_and_forwarded(&query.job) => {
                Outcome::Held {
                    left_ms: FORWARDED_QUERY_INTERVAL.as_millis() as u64,
                }
            }
            (JobStatus::Absent, None) => {
                self.worker.cancel_attempt(&query.job, query.attempt);
                Outcome::Refused { withdrawn: true }
            }
        }
    }
}
