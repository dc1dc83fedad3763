//! The default policy, `hardened`: jobs stay unassigned until a slot is free, and short jobs go first. Every node is
//! also a worker. A worker has one or more *slots*, and each slot runs one job at a time.
//!
//! - *Late binding*: a waiting job is not tied to a worker, so it can take a slot that becomes free anywhere. The node
//!   uses job sizes to predict when a slot will become free, and sends the job just in time.
//! - *One queue*: a node without a free slot passes its jobs on to a *dispatcher*. The dispatcher is not elected. It is
//!   simply the node that assigns the most jobs. Workers report their load in their replies, so that node has the
//!   freshest load information.
//! - *Short jobs first*: jobs are ordered by deadline, where `deadline = arrival_time + SLOWDOWN_LIMIT * running_time`.
//! - *Room for short jobs*: a job cannot be interrupted, so long jobs may occupy only [`LONG_JOB_SHARE`] of the slots.

use std::time::Duration;

use glomers::Random;
use tokio::time::Instant;

use crate::hardened::message::Mode;
use crate::hardened::policy::{ARRIVE_EARLY, Candidate, Choice, Job, Policy, Situation};

/// The time from a job's arrival to its deadline, as a multiple of the job's running time.
///
/// The value was tuned at 70% and 90% load. With a low value such as 4, long jobs delay short jobs as soon as the
/// cluster is overloaded. With an infinite value, the shortest job always goes first, so long jobs starve in an
/// overloaded cluster.
const SLOWDOWN_LIMIT: u32 = 32;

/// A job counts as long if it has more than this many units of work. About one job in forty is long, but long jobs make
/// up a quarter of the total work.
const LONG_JOB_UNITS: u64 = 10;

/// The fraction of all slots that long jobs may occupy. If the fraction is too high, short jobs often have to wait for
/// a slot. If it is below a quarter (the long jobs' share of the work), long jobs pile up without bound.
const LONG_JOB_SHARE: f64 = 0.4;

/// Orders jobs by their deadlines and sends each job when a slot is free.
pub(crate) struct Best;

impl Policy for Best {
    fn place(&mut self, job: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let Situation {
            now, me, workers, ..
        } = *situation;
        // Choose the worker whose result would arrive first, including the network latency (`one_way`). In a tie,
        // prefer this node.
        let finish_time = |worker: &&Candidate| {
            let end = worker.earliest_start(now) + worker.service_time(job.units) + worker.one_way;
            (end, worker.position != me)
        };
        let worker = workers
            .iter()
            .min_by_key(finish_time)
            .expect("there is a worker");
        let is_free = worker.earliest_start(now) <= now + worker.one_way + ARRIVE_EARLY;
        let can_start_here = is_free && worker.position == me;
        // `Pass` hands the job to the dispatcher. `is_passed` means that the job has already been passed on once.
        // `Wait` and `Later` both keep the job on this node, but only `Later` reserves the worker's next free slot.
        match situation.dispatcher {
            Some(dispatcher) if !job.is_passed && !can_start_here => Choice::Pass(dispatcher),
            _ if job.units > LONG_JOB_UNITS && !can_start_long_job(situation) => Choice::Wait,
            _ if is_free => Choice::Run(worker.position),
            _ => Choice::Later(worker.position),
        }
    }

    fn due(&self, job: &Job) -> Instant {
        // A deadline is only a sort key and need not be exact, so assume the default speed of 5 ms per unit of work.
        let work = Duration::from_millis(5 * job.units);
        job.arrived_at + work * SLOWDOWN_LIMIT
    }

    fn mode(&self) -> Mode {
        // A worker accepts a job only if a slot is free or about to become free.
        Mode::IfFree
    }
}

/// Returns whether long jobs occupy less than their share of the slots. A slot counts as occupied by a long job if it
/// has more than [`LONG_JOB_UNITS`] units of work left.
fn can_start_long_job(situation: &Situation<'_>) -> bool {
    let slots: usize = situation
        .workers
        .iter()
        .map(|worker| worker.free_at.len())
        .sum();
    let long_job_counts = situation.workers.iter().map(|worker| {
        let cutoff = situation.now + worker.service_time(LONG_JOB_UNITS);
        worker.free_at.iter().filter(|&&at| at > cutoff).count()
    });
    (long_job_counts.sum::<usize>() as f64) < (slots as f64 * LONG_JOB_SHARE).max(1.0)
}
