//! The ideal scheduler, which is the baseline for the nodes' policies.
//!
//! This scheduler knows the size of each arriving job and the speed of each worker. It has all slots of the cluster in
//! one pool, moves jobs instantly, and can preempt and resume them. It always runs the jobs with the least remaining
//! work, the shortest on the fastest slot (shortest remaining processing time, SRPT; Schrage 1968).
//!
//! On a single server, SRPT minimizes the mean response time. The nodes have fewer options: they must place a job
//! without knowing future arrivals, cannot preempt it, and need messages for everything. The slowdowns of SRPT are
//! therefore a lower bound in practice, although not provably for every percentile.

use super::pool::{Job, Pool, first};

/// Remaining work below this threshold is floating-point rounding error and counts as zero.
const NO_WORK: f64 = 1e-9;

/// A job that has not ended.
struct Active {
    job: usize,
    /// The remaining work.
    remaining: f64,
}

/// Returns the sorted slowdowns of `jobs`, which must be in arrival order.
pub(super) fn slowdowns(jobs: &[Job], pool: Pool) -> Vec<f64> {
    let mut slowdowns = simulate(jobs, pool);
    slowdowns.sort_by(f64::total_cmp);
    slowdowns
}

/// Runs the jobs and returns their slowdowns in completion order. As with the real nodes, a slowdown is relative to the
/// service time at the speed of the job's slot when the job started.
fn simulate(jobs: &[Job], mut pool: Pool) -> Vec<f64> {
    // Sorted by remaining work. The running jobs come first.
    let mut active: Vec<Active> = Vec::new();
    let mut began_at_slowness: Vec<Option<f64>> = vec![None; jobs.len()];
    let mut slowdowns = Vec::with_capacity(jobs.len());
    let (mut now, mut next) = (0.0, 0);
    loop {
        pool.slots.sort_by(|a, b| a.slowness.total_cmp(&b.slowness));
        for (run, slot) in active.iter().zip(&pool.slots) {
            began_at_slowness[run.job].get_or_insert(slot.slowness);
        }
        let running = active.iter().zip(&pool.slots);
        let end = running.map(|(run, slot)| Some(now + run.remaining * slot.slowness));
        let arrival = jobs.get(next).map(|job| job.arrival);
        let Some(event) = first(end.chain([arrival])) else {
            return slowdowns;
        };
        let event = first([Some(event), pool.next_change()]).expect("there is an event");
        for (run, slot) in active.iter_mut().zip(&pool.slots) {
            run.remaining -= (event - now) / slot.slowness;
        }
        now = event;
        pool.advance_to(now);
        active.retain(|run| {
            let has_ended = run.remaining <= NO_WORK.max(now * f64::EPSILON);
            if has_ended {
                let Job { arrival, work, .. } = jobs[run.job];
                let slowness = began_at_slowness[run.job].unwrap_or(1.0);
                let slowdown = (now - arrival) / (work * slowness);
                slowdowns.push(slowdown.max(1.0));
            }
            !has_ended
        });
        // Slots of different speeds can reorder the running jobs.
        active.sort_by(|a, b| a.remaining.total_cmp(&b.remaining));
        while let Some(job) = jobs.get(next).filter(|job| job.arrival <= now) {
            let shorter = active.partition_point(|other| other.remaining <= job.work);
            let remaining = job.work;
            active.insert(
                shorter,
                Active {
                    job: next,
                    remaining,
                },
            );
            next += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn jobs<const N: usize>(jobs: [(f64, f64); N]) -> [Job; N] {
        jobs.map(|(arrival, work)| Job {
            arrival,
            work,
            units: 1,
        })
    }

    #[test]
    fn jobs_that_find_a_free_slot_are_not_slowed_down() {
        let jobs = jobs([(0.0, 10.0), (5.0, 10.0), (20.0, 10.0)]);
        assert_eq!(simulate(&jobs, Pool::at_full_speed(2)), [1.0, 1.0, 1.0]);
    }

    #[test]
    fn short_job_interrupts_a_long_one() {
        // The short job preempts the long job, which therefore takes 110 s instead of 100 s.
        let jobs = jobs([(0.0, 100.0), (50.0, 10.0)]);
        assert_eq!(simulate(&jobs, Pool::at_full_speed(1)), [1.0, 1.1]);
    }

    #[test]
    fn waiting_jobs_run_in_order_of_remaining_work() {
        let jobs = jobs([(0.0, 10.0), (1.0, 30.0), (2.0, 20.0)]);
        let slowdowns = simulate(&jobs, Pool::at_full_speed(1));
        assert_eq!(slowdowns, [1.0, 28.0 / 20.0, 59.0 / 30.0]);
    }

    #[test]
    fn slow_slot_runs_the_job_with_the_most_remaining_work() {
        let pool = Pool::at_full_speed(2)
            .with_change(0.0, 5.0)
            .with_change(10.0, 1.0);
        let jobs = jobs([(0.0, 20.0), (0.0, 10.0)]);
        // The long job ends after 28 s, sooner than the 100 s that it takes on the slot where it began.
        assert_eq!(simulate(&jobs, pool), [1.0, 1.0]);
    }
}
