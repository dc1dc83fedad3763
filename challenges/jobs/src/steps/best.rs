//! Step 4, `best`: jobs wait unassigned, short ones first, until a slot is free.
//!
//! - *Late binding*: a waiting job is not assigned to a worker, so no slot idles while jobs queue elsewhere. Job sizes
//!   tell the node when each slot will be free, and it sends a job so that it arrives just then.
//! - *One queue*: a node without a free slot passes its jobs to the dispatcher. That is the node that places the most
//!   jobs, so its information is freshest. It is not elected.
//! - *Short jobs first*: jobs are ordered by a deadline, their arrival plus [`SLOWDOWN_LIMIT`] times their running time.
//! - *Room for short jobs*: a job cannot be interrupted, so long jobs may occupy only [`LONG_SHARE`] of the slots.

use std::time::Duration;

use glomers::Random;
use tokio::time::Instant;

use super::{ARRIVE_EARLY, Candidate, Choice, Job, Policy, Situation};
use crate::hardened::message::Mode;

/// A job's deadline is its arrival plus this multiple of its running time. Measured at 70 and 90% load: at 4, long jobs
/// delay short ones as soon as the cluster is overloaded. Without a limit, the order is shortest job first, and long
/// jobs starve during an overload.
const SLOWDOWN_LIMIT: u32 = 32;

/// Jobs with more units are long. They are about one job in forty, and a quarter of the work.
const LONG_UNITS: u64 = 10;

/// The share of slots that long jobs may occupy. If it is higher, short jobs find all slots busy. If it is below the
/// long jobs' share of the work, their backlog grows without bound.
const LONG_SHARE: f64 = 0.4;

/// Orders jobs by their deadlines and sends each when a slot is free.
pub struct Best;

impl Policy for Best {
    fn place(&mut self, job: &Job, situation: &Situation<'_>, _: &mut Random<'_>) -> Choice {
        let Situation {
            now, me, workers, ..
        } = *situation;
        // Choose the worker that would finish the job first. In a tie, prefer this node.
        let end = |worker: &&Candidate| {
            let end = worker.start(now) + worker.service_time(job.units) + worker.one_way;
            (end, worker.position != me)
        };
        let worker = workers.iter().min_by_key(end).expect("there is a worker");
        let is_free = worker.start(now) <= now + worker.one_way + ARRIVE_EARLY;
        let is_local = is_free && worker.position == me;
        match situation.dispatcher {
            Some(dispatcher) if !job.is_passed && !is_local => Choice::Pass(dispatcher),
            _ if job.units > LONG_UNITS && !has_room_for_long(situation) => Choice::Wait,
            _ if is_free => Choice::Run(worker.position),
            _ => Choice::Later(worker.position),
        }
    }

    fn due(&self, job: &Job) -> Instant {
        // Deadlines only order the queue, so they assume the workload's default of 5 ms per unit.
        let work = Duration::from_millis(5 * job.units);
        job.arrived_at + work * SLOWDOWN_LIMIT
    }

    fn mode(&self) -> Mode {
        Mode::IfFree
    }
}

/// Returns whether another long job may start. A slot counts as holding a long job while it has more than
/// [`LONG_UNITS`] of work left.
fn has_room_for_long(situation: &Situation<'_>) -> bool {
    let slots: usize = situation.workers.iter().map(|w| w.free_at.len()).sum();
    let busy = situation.workers.iter().map(|worker| {
        let soon = situation.now + worker.service_time(LONG_UNITS);
        worker.free_at.iter().filter(|&&free| free > soon).count()
    });
    (busy.sum::<usize>() as f64) < (slots as f64 * LONG_SHARE).max(1.0)
}
