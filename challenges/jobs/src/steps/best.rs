//! Step 4, `best`: jobs stay unassigned until a slot is free, and short jobs go first. A *slot* is a worker's capacity
//! to run one job at a time.
//!
//! - *Late binding*: a waiting job is not assigned to a worker, so no slot idles while jobs queue elsewhere. The node
//!   uses job sizes to predict when each slot will be free, and sends a job so that it arrives at that moment.
//! - *One queue*: a node without a free slot forwards its jobs to a *dispatcher* node. The dispatcher is not elected.
//!   It is simply the node that assigns the most jobs, and therefore has the freshest load information.
//! - *Short jobs first*: jobs are ordered by deadline, where `deadline = arrival_time + SLOWDOWN_LIMIT * running_time`.
//! - *Room for short jobs*: a job cannot be interrupted, so long jobs may occupy only [`LONG_JOB_SHARE`] of the slots.

use std::time::Duration;

use glomers::Random;
use tokio::time::Instant;

use super::{ARRIVE_EARLY, Candidate, Choice, Job, Policy, Situation};
use crate::hardened::message::Mode;

/// The time from a job's arrival to its deadline, as a multiple of the job's running time.
///
/// The value was tuned at 70% and 90% load. If it is as low as 4, long jobs delay short ones as soon as the cluster is
/// overloaded. If it is infinite, the shortest job always goes first, and long jobs starve in an overloaded cluster.
const SLOWDOWN_LIMIT: u32 = 32;

/// A job counts as long if it has more than this many units of work. About one job in forty is long, but long jobs make
/// up a quarter of the total work.
const LONG_JOB_UNITS: u64 = 10;

/// The fraction of all slots that long jobs may occupy. If it is too high, short jobs find all slots busy. If it is
/// lower than the long jobs' share of the work (a quarter), the backlog of long jobs grows without bound.
const LONG_JOB_SHARE: f64 = 0.4;

/// Orders jobs by their deadlines and sends each job when a slot is free.
pub struct Best;

impl Policy for Best {
    fn place(&mut self, job: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let Situation {
            now, me, workers, ..
        } = *situation;
        // Choose the worker that would finish the job first. In a tie, prefer this node.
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
        // To *pass* a job is to forward it. `Later` and `Wait` both keep the job, but only `Later` reserves a slot.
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
        Mode::IfFree
    }
}

/// Returns whether the long jobs' share of the slots has room for one more job. A slot counts toward that share while
/// it has more than [`LONG_JOB_UNITS`] units of work left.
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
