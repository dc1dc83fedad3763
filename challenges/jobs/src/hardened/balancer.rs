//! The balancer. It tracks a node's jobs and peers, and lets the policy choose a worker for each waiting job.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep_until};

use crate::Outgoing;
use crate::hardened::entry::{Intake, JobResult};
use crate::hardened::message::{Answer, Attempt, Capacity, JobId, Mode, Outcome, Report, Run};
use crate::hardened::peer::{DecayingCount, Peer};
use crate::hardened::worker::Worker;
use crate::steps::{ARRIVE_EARLY, Candidate, Choice, Job, Policy, Situation};

/// The longest interval between two offers of the waiting jobs to the policy.
const OFFER_INTERVAL: Duration = Duration::from_millis(10);

/// The assignment of a waiting job to a node.
pub(crate) struct Assignment {
    pub job: Job,
    /// The node that gets the job, which may be this node.
    pub to: usize,
    pub mode: Mode,
}

/// The state of a node.
pub struct Balancer {
    pub(crate) cx: Context,
    pub(crate) me: usize,
    incarnation: u64,
    pub(crate) worker: Worker,
    /// Indexed by node position. This node's own entry holds only counters.
    pub(crate) peers: RefCell<Vec<Peer>>,
    /// The jobs that this node has accepted and not completed yet.
    pub(crate) intake: RefCell<Intake>,
    policy: RefCell<Box<dyn Policy>>,
    /// The recent number of jobs that clients sent to this node.
    arrivals: RefCell<DecayingCount>,
    /// For each sender, its incarnation and the highest request number received from it.
    seen: RefCell<BTreeMap<usize, (Option<u64>, u64)>>,
    offer_at: Cell<Option<Instant>>,
    changed: Notify,
}

impl Balancer {
    /// Creates a node without jobs.
    pub fn new(cx: &Context, policy: Box<dyn Policy>) -> Self {
        let me = cx.nodes().iter().position(|node| **node == *cx.id());
        let peers = cx.nodes().iter().map(|_| Peer::default()).collect();
        Self {
            cx: cx.clone(),
            me: me.expect("a node is in the list"),
            // Keep only 52 bits, because JSON numbers are exact only up to 53 bits.
            incarnation: cx.rng().random::<u64>() >> 12,
            worker: Worker::default(),
            peers: RefCell::new(peers),
            intake: RefCell::default(),
            policy: RefCell::new(policy),
            arrivals: RefCell::default(),
            seen: RefCell::default(),
            offer_at: Cell::new(None),
            changed: Notify::new(),
        }
    }

    /// Sets the capacity and reports it to the other nodes.
    pub fn set_capacity(self: &Rc<Self>, capacity: Capacity) {
        self.worker.set_capacity(capacity);
        for (position, node) in self.cx.nodes().iter().enumerate() {
            if position != self.me {
                self.cx
                    .send(node, &Outgoing::Report(self.report_to(position)));
            }
        }
        self.offer();
    }

    /// Accepts a job from a client. The receiver resolves to the worker that ran the job.
    pub fn submit(self: &Rc<Self>, id: &JobId, units: u64) -> oneshot::Receiver<JobResult> {
        self.arrivals.borrow_mut().add(Instant::now());
        let receiver = self.intake.borrow_mut().take(id, units, None);
        self.offer();
        receiver
    }

    /// Accepts a job from another node, to run here or on any worker. Returns once the job has run or is refused.
    pub async fn run(self: &Rc<Self>, from: usize, run: Run) -> Outcome {
        let arrived_at = Instant::now();
        self.receive(from, &run.report, Some(run.number));
        let withdrawn = Outcome::Refused { withdrawn: true };
        let worker = if run.mode == Mode::Anywhere {
            if self.worker.is_canceled(&run.job, run.attempt) {
                return withdrawn;
            }
            let attempt = Attempt {
                turn: 1,
                ..run.attempt
            };
            let intake = &self.intake;
            let receiver = intake.borrow_mut().take(&run.job, run.units, Some(attempt));
            self.offer();
            receiver.await.ok()
        } else {
            let now = Instant::now();
            self.peers.borrow_mut()[from].received.add(now);
            let acceptance = self.worker.take(&run.job, run.units, run.attempt, run.mode);
            self.begin_jobs();
            match acceptance {
                Ok(receiver) => receiver.await.ok().map(|()| self.me),
                Err(refusal) => return refusal.outcome(),
            }
        };
        worker.map_or(withdrawn, |worker| Outcome::Ran {
            worker: self.cx.nodes()[worker].clone(),
            held_us: arrived_at.elapsed().as_micros() as u64,
        })
    }

    /// Returns every job that this node has run, with its number of executions.
    pub fn executed(&self) -> Vec<(JobId, u64)> {
        self.worker.executed()
    }

    /// Builds a reply to another node.
    pub fn answer(&self, to: usize, outcome: Outcome) -> Answer {
        let report = self.report_to(to);
        Answer { outcome, report }
    }

    /// Records another node's load report, and the request number if the message was a job.
    pub fn receive(self: &Rc<Self>, from: usize, report: &Report, number: Option<u64>) {
        let incarnation = Some(report.incarnation);
        let seen = &mut *self.seen.borrow_mut();
        let seen = seen.entry(from).or_default();
        if seen.0 != incarnation {
            *seen = (incarnation, 0);
        }
        seen.1 = seen.1.max(number.unwrap_or(0));
        self.peers.borrow_mut()[from].apply_report(report, Instant::now());
        self.offer();
    }

    /// Returns this node's load report for the node at `position`.
    pub(crate) fn report_to(&self, position: usize) -> Report {
        let now = Instant::now();
        let free_at = self.worker.free_at(now).into_iter();
        Report {
            incarnation: self.incarnation,
            capacity: self.worker.capacity(),
            free_in_us: free_at.map(|at| (at - now).as_micros() as u64).collect(),
            jobs: self.worker.jobs(),
            seen: self.seen.borrow().get(&position).map_or(0, |seen| seen.1),
        }
    }

    /// Starts queued jobs on this node's free slots.
    pub(crate) fn begin_jobs(self: &Rc<Self>) {
        while let Some((job, end)) = self.worker.begin(Instant::now()) {
            let this = Rc::clone(self);
            self.cx.spawn(async move {
                sleep_until(end).await;
                this.worker.end(&job);
                this.offer();
            });
        }
    }

    /// Schedules an offer of the waiting jobs to the policy, to run after the current task yields.
    pub(crate) fn offer(&self) {
        self.offer_at.set(Some(Instant::now()));
        self.changed.notify_one();
    }

    /// Offers the waiting jobs to the policy. Returns the jobs that it assigned.
    pub(crate) fn assign(self: &Rc<Self>) -> Vec<Assignment> {
        self.begin_jobs();
        let now = Instant::now();
        let mut workers = self.candidates(now);
        let mut jobs = std::mem::take(self.intake.borrow_mut().waiting());
        let policy = &mut **self.policy.borrow_mut();
        jobs.sort_by_cached_key(|job| (policy.due(job), job.arrived_at));
        let dispatcher = self.dispatcher(now);
        let (mut still_waiting, mut assigned) = (Vec::new(), Vec::new());
        for job in jobs {
            if workers.is_empty() {
                still_waiting.push(job);
                continue;
            }
            let situation = Situation {
                now,
                me: self.me,
                workers: &workers,
                dispatcher,
            };
            match policy.place(&job, &situation, &mut self.cx.rng()) {
                Choice::Run(to) => {
                    update_worker(&mut workers, to, |worker| worker.assign(now, job.units));
                    workers.retain(|worker| self.is_usable(worker));
                    let mode = policy.mode();
                    assigned.push(Assignment { job, to, mode });
                }
                Choice::Later(to) => {
                    update_worker(&mut workers, to, |worker| worker.book(now, job.units));
                    still_waiting.push(job);
                }
                Choice::Wait => still_waiting.push(job),
                Choice::Pass(to) => {
                    let mode = Mode::Anywhere;
                    assigned.push(Assignment { job, to, mode });
                }
            }
        }
        self.offer_at.set(match still_waiting.is_empty() {
            true => None,
            false => Some(self.next_offer(now)),
        });
        self.intake
            .borrow_mut()
            .waiting()
            .append(&mut still_waiting);
        self.cx.show(|| {
            let (running, queued) = self.worker.running_and_queued();
            let waiting = self.intake.borrow_mut().waiting().len();
            json!({ "running": running, "queued": queued, "without_a_worker": waiting })
        });
        assigned
    }

    /// Returns the next time at which a job could be sent to arrive just as a slot becomes free, or the end of the
    /// offer interval if that is earlier.
    fn next_offer(&self, now: Instant) -> Instant {
        let workers = self.candidates(now);
        let free = workers.iter().flat_map(|worker| {
            let one_way = worker.one_way;
            let free_at = worker.free_at.iter();
            free_at.filter_map(move |at| at.checked_sub(one_way + ARRIVE_EARLY))
        });
        let next = free.filter(|&at| at > now).min();
        next.map_or(now + OFFER_INTERVAL, |at| at.min(now + OFFER_INTERVAL))
    }

    /// Returns the workers that may get a job.
    pub(crate) fn candidates(&self, now: Instant) -> Vec<Candidate> {
        let peers = self.peers.borrow();
        let workers = peers.iter().enumerate();
        let workers = workers.filter_map(|(position, peer)| match position == self.me {
            true => Some(Candidate {
                position,
                capacity: self.worker.capacity()?,
                free_at: self.worker.free_at(now),
                outstanding: peer.outstanding,
                jobs: self.worker.jobs(),
                response: peer.decayed_response_time(now),
                one_way: Duration::ZERO,
            }),
            false => peer
                .candidate(position, now)
                .filter(|worker| peer.health.is_usable(worker.outstanding)),
        });
        workers.collect()
    }

    fn is_usable(&self, worker: &Candidate) -> bool {
        let peer = &self.peers.borrow()[worker.position];
        worker.position == self.me || peer.health.is_usable(worker.outstanding)
    }

    /// Returns the peer that has recently sent this node the most jobs, if it sent more than clients did.
    fn dispatcher(&self, now: Instant) -> Option<usize> {
        let peers = self.peers.borrow();
        let own_arrivals = self.arrivals.borrow().count(now);
        let busier_peers = peers.iter().enumerate().filter(|(_, peer)| {
            peer.received.count(now) > own_arrivals && peer.health.is_usable(peer.outstanding)
        });
        let busiest = busier_peers.max_by(|(_, a), (_, b)| {
            let [a, b] = [a, b].map(|peer| peer.received.count(now));
            a.total_cmp(&b)
        });
        busiest.map(|(position, _)| position)
    }

    /// Waits until the next offer is due.
    pub(crate) async fn wait_for_offer(&self) {
        loop {
            let offer_at = self.offer_at.get();
            // Return at once if the offer is due, because `sleep_until` would round up to the next millisecond.
            if offer_at.is_some_and(|at| at <= Instant::now()) {
                return;
            }
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                () = sleep_until(offer_at.unwrap_or_else(Instant::now)), if offer_at.is_some() => {}
            }
        }
    }
}

fn update_worker(workers: &mut [Candidate], position: usize, change: impl FnOnce(&mut Candidate)) {
    let worker = workers
        .iter_mut()
        .find(|worker| worker.position == position);
    if let Some(worker) = worker {
        change(worker);
    }
}
