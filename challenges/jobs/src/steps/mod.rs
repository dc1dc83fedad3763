//! The policies that choose a worker for each job.
//!
//! A policy uses only its node's local view, decides on one job at a time, and sends no messages. To add a policy,
//! implement [`Policy`] in a new file and add it to [`Kind`].

mod best;
mod least_connections;
mod least_response_time;
mod random;
mod round_robin;
mod two_choices;
mod weighted_round_robin;

use glomers::Random;
use glomers::prelude::*;
use tokio::time::Instant;

pub use best::Best;
pub use least_connections::LeastConnections;
pub use least_response_time::LeastResponseTime;
pub use random::Uniform;
pub use round_robin::RoundRobin;
pub use two_choices::TwoChoices;
pub use weighted_round_robin::WeightedRoundRobin;

use crate::hardened::message::{Capacity, JobId, Mode};

/// A job is sent so that it arrives this long before its slot is free. Timers are accurate to 1 ms, and a waiting job
/// costs less than an idle slot.
pub const ARRIVE_EARLY: Duration = Duration::from_millis(1);

/// A job that is not yet assigned to a worker.
#[derive(Clone, Debug)]
pub struct Job {
    /// The job's ID.
    pub id: JobId,
    /// Units of work.
    pub units: u64,
    /// When it arrived at this node.
    pub arrived_at: Instant,
    /// Whether another node forwarded the job. A job is forwarded only once.
    pub is_passed: bool,
}

/// This node's view of a worker. Suspected and unknown workers are not candidates.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// Position in the list of nodes.
    pub position: usize,
    /// Slots and speed.
    pub capacity: Capacity,
    /// When each slot will be free, in ascending order. The time is in the past for a slot that is free now.
    pub free_at: Vec<Instant>,
    /// The number of jobs from this node that the worker has not answered.
    pub outstanding: usize,
    /// The number of running and queued jobs from all nodes, according to the worker's latest report.
    pub jobs: usize,
    /// Peak EWMA of the time from sending a job to its answer; zero before the first answer.
    pub response: Duration,
    /// The one-way latency to the worker, which is zero for this node.
    pub one_way: Duration,
}

impl Candidate {
    /// Returns the time that the worker needs for a job of this size.
    pub fn service_time(&self, units: u64) -> Duration {
        self.capacity.service_time(units)
    }

    /// Returns when a job that is sent now could start.
    pub fn start(&self, now: Instant) -> Instant {
        let arrival = now + self.one_way;
        self.free_at
            .first()
            .map_or(arrival, |&free| free.max(arrival))
    }

    /// Reserves the earliest free slot for a job that is sent now.
    pub fn book(&mut self, now: Instant, units: u64) {
        self.occupy(self.start(now) + self.service_time(units));
    }

    /// Marks the earliest free slot as busy until `end`.
    pub fn occupy(&mut self, end: Instant) {
        if let Some(first) = self.free_at.first_mut() {
            *first = end;
        }
        self.free_at.sort_unstable();
    }

    /// Counts a job that is sent now.
    pub fn assign(&mut self, now: Instant, units: u64) {
        self.book(now, units);
        self.outstanding += 1;
        self.jobs += 1;
    }
}

/// A node's view of the cluster at the moment of a decision.
pub struct Situation<'a> {
    /// The current time.
    pub now: Instant,
    /// The position of this node.
    pub me: usize,
    /// The usable workers, in the order of their positions; there is at least one.
    pub workers: &'a [Candidate],
    /// Another node that places more jobs than this one, if there is one.
    pub dispatcher: Option<usize>,
}

impl Situation<'_> {
    /// Chooses the worker with the lowest key, breaking ties at random.
    pub fn least<K: Ord>(&self, rng: &mut Random<'_>, key: impl Fn(&Candidate) -> K) -> Choice {
        let least = self
            .workers
            .iter()
            .min_by_key(|worker| (key(worker), rng.random::<u32>()));
        Choice::Run(least.expect("there is at least one worker").position)
    }
}

/// A decision on one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Sends the job to the worker at this position.
    Run(usize),
    /// Keeps the job here for the next free slot of the worker at this position.
    Later(usize),
    /// Keeps the job here until the situation changes.
    Wait,
    /// Forwards the job to a node with fresher information.
    Pass(usize),
}

/// A way to choose workers.
pub trait Policy {
    /// Decides on a job. Jobs are offered in the order of their [due times](Self::due).
    fn place(&mut self, job: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice;

    /// Returns the time by which waiting jobs are ordered. The default is the arrival time.
    fn due(&self, job: &Job) -> Instant {
        job.arrived_at
    }

    /// Returns how a worker must handle the jobs that it receives. The default is to queue them.
    fn mode(&self) -> Mode {
        Mode::Queue
    }
}

/// The names of the policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Kind {
    /// Choose a worker at random.
    Random,
    /// Choose the workers in turn.
    RoundRobin,
    /// Choose the workers in turn, in proportion to their slots.
    WeightedRoundRobin,
    /// Choose the worker with the fewest outstanding jobs from this node.
    LeastConnections,
    /// Choose the worker with the lowest recent response time.
    LeastResponseTime,
    /// Choose the less loaded of two random workers.
    TwoChoices,
    /// Queue jobs at the node that received them until a slot is free, short jobs first.
    Best,
}

impl Kind {
    /// Every policy.
    pub const ALL: [Kind; 7] = [
        Kind::Random,
        Kind::RoundRobin,
        Kind::WeightedRoundRobin,
        Kind::LeastConnections,
        Kind::LeastResponseTime,
        Kind::TwoChoices,
        Kind::Best,
    ];

    /// Creates the policy.
    pub fn policy(self) -> Box<dyn Policy> {
        match self {
            Kind::Random => Box::new(Uniform),
            Kind::RoundRobin => Box::new(RoundRobin::default()),
            Kind::WeightedRoundRobin => Box::new(WeightedRoundRobin::default()),
            Kind::LeastConnections => Box::new(LeastConnections),
            Kind::LeastResponseTime => Box::new(LeastResponseTime),
            Kind::TwoChoices => Box::new(TwoChoices),
            Kind::Best => Box::new(Best),
        }
    }
}
