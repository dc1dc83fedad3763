//! Tracks a job that was sent to another node until the job has run, is certain not to run there, or the node is
//! unreachable.

use std::rc::Rc;
use std::time::Duration;

use glomers::Result;
use tokio::time::Instant;

use crate::Outgoing;
use crate::hardened::balancer::{Assignment, Balancer};
use crate::hardened::chase::{AttemptResult, LATE_AFTER, chase};
use crate::hardened::message::{Answer, Ask, Attempt, Mode, Outcome, Run};
use crate::hardened::worker::{JobStatus, Refusal};
use crate::steps::Job;

/// The interval between status queries for a job that was forwarded to a dispatcher.
const FORWARDED_ASK_INTERVAL: Duration = Duration::from_millis(500);

/// Effectively infinite, because [`chase`] decides when to give up on a call.
const CALL_TIMEOUT: Duration = Duration::from_secs(3600);

impl Refusal {
    pub(crate) fn outcome(self) -> Outcome {
        Outcome::Refused {
            withdrawn: self == Refusal::Withdrawn,
        }
    }
}

/// Sends jobs to the workers that the policy chooses. Never returns.
pub async fn run(balancer: &Rc<Balancer>) {
    loop {
        balancer.wait_for_offer().await;
        for assignment in balancer.assign() {
            dispatch(balancer, assignment);
        }
    }
}

/// Sends a job to its assigned node.
fn dispatch(balancer: &Rc<Balancer>, assignment: Assignment) {
    let Assignment { job, to, mode } = assignment;
    let Some(attempt) = balancer.intake.borrow().attempt(&job.id) else {
        return;
    };
    if to == balancer.me {
        run_here(balancer, job, attempt);
        return;
    }
    let now = Instant::now();
    let expected_wait = match mode {
        Mode::Anywhere => FORWARDED_ASK_INTERVAL,
        _ => expected_reply_time(balancer, &job, to, now),
    };
    let number = balancer.peers.borrow_mut()[to].send(job.units, mode, now);
    let run = Run {
        job: job.id.clone(),
        units: job.units,
        attempt,
        mode,
        number,
        report: balancer.report_to(to),
    };
    let node = &balancer.cx.nodes()[to];
    let call = balancer
        .cx
        .call_within::<Answer>(CALL_TIMEOUT, node, &Outgoing::Run(run));
    let this = Rc::clone(balancer);
    balancer.cx.spawn(async move {
        let queried_attempt = match mode {
            Mode::Anywhere => end_of_round(attempt),
            _ => attempt,
        };
        let attempt_result = tokio::select! {
            biased;
            answer = call => this.handle_run_reply(to, answer, now, mode),
            attempt_result = chase(&this, &job.id, queried_attempt, to, now + expected_wait + LATE_AFTER) => attempt_result,
        };
        this.peers.borrow_mut()[to].remove_outstanding(number);
        this.apply_attempt_result(job, attempt, to, mode, attempt_result).await;
        this.offer();
    });
}

/// Returns an attempt that is ordered after all turns of the same round.
fn end_of_round(attempt: Attempt) -> Attempt {
    Attempt {
        turn: u32::MAX,
        ..attempt
    }
}

/// Returns how long the worker is expected to take to reply.
fn expected_reply_time(balancer: &Balancer, job: &Job, to: usize, now: Instant) -> Duration {
    let workers = balancer.candidates(now);
    let worker = workers.iter().find(|worker| worker.position == to);
    worker.map_or(Duration::ZERO, |worker| {
        worker.start(now) - now + worker.service_time(job.units) + worker.one_way
    })
}

fn run_here(balancer: &Rc<Balancer>, job: Job, attempt: Attempt) {
    let sent_at = Instant::now();
    let me = balancer.me;
    let acceptance = balancer
        .worker
        .take(&job.id, job.units, attempt, Mode::Queue);
    let Ok(receiver) = acceptance else {
        // Only the node that forwarded the job can have canceled the attempt, and that node is now responsible for the
        // job.
        balancer.intake.borrow_mut().forget(&job.id);
        return;
    };
    balancer.peers.borrow_mut()[me].outstanding += 1;
    balancer.begin_jobs();
    let this = Rc::clone(balancer);
    balancer.cx.spawn(async move {
        let result = receiver.await;
        let now = Instant::now();
        {
            let own = &mut this.peers.borrow_mut()[me];
            own.outstanding -= 1;
            own.record_response_time(now - sent_at, now);
        }
        match result {
            Ok(()) => this.intake.borrow_mut().finish(&job.id, me),
            Err(_) => drop(this.intake.borrow_mut().forget(&job.id)),
        }
        this.offer();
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
            // A runtime error: the node did not accept the job, or its reply was malformed.
            return AttemptResult::Unreachable;
        };
        let now = Instant::now();
        let attempt_result = self.attempt_result(&outcome);
        if let Outcome::Ran { held_us, .. } = outcome {
            let peer = &mut self.peers.borrow_mut()[from];
            let held = Duration::from_micros(held_us);
            match mode {
                Mode::Anywhere => peer.health.record_reply(),
                _ => peer.record_reply(now - sent_at, held, now),
            }
        }
        if attempt_result == Some(AttemptResult::Busy) {
            // A worker refuses immediately, so this is one round trip. If the estimate was too high, the job was sent
            // too early, and would be sent too early again.
            self.peers.borrow_mut()[from].record_round_trip(now - sent_at);
        }
        self.receive(from, &report, None);
        attempt_result.unwrap_or(AttemptResult::Absent)
    }

    /// Acts on the result of an attempt: completes the job, or puts it back in the queue.
    async fn apply_attempt_result(
        self: &Rc<Self>,
        job: Job,
        attempt: Attempt,
        from: usize,
        mode: Mode,
        attempt_result: AttemptResult,
    ) {
        match attempt_result {
            AttemptResult::Ran(worker) => self.intake.borrow_mut().finish(&job.id, worker),
            AttemptResult::Withdrawn if job.is_passed => {
                drop(self.intake.borrow_mut().forget(&job.id));
            }
            _ if mode == Mode::Anywhere => match self.find(&job, attempt, from).await {
                Some(worker) => self.intake.borrow_mut().finish(&job.id, worker),
                None => self.intake.borrow_mut().requeue(job),
            },
            _ => self.intake.borrow_mut().requeue(job),
        }
    }

    /// Looks for a job that `unreachable_node` may have assigned to any other node, and cancels the attempt on
    /// each node that does not have the job.
    async fn find(
        self: &Rc<Self>,
        job: &Job,
        attempt: Attempt,
        unreachable_node: usize,
    ) -> Option<usize> {
        let attempt = end_of_round(attempt);
        match self.worker.status(&job.id) {
            JobStatus::Absent => self.worker.cancel_attempt(&job.id, attempt),
            JobStatus::Ran | JobStatus::Held(_) => {
                let acceptance = self.worker.take(&job.id, job.units, attempt, Mode::Queue);
                if let Ok(receiver) = acceptance
                    && receiver.await.is_ok()
                {
                    return Some(self.me);
                }
            }
        }
        for position in 0..self.cx.nodes().len() {
            if position != self.me
                && position != unreachable_node
                && let AttemptResult::Ran(worker) =
                    chase(self, &job.id, attempt, position, Instant::now()).await
            {
                return Some(worker);
            }
        }
        None
    }

    /// Answers a status query about a job.
    pub fn handle_ask(self: &Rc<Self>, from: usize, ask: &Ask) -> Outcome {
        self.receive(from, &ask.report, None);
        let now = Instant::now();
        let intake = &mut *self.intake.borrow_mut();
        if ask.withdraw {
            self.worker.withdraw(&ask.job);
            intake.give_back(&ask.job);
        }
        let ran_on = |worker: usize| Outcome::Ran {
            worker: self.cx.nodes()[worker].clone(),
            held_us: 0,
        };
        match (self.worker.status(&ask.job), intake.worker_of(&ask.job)) {
            (JobStatus::Ran, _) => ran_on(self.me),
            (_, Some(worker)) => ran_on(worker),
            (JobStatus::Held(end), _) => Outcome::Held {
                left_ms: end.saturating_duration_since(now).as_millis() as u64,
            },
            (JobStatus::Absent, None) if intake.holds_forwarded(&ask.job) => Outcome::Held {
                left_ms: FORWARDED_ASK_INTERVAL.as_millis() as u64,
            },
            (JobStatus::Absent, None) => {
                self.worker.cancel_attempt(&ask.job, ask.attempt);
                Outcome::Refused { withdrawn: true }
            }
        }
    }
}
