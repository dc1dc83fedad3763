//! Simulates central job schedulers that cannot preempt jobs. The checker uses them as a baseline for the nodes under
//! test.
//!
//! Each worker has *slots*, and each slot runs one job at a time. As in the cluster under test, a job keeps its slot
//! until it finishes. A job's size is measured in *units*. Its *work* is the number of seconds that it takes at full
//! speed. Its *service time* is the time that it actually takes, which is longer on a slow worker.
//!
//! The central schedulers know the size of each arriving job and the speed of each worker. They treat all slots of the
//! cluster as one pool, and have no network delay. A job starts on the fastest free slot, unless it would finish sooner
//! by waiting for a busy slot.
//!
//! A job's *slowdown* is its latency divided by its service time. No single queueing policy minimizes the p99 slowdown
//! at every load, so the checker simulates three policies and uses the best result:
//!
//! - first come, first served
//! - shortest job first
//! - aging: the job with the lowest `arrival + 32 * work` starts first. This favors short jobs, but does not starve
//!   long jobs. In addition, long jobs (more than ten units) may use at most 40% of the slots.
//!
//! Module `ideal` simulates a scheduler that can preempt jobs. Comparing its result with this module's result shows the
//! benefit of preemption.

use super::pool::{Job, Pool, earliest};
use crate::history::quantile;

/// A job counts as long if it has more units than this.
const LONG_JOB_THRESHOLD: u64 = 10;

/// The fraction of slots that long jobs may use, under the aging policy.
const LONG_JOB_SLOT_FRACTION: f64 = 0.4;

/// The aging policy sorts jobs by `arrival + WORK_WEIGHT * work`. A higher weight favors short jobs more strongly.
const WORK_WEIGHT: f64 = 32.0;

/// The order in which waiting jobs start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Policy {
    FirstComeFirstServed,
    ShortestFirst,
    /// Orders jobs by arrival time plus weighted work, and limits the slots for long jobs.
    Aging,
}

impl Policy {
    fn sort_key(self, job: Job) -> f64 {
        match self {
            Policy::FirstComeFirstServed => job.arrival,
            Policy::ShortestFirst => job.work_secs,
            Policy::Aging => job.arrival + WORK_WEIGHT * job.work_secs,
        }
    }

    fn max_long_job_slots(self, slots: usize) -> usize {
        match self {
            Policy::Aging => ((slots as f64 * LONG_JOB_SLOT_FRACTION).ceil() as usize).max(1),
            _ => slots,
        }
    }
}

/// A job that occupies a slot.
struct RunningJob {
    slot: usize,
    end: f64,
    is_long: bool,
}

/// Returns the p99 slowdown under the best policy, or `None` if no job ran. `jobs` must be in arrival order.
pub(super) fn slowdown_p99(jobs: &[Job], pool: &Pool) -> Option<f64> {
    let policies = [
        Policy::FirstComeFirstServed,
        Policy::ShortestFirst,
        Policy::Aging,
    ];
    let p99 = |policy| {
        let mut slowdowns = simulate(jobs, pool.clone(), policy);
        slowdowns.sort_by(f64::total_cmp);
        quantile(&slowdowns, 0.99)
    };
    policies.into_iter().filter_map(p99).min_by(f64::total_cmp)
}

/// Runs the jobs and returns their slowdowns, in the order in which the jobs started.
fn simulate(jobs: &[Job], mut pool: Pool, policy: Policy) -> Vec<f64> {
    let mut slowdowns = Vec::with_capacity(jobs.len());
    let mut waiting = WaitQueue::default();
    let mut running: Vec<RunningJob> = Vec::new();
    let mut next_job = 0;
    loop {
        let end_times = running.iter().map(|running_job| Some(running_job.end));
        let arrival = jobs.get(next_job).map(|job| job.arrival);
        // A worker's speed can change during a run. Such a change counts as an event only if a job is waiting, because
        // that job may be able to start when a slow worker recovers.
        let speed_change = if waiting.is_empty() {
            None
        } else {
            pool.next_speed_change()
        };
        let Some(now) = earliest(end_times.chain([arrival, speed_change])) else {
            return slowdowns;
        };
        pool.advance_to(now);
        running.retain(|running_job| running_job.end > now);
        while let Some(&job) = jobs.get(next_job).filter(|job| job.arrival <= now) {
            waiting.insert(policy.sort_key(job), job);
            next_job += 1;
        }
        while let Some(slowdown) = start_next_job(now, &mut waiting, &mut running, &pool, policy) {
            slowdowns.push(slowdown);
        }
    }
}

/// Moves the next waiting job to a free slot, and returns the slowdown that the job will have.
/// Returns `None` if no job should start now.
fn start_next_job(
    now: f64,
    waiting: &mut WaitQueue,
    running: &mut Vec<RunningJob>,
    pool: &Pool,
    policy: Policy,
) -> Option<f64> {
    let long_job_count = running
        .iter()
        .filter(|running_job| running_job.is_long)
        .count();
    let allows_long_job = long_job_count < policy.max_long_job_slots(pool.slots.len());
    let job = waiting.peek(allows_long_job)?;
    let (slot, end) = choose_slot(job, now, running, pool)?;
    waiting.list_for(job).pop();
    running.push(RunningJob {
        slot,
        end,
        is_long: is_long(job),
    });
    let service_time = job.work_secs * pool.slots[slot].slowness;
    Some((end - job.arrival) / service_time)
}

fn is_long(job: Job) -> bool {
    job.units > LONG_JOB_THRESHOLD
}

/// Finds the slot on which the job would finish soonest, and returns `(slot, finish time)`. Returns `None` if that slot
/// is still busy, which means that the job should wait.
fn choose_slot(job: Job, now: f64, running: &[RunningJob], pool: &Pool) -> Option<(usize, f64)> {
    let mut free_at = vec![now; pool.slots.len()];
    for running_job in running {
        free_at[running_job.slot] = running_job.end;
    }
    let end_times = free_at
        .iter()
        .zip(&pool.slots)
        .enumerate()
        .map(|(i, (start, slot))| (i, start + job.work_secs * slot.slowness));
    let (slot, end) = end_times.min_by(|(_, a), (_, b)| a.total_cmp(b))?;
    (free_at[slot] <= now).then_some((slot, end))
}

/// The waiting jobs, with separate lists for long and short jobs. Each entry is a sort key and a job. The lists are
/// sorted by descending key, so that the last job of a list starts first.
#[derive(Default)]
struct WaitQueue {
    short: Vec<(f64, Job)>,
    long: Vec<(f64, Job)>,
}

impl WaitQueue {
    fn list_for(&mut self, job: Job) -> &mut Vec<(f64, Job)> {
        if is_long(job) {
            &mut self.long
        } else {
            &mut self.short
        }
    }

    fn is_empty(&self) -> bool {
        self.short.is_empty() && self.long.is_empty()
    }

    fn insert(&mut self, key: f64, job: Job) {
        let list = self.list_for(job);
        let index = list.partition_point(|(other, _)| *other > key);
        list.insert(index, (key, job));
    }

    /// Returns the job to start next. If `allows_long_job` is false, considers only short jobs.
    fn peek(&self, allows_long_job: bool) -> Option<Job> {
        let short = self.short.last();
        let long = if allows_long_job {
            self.long.last()
        } else {
            None
        };
        let (_, job) = [short, long]
            .into_iter()
            .flatten()
            .min_by(|(a, _), (b, _)| a.total_cmp(b))?;
        Some(*job)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a job. If its work exceeds 50 s, it gets enough units to count as long.
    fn job(arrival: f64, work: f64) -> Job {
        Job {
            arrival,
            work_secs: work,
            units: if work > 50.0 { 11 } else { 1 },
        }
    }

    #[test]
    fn running_job_is_not_preempted() {
        let jobs = [job(0.0, 100.0), job(50.0, 10.0)];
        let slowdowns = simulate(&jobs, Pool::at_full_speed(1), Policy::ShortestFirst);
        assert_eq!(slowdowns, [1.0, 6.0]);
    }

    #[test]
    fn shortest_job_starts_first() {
        let jobs = [job(0.0, 10.0), job(1.0, 40.0), job(2.0, 20.0)];
        let run = |policy| simulate(&jobs, Pool::at_full_speed(1), policy);
        assert_eq!(run(Policy::ShortestFirst), [1.0, 28.0 / 20.0, 69.0 / 40.0]);
        let slowdowns = run(Policy::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 49.0 / 40.0, 68.0 / 20.0]);
    }

    #[test]
    fn aging_policy_reserves_slots_for_short_jobs() {
        let jobs = [job(0.0, 100.0), job(0.0, 100.0), job(10.0, 10.0)];
        // Long jobs may hold only one of the two slots, so the second long job waits.
        let slowdowns = simulate(&jobs, Pool::at_full_speed(2), Policy::Aging);
        assert_eq!(slowdowns, [1.0, 1.0, 2.0]);
    }

    #[test]
    fn job_waits_for_fast_slot_only_if_worthwhile() {
        // From time 0, one of the two slots is five times slower than the other.
        let pool = Pool::at_full_speed(2).with_speed_change(0.0, 5.0);
        let jobs = [job(0.0, 20.0), job(0.0, 10.0)];
        // The second job would take 50 s on the slow slot. It finishes sooner if it waits 20 s for the fast slot.
        let slowdowns = simulate(&jobs, pool.clone(), Policy::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 3.0]);
        // A shorter second job takes only 5 s on the slow slot, so it does not wait.
        let jobs = [job(0.0, 20.0), job(0.0, 1.0)];
        let slowdowns = simulate(&jobs, pool, Policy::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 1.0]);
    }
}
