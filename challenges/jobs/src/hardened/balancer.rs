//! The load balancer that runs on each node. It tracks the node's jobs and peers.
//!
//! Every node is also a *worker*, with a fixed number of *slots*. Each slot runs one job at a time. A job from a client
//! waits in the balancer until a *scheduling pass* assigns it to a worker. In each pass, the balancer asks its `Policy`
//! (the load-balancing strategy) where to send each waiting job. The balancer sends a job to another node in a `run`
//! request. Messages between nodes also carry a *load report*, which says how busy the sender is.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep_until};

use crate::hardened::intake::{Intake, WorkerIndex};
use crate::hardened::message::{
    Answer, Attempt, Capacity, JobId, Mode, Outcome, PeerRequest, Report, Run,
};
use crate::hardened::peer::{DecayingCount, Peer};
use crate::hardened::policy::{ARRIVE_EARLY, Candidate, Choice, Job, Policy, Situation};
use crate::hardened::worker::Worker;

/// The maximum interval between scheduling passes while jobs are waiting.
const MAX_PASS_INTERVAL: Duration = Duration::from_millis(10);

/// The assignment of a waiting job to a node.
pub(crate) struct Assignment {
    pub job: Job,
    /// The index of the node that gets the job, which may be this node's own index.
    pub node: usize,
    /// How that node must handle the job.
    pub mode: Mode,
}

/// One node's load balancer, together with the node's own worker.
pub(crate) struct Balancer {
    pub(crate) cx: Context,
    /// This node's index in the list of nodes.
    pub(crate) own_index: usize,
    /// A random number that changes whenever this node restarts.
    incarnation: u64,
    pub(crate) worker: Worker,
    /// What this node knows about each node, by node index. This node's own entry covers only the jobs that the node
    /// assigned to itself: their response times, and how many are unfinished.
    pub(crate) peers: RefCell<Vec<Peer>>,
    /// The jobs that this node has accepted and not completed yet.
    pub(crate) intake: RefCell<Intake>,
    policy: RefCell<Box<dyn Policy>>,
    /// The number of jobs that clients have recently sent to this node. The count decays exponentially over time.
    arrivals: RefCell<DecayingCount>,
    /// For each peer, by node index: the peer's incarnation, and the highest sequence number among the `run` requests
    /// from that incarnation. The incarnation is `None` until the peer's first load report is recorded.
    last_received: RefCell<BTreeMap<usize, (Option<u64>, u64)>>,
    /// The time of the next scheduling pass, or `None` if no pass is needed.
    next_pass_at: Cell<Option<Instant>>,
    pass_requested: Notify,
}

impl Balancer {
    /// Creates a balancer that has no jobs yet.
    pub(super) fn new(cx: &Context, policy: Box<dyn Policy>) -> Self {
        let own_index = cx.index_of(cx.id());
        let peers = cx.nodes().iter().map(|_| Peer::default()).collect();
        Self {
            cx: cx.clone(),
            own_index: own_index.expect("a node is in the list"),
            // Keep only 52 bits, so that the value fits in a JSON number without rounding.
            incarnation: cx.rng().random::<u64>() >> 12,
            worker: Worker::default(),
            peers: RefCell::new(peers),
            intake: RefCell::default(),
            policy: RefCell::new(policy),
            arrivals: RefCell::default(),
            last_received: RefCell::default(),
            next_pass_at: Cell::new(None),
            pass_requested: Notify::new(),
        }
    }

    /// Sets this node's capacity (its slot count and speed), and reports it to the other nodes.
    pub(super) fn set_capacity(self: &Rc<Self>, capacity: Capacity) {
        self.worker.set_capacity(capacity);
        for (index, node) in self.cx.nodes().iter().enumerate() {
            if index != self.own_index {
                self.cx
                    .send(node, &PeerRequest::Report(self.make_load_report_for(index)));
            }
        }
        self.request_scheduling_pass();
    }

    /// Accepts a job from a client. `units` is the job's amount of work. When the job has run, the returned channel
    /// yields the index of the worker that ran it.
    pub(super) fn submit(
        self: &Rc<Self>,
        id: &JobId,
        units: u64,
    ) -> oneshot::Receiver<WorkerIndex> {
        self.arrivals.borrow_mut().add(Instant::now());
        let receiver = self.intake.borrow_mut().accept_job(id, units, None);
        self.request_scheduling_pass();
        receiver
    }

    /// Accepts a job from the node with index `from`, and waits until the job has run or has been refused. If the
    /// request's mode is `Mode::Anywhere`, this node may assign the job to any worker. Otherwise it runs the job
    /// itself.
    pub(super) async fn handle_run_request(self: &Rc<Self>, from: usize, run: Run) -> Outcome {
        let arrived_at = Instant::now();
        self.record_report(from, &run.report, Some(run.number));
        // The outcome to return if the sender withdraws (cancels) this attempt to run the job.
        let withdrawn_outcome = Outcome::Refused { withdrawn: true };
        let worker = if run.mode == Mode::Anywhere {
            if self.worker.is_canceled(&run.job, run.attempt) {
                return withdrawn_outcome;
            }
            // This node may offer the job to several workers, one after another. `turn` counts these offers, starting
            // at 1.
            let attempt = Attempt {
                turn: 1,
                ..run.attempt
            };
            let intake = &self.intake;
            let receiver = intake
                .borrow_mut()
                .accept_job(&run.job, run.units, Some(attempt));
            self.request_scheduling_pass();
            receiver.await.ok()
        } else {
            let now = Instant::now();
            self.peers.borrow_mut()[from].received_jobs.add(now);
            let acceptance = self
                .worker
                .accept_job(&run.job, run.units, run.attempt, run.mode);
            self.start_queued_jobs();
            match acceptance {
                Ok(receiver) => receiver.await.ok().map(|()| self.own_index),
                Err(refusal) => return refusal.outcome(),
            }
        };
        worker.map_or(withdrawn_outcome, |worker| Outcome::Ran {
            worker: self.cx.nodes()[worker].clone(),
            held_us: arrived_at.elapsed().as_micros() as u64,
        })
    }

    /// Returns every job that this node has run, and how many times each job ran.
    pub(super) fn executed_jobs(&self) -> Vec<(JobId, u64)> {
        self.worker.executed_jobs()
    }

    /// Builds the reply to a request from another node. The reply includes this node's load report.
    pub(super) fn build_answer(&self, requester: usize, outcome: Outcome) -> Answer {
        let report = self.make_load_report_for(requester);
        Answer { outcome, report }
    }

    /// Records another node's load report. `request_number` is the sequence number of the `run` request that carried
    /// the report, or `None` if another kind of message carried it.
    pub(super) fn record_report(
        self: &Rc<Self>,
        from: usize,
        report: &Report,
        request_number: Option<u64>,
    ) {
        let incarnation = Some(report.incarnation);
        let mut last_received = self.last_received.borrow_mut();
        let (last_incarnation, last_number) = last_received.entry(from).or_default();
        if *last_incarnation != incarnation {
            *last_incarnation = incarnation;
            *last_number = 0;
        }
        *last_number = request_number.unwrap_or(0).max(*last_number);
        self.peers.borrow_mut()[from].apply_report(report, Instant::now());
        self.request_scheduling_pass();
    }

    /// Returns a report of this node's load, addressed to the node with index `recipient`.
    pub(crate) fn make_load_report_for(&self, recipient: usize) -> Report {
        let now = Instant::now();
        let free_at = self.worker.free_at(now).into_iter();
        Report {
            incarnation: self.incarnation,
            capacity: self.worker.capacity(),
            free_in_us: free_at.map(|at| (at - now).as_micros() as u64).collect(),
            jobs: self.worker.job_count(),
            // The sequence number of the latest `run` request from `recipient`. From this number, the recipient can
            // tell which of its jobs this report already counts.
            seen: self
                .last_received
                .borrow()
                .get(&recipient)
                .map_or(0, |(_, number)| *number),
        }
    }

    /// Starts queued jobs on this node's free slots.
    pub(crate) fn start_queued_jobs(self: &Rc<Self>) {
        while let Some((job, end)) = self.worker.start_next_job(Instant::now()) {
            let balancer = Rc::clone(self);
            self.cx.spawn(async move {
                sleep_until(end).await;
                balancer.worker.finish_job(&job);
                balancer.request_scheduling_pass();
            });
        }
    }

    /// Requests a scheduling pass, which runs after the current task yields.
    pub(crate) fn request_scheduling_pass(&self) {
        self.next_pass_at.set(Some(Instant::now()));
        self.pass_requested.notify_one();
    }

    /// Runs a scheduling pass: calls the policy for each waiting job, and returns the resulting assignments.
    pub(crate) fn assign_waiting_jobs(self: &Rc<Self>) -> Vec<Assignment> {
        self.start_queued_jobs();
        let now = Instant::now();
        let mut workers = self.candidates(now);
        let mut jobs = std::mem::take(self.intake.borrow_mut().waiting_jobs_mut());
        let policy = &mut **self.policy.borrow_mut();
        // Handle the job with the earliest deadline first.
        jobs.sort_by_cached_key(|job| (policy.due(job), job.arrived_at));
        let dispatcher = self.dispatcher(now);
        let mut still_waiting = Vec::new();
        let mut assignments = Vec::new();
        for job in jobs {
            if workers.is_empty() {
                still_waiting.push(job);
                continue;
            }
            let situation = Situation {
                now,
                me: self.own_index,
                workers: &workers,
                dispatcher,
            };
            match policy.place(&job, &situation, &mut self.cx.rng()) {
                Choice::Run(node) => {
                    update_worker(&mut workers, node, |worker| worker.assign(now, job.units));
                    workers.retain(|worker| self.is_usable(worker));
                    let mode = policy.mode();
                    assignments.push(Assignment { job, node, mode });
                }
                // Keep the job waiting on this node, but reserve the worker's next free slot for it.
                Choice::Later(node) => {
                    update_worker(&mut workers, node, |worker| {
                        worker.reserve_slot(now, job.units)
                    });
                    still_waiting.push(job);
                }
                // Keep the job waiting without reserving a slot.
                Choice::Wait => still_waiting.push(job),
                // Forward the job to another node, which will choose the worker.
                Choice::Pass(node) => {
                    let mode = Mode::Anywhere;
                    assignments.push(Assignment { job, node, mode });
                }
            }
        }
        self.next_pass_at.set(if still_waiting.is_empty() {
            None
        } else {
            Some(self.next_pass_time(now))
        });
        self.intake
            .borrow_mut()
            .waiting_jobs_mut()
            .append(&mut still_waiting);
        // Report this node's state to the test harness, which displays it.
        self.cx.show(|| {
            let (running, queued) = self.worker.running_and_queued();
            let waiting = self.intake.borrow_mut().waiting_jobs_mut().len();
            json!({ "running": running, "queued": queued, "without_a_worker": waiting })
        });
        assignments
    }

    /// Returns the time of the next scheduling pass, which is at most `MAX_PASS_INTERVAL` from now. A job should reach
    /// a worker just before a slot becomes free. Each slot therefore has a *send time*: the time at which it becomes
    /// free, minus one network delay and the margin `ARRIVE_EARLY`. The next pass is due at the earliest send time.
    fn next_pass_time(&self, now: Instant) -> Instant {
        let workers = self.candidates(now);
        let send_times = workers.iter().flat_map(|worker| {
            let one_way = worker.one_way;
            worker
                .free_at
                .iter()
                .filter_map(move |at| at.checked_sub(one_way + ARRIVE_EARLY))
        });
        let next_send_time = send_times.filter(|&at| at > now).min();
        next_send_time.map_or(now + MAX_PASS_INTERVAL, |at| {
            at.min(now + MAX_PASS_INTERVAL)
        })
    }

    /// Returns the workers that can currently be given a job.
    pub(crate) fn candidates(&self, now: Instant) -> Vec<Candidate> {
        let peers = self.peers.borrow();
        peers
            .iter()
            .enumerate()
            .filter_map(|(index, peer)| {
                if index == self.own_index {
                    Some(Candidate {
                        position: index,
                        capacity: self.worker.capacity()?,
                        free_at: self.worker.free_at(now),
                        outstanding: peer.outstanding,
                        jobs: self.worker.job_count(),
                        response: peer.decayed_response_time(now),
                        one_way: Duration::ZERO,
                    })
                } else {
                    peer.candidate(index, now)
                        .filter(|worker| peer.health.is_usable(worker.outstanding))
                }
            })
            .collect()
    }

    /// Returns whether a worker is healthy enough to get another job. This node's own worker is always usable.
    fn is_usable(&self, worker: &Candidate) -> bool {
        let peer = &self.peers.borrow()[worker.position];
        worker.position == self.own_index || peer.health.is_usable(worker.outstanding)
    }

    /// Returns the index of the *dispatcher*, the peer to which the policy may forward jobs.
    ///
    /// The dispatcher is the healthy peer that has recently sent this node the most jobs. This node must also have
    /// received more jobs from that peer than from clients. Returns `None` if no peer qualifies.
    fn dispatcher(&self, now: Instant) -> Option<usize> {
        let peers = self.peers.borrow();
        let own_arrivals = self.arrivals.borrow().count(now);
        let busier_peers = peers.iter().enumerate().filter(|(_, peer)| {
            peer.received_jobs.count(now) > own_arrivals && peer.health.is_usable(peer.outstanding)
        });
        let busiest = busier_peers.max_by(|(_, a), (_, b)| {
            let [a, b] = [a, b].map(|peer| peer.received_jobs.count(now));
            a.total_cmp(&b)
        });
        busiest.map(|(index, _)| index)
    }

    /// Waits until the next scheduling pass is due.
    pub(crate) async fn wait_for_scheduling_pass(&self) {
        loop {
            let next_pass_at = self.next_pass_at.get();
            // Return at once if the pass is due, because `sleep_until` would round up to the next millisecond.
            if next_pass_at.is_some_and(|at| at <= Instant::now()) {
                return;
            }
            tokio::select! {
                biased;
                () = self.pass_requested.notified() => {}
                () = sleep_until(next_pass_at.unwrap_or_else(Instant::now)), if next_pass_at.is_some() => {}
            }
        }
    }
}

fn update_worker(workers: &mut [Candidate], node: usize, update: impl FnOnce(&mut Candidate)) {
    let worker = workers.iter_mut().find(|worker| worker.position == node);
    if let Some(worker) = worker {
        update(worker);
    }
}
