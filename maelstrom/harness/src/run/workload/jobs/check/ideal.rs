//! Simulates an ideal scheduler. The checker uses it as a baseline for the scheduling policy of the real nodes.
//!
//! Each worker has a number of *slots*, and each slot runs one job at a time. A slot's *slowness* multiplies the time
//! that a job needs: 1 is full speed, and 2 is half speed.
//!
//! A job's *service time* is how long the job would take if it ran without interruption on the slot where it started.
//! Its *slowdown* is its latency divided by its service time.
//!
//! The ideal scheduler knows the size of each arriving job and the speed of each worker. It manages all slots of the
//! cluster as one pool, and can preempt, move and resume jobs instantly. It always runs the jobs with the least
//! remaining work, and gives the fastest slot to the shortest job. This policy is called shortest remaining processing
//! time (SRPT; Schrage 1968).
//!
//! On a single server, SRPT minimizes the mean latency. Real nodes are unlikely to do better, because they cannot
//! foresee arrivals, cannot preempt a job, and must coordinate through messages. The slowdowns under SRPT therefore
//! serve as a lower bound. This bound holds in practice, but is not guaranteed at every percentile.

use super::pool::{Job, Pool, earliest};

/// The tolerance for rounding errors, in seconds. A job counts as finished once its remaining work is within this
/// tolerance.
const WORK_EPSILON: f64 = 1e-9;

/// A job that has arrived but has not finished.
struct ActiveJob {
    job_index: usize,
    /// The remaining work, in seconds at full speed.
    remaining_work: f64,
}

/// Returns the slowdowns of the jobs in ascending order. `jobs` must be sorted by arrival time.
pub(super) fn slowdowns(jobs: &[Job], pool: Pool) -> Vec<f64> {
    let mut slowdowns = simulate(jobs, pool);
    slowdowns.sort_by(f64::total_cmp);
    slowdowns
}

/// Returns the next time at which a job ends, a job arrives or a worker's speed changes. Returns
/// `None` once no job is running and none will arrive.
fn next_event_time(
    now: f64,
    active_jobs: &[ActiveJob],
    next_job: Option<&Job>,
    pool: &Pool,
) -> Option<f64> {
    let end_times = active_jobs
        .iter()
        .zip(&pool.slots)
        .map(|(active_job, slot)| Some(now + active_job.remaining_work * slot.slowness));
    let arrival = next_job.map(|job| job.arrival);
    let job_event = earliest(end_times.chain([arrival]))?;
    earliest([Some(job_event), pool.next_speed_change()])
}

/// Runs the jobs and returns their slowdowns in completion order. A job's service time depends only on the speed at
/// which the job starts to run. The checker uses the same definition for the real nodes.
fn simulate(jobs: &[Job], mut pool: Pool) -> Vec<f64> {
    // The active jobs are sorted by remaining work, and the slots from fastest to slowest. The job at index `i` runs on
    // slot `i`, and the jobs beyond the last slot wait.
    let mut active_jobs: Vec<ActiveJob> = Vec::new();
    let mut initial_slowness: Vec<Option<f64>> = vec![None; jobs.len()];
    let mut slowdowns = Vec::with_capacity(jobs.len());
    let mut now = 0.0;
    let mut next_job = 0;
    loop {
        pool.slots.sort_by(|a, b| a.slowness.total_cmp(&b.slowness));
        for (active_job, slot) in active_jobs.iter().zip(&pool.slots) {
            initial_slowness[active_job.job_index].get_or_insert(slot.slowness);
        }
        let Some(event_time) = next_event_time(now, &active_jobs, jobs.get(next_job), &pool) else {
            return slowdowns;
        };
        for (active_job, slot) in active_jobs.iter_mut().zip(&pool.slots) {
            active_job.remaining_work -= (event_time - now) / slot.slowness;
        }
        now = event_time;
        pool.advance_to(now);
        // Rounding errors grow with `now`, so the tolerance grows too.
        let tolerance = WORK_EPSILON.max(now * f64::EPSILON);
        for ended in active_jobs.extract_if(.., |job| job.remaining_work <= tolerance) {
            let job = jobs[ended.job_index];
            let slowness = initial_slowness[ended.job_index].unwrap_or(1.0);
            let slowdown = (now - job.arrival) / (job.work_secs * slowness);
            slowdowns.push(slowdown.max(1.0));
        }
        // Sort again, because a job on a fast slot can overtake a job on a slow slot.
        active_jobs.sort_by(|a, b| a.remaining_work.total_cmp(&b.remaining_work));
        while let Some(job) = jobs.get(next_job).filter(|job| job.arrival <= now) {
            let insert_index =
                active_jobs.partition_point(|other| other.remaining_work <= job.work_secs);
            let remaining_work = job.work_secs;
            active_jobs.insert(
                insert_index,
                ActiveJob {
                    job_index: next_job,
                    remaining_work,
                },
            );
            next_job += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds jobs from `(arrival time, work)` pairs, in seconds.
    fn jobs<const N: usize>(jobs: [(f64, f64); N]) -> [Job; N] {
        jobs.map(|(arrival, work)| Job {
            arrival,
            work_secs: work,
            units: 1,
        })
    }

    #[test]
    fn no_slowdown_while_slots_are_free() {
        let jobs = jobs([(0.0, 10.0), (5.0, 10.0), (20.0, 10.0)]);
        assert_eq!(simulate(&jobs, Pool::at_full_speed(2)), [1.0, 1.0, 1.0]);
    }

    #[test]
    fn short_job_preempts_long_job() {
        // The short job preempts the long job, which therefore takes 110 s instead of 100 s.
        let jobs = jobs([(0.0, 100.0), (50.0, 10.0)]);
        assert_eq!(simulate(&jobs, Pool::at_full_speed(1)), [1.0, 1.1]);
    }

    #[test]
    fn waiting_jobs_run_in_order_of_remaining_work() {
        let jobs = jobs([(0.0, 10.0), (1.0, 30.0), (2.0, 20.0)]);
        let slowdowns = simulate(&jobs, Pool::at_full_speed(1));
        // The first job ends at 10 s, the third at 30 s, and the second at 60 s. The slowdowns are in that order.
        assert_eq!(slowdowns, [1.0, 28.0 / 20.0, 59.0 / 30.0]);
    }

    #[test]
    fn longest_job_gets_the_slow_slot() {
        // One of the two slots has a slowness of 5 from the start, and returns to full speed after 10 s.
        let pool = Pool::at_full_speed(2)
            .with_speed_change(0.0, 5.0)
            .with_speed_change(10.0, 1.0);
        let jobs = jobs([(0.0, 20.0), (0.0, 10.0)]);
        // The long job starts on the slow slot, so its service time is 5 × 20 s = 100 s. The slot recovers at 10 s, and
        // the job ends at 28 s. Its slowdown of 0.28 is raised to the minimum, which is 1.
        assert_eq!(simulate(&jobs, pool), [1.0, 1.0]);
    }
}
