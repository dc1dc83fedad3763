//! A *policy* chooses a worker for each job. Every node is also a worker. A worker has one or more *slots*, and
//! each slot runs one job at a time.
//!
//! A policy uses only its node's local view, handles one job at a time, and sends no messages.

use glomers::Random;
use glomers::prelude::*;
use tokio::time::Instant;

use crate::hardened::message::{Capacity, JobId, Mode};

/// A job is timed to reach its worker this long before the worker has a free slot. Timers are accurate only to 1 ms,
/// and it is better for a job to wait briefly than for a slot to sit idle.
pub(super) const ARRIVE_EARLY: Duration = Duration::from_millis(1);

/// A job that is not yet assigned to a worker.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    /// The job's ID.
    pub id: JobId,
    /// The job's size, in units of work.
    pub units: u64,
    /// The time at which the job arrived at this node.
    pub arrived_at: Instant,
    /// Whether another node has passed this job on to this node (see `Choice::Pass`). A job is passed on at most once.
    pub is_passed: bool,
}

/// This node's view of a worker that is eligible for jobs. To be eligible, a worker must have reported its capacity,
/// and must not be suspected of having crashed.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    /// The worker's index in the list of nodes.
    pub position: usize,
    /// The worker's slot count and speed.
    pub capacity: Capacity,
    /// The times at which the slots become free, earliest first. If a slot is already free, its time is in the past.
    pub free_at: Vec<Instant>,
    /// The number of unfinished jobs that this node has sent to the worker.
    pub outstanding: usize,
    /// The estimated number of running and queued jobs on the worker, no matter which node sent them. The estimate is
    /// the count in the worker's latest load report, plus the jobs that this node has sent since that report.
    pub jobs: usize,
    /// A moving average of the worker's response times, which jumps to each new peak and then decays (a peak EWMA). It
    /// is zero before the first reply.
    pub response: Duration,
    /// The one-way latency to the worker. It is zero if the worker is this node.
    pub one_way: Duration,
}

impl Candidate {
    /// Returns the time that the worker needs for a job of this size.
    pub(super) fn service_time(&self, units: u64) -> Duration {
        self.capacity.service_time(units)
    }

    /// Returns the earliest start time of a job sent at `now`.
    pub(super) fn earliest_start(&self, now: Instant) -> Instant {
        let arrival = now + self.one_way;
        self.free_at
            .first()
            .map_or(arrival, |&free_at| free_at.max(arrival))
    }

    /// Reserves the earliest free slot for a job sent at `now`.
    pub(super) fn reserve_slot(&mut self, now: Instant, units: u64) {
        self.occupy(self.earliest_start(now) + self.service_time(units));
    }

    /// Marks the earliest free slot as busy until `end`.
    pub(super) fn occupy(&mut self, end: Instant) {
        if let Some(first) = self.free_at.first_mut() {
            *first = end;
        }
        self.free_at.sort_unstable();
    }

    /// Records a job sent at `now`: reserves a slot and increments the job counts.
    pub(super) fn assign(&mut self, now: Instant, units: u64) {
        self.reserve_slot(now, units);
        self.outstanding += 1;
        self.jobs += 1;
    }
}

/// A node's view of the cluster at the moment of a decision.
pub(crate) struct Situation<'a> {
    /// The current time.
    pub now: Instant,
    /// The position of this node, which is its index in the list of nodes.
    pub me: usize,
    /// The workers that can be chosen, sorted by position. There is at least one.
    pub workers: &'a [Candidate],
    /// The position of the *dispatcher*, which is the peer that has recently sent this node the most jobs. A policy may
    /// pass jobs on to the dispatcher. This field is `None` if no peer has sent more jobs than this node's clients
    /// have.
    pub dispatcher: Option<usize>,
}

impl Situation<'_> {
    /// Chooses the worker with the lowest key, breaking ties at random.
    pub(super) fn choose_min_by_key<K: Ord>(
        &self,
        rng: &mut Random<'_>,
        key: impl Fn(&Candidate) -> K,
    ) -> Choice {
        let worker = self
            .workers
            .iter()
            .min_by_key(|worker| (key(worker), rng.random::<u32>()));
        Choice::Run(worker.expect("there is at least one worker").position)
    }
}

/// A decision on one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    /// Sends the job to the worker at this position.
    Run(usize),
    /// Plans to run the job later on the worker at this position, and reserves that worker's next free slot. Meanwhile,
    /// the job stays on this node.
    Later(usize),
    /// Keeps the job on this node. Unlike `Later`, this variant chooses no worker and reserves no slot.
    Wait,
    /// Passes the job on to the node at this position. That node has fresher load information, and chooses the worker.
    Pass(usize),
}

/// A strategy for assigning jobs to workers.
pub(crate) trait Policy {
    /// Decides where a job runs. This method is called for each waiting job, in the order of the jobs'
    /// [deadlines](Self::due).
    fn place(&mut self, job: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice;

    /// Returns the job's deadline, which is the sort key for waiting jobs. The default is the arrival time.
    fn due(&self, job: &Job) -> Instant {
        job.arrived_at
    }

    /// Returns how a worker must handle the jobs that it receives. The default is to queue them.
    fn mode(&self) -> Mode {
        Mode::Queue
    }
}
