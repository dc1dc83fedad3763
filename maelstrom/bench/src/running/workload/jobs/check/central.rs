//! Central, non-preemptive schedulers. They differ from the ideal scheduler in that a started job keeps its slot, as it
//! does on the workers.
//!
//! These schedulers know the size of each arriving job and the speed of each worker, have all slots of the cluster in
//! one pool, and move jobs instantly. A job starts on the fastest free slot, or waits for a busy slot on which it would
//! finish sooner. No queue order minimizes the p99 slowdown at every load, so the checker uses the best result of these
//! three:
//!
//! - first come, first served
//! - shortest job first
//! - by arrival time plus 32 times the work, with at most 40% of the slots for jobs of more than ten units
//!
//! The gap between the best result and the ideal scheduler shows the benefit of preemption.

use super::pool::{Job, Pool, first};
use crate::history::quantile;

/// A job with more units than this is long.
const LONG_UNITS: u64 = 10;

/// The fraction of slots that long jobs may use, if the rule limits them.
const LONG_SHARE: f64 = 0.4;

/// The weight of a job's work, relative to its arrival time, in the queue order.
const AGING: f64 = 32.0;

/// The order in which waiting jobs start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    FirstComeFirstServed,
    ShortestFirst,
    /// Orders jobs by arrival time plus weighted work, and limits the slots for long jobs.
    Aged,
}

impl Rule {
    fn key(self, job: Job) -> f64 {
        match self {
            Rule::FirstComeFirstServed => job.arrival,
            Rule::ShortestFirst => job.work,
            Rule::Aged => job.arrival + AGING * job.work,
        }
    }

    fn long_slots(self, slots: usize) -> usize {
        match self {
            Rule::Aged => ((slots as f64 * LONG_SHARE).ceil() as usize).max(1),
            _ => slots,
        }
    }
}

/// A job that has begun.
struct Running {
    slot: usize,
    end: f64,
    is_long: bool,
}

/// Returns the p99 slowdown under the best rule. `jobs` must be in arrival order.
pub(super) fn slowdown_p99(jobs: &[Job], pool: &Pool) -> Option<f64> {
    let rules = [Rule::FirstComeFirstServed, Rule::ShortestFirst, Rule::Aged];
    let p99 = |rule| {
        let mut slowdowns = simulate(jobs, pool.clone(), rule);
        slowdowns.sort_by(f64::total_cmp);
        quantile(&slowdowns, 0.99)
    };
    rules.into_iter().filter_map(p99).min_by(f64::total_cmp)
}

/// Runs the jobs and returns their slowdowns in start order.
fn simulate(jobs: &[Job], mut pool: Pool, rule: Rule) -> Vec<f64> {
    let mut slowdowns = Vec::with_capacity(jobs.len());
    let mut waiting = Waiting::default();
    let mut running: Vec<Running> = Vec::new();
    let mut next = 0;
    loop {
        let ends = running.iter().map(|run| Some(run.end));
        let arrival = jobs.get(next).map(|job| job.arrival);
        // A speed change is an event only while jobs are waiting, because they may be waiting for a slow worker to
        // recover.
        let change = pool.next_change().filter(|_| !waiting.is_empty());
        let Some(now) = first(ends.chain([arrival, change])) else {
            return slowdowns;
        };
        pool.advance_to(now);
        running.retain(|run| run.end > now);
        while let Some(&job) = jobs.get(next).filter(|job| job.arrival <= now) {
            waiting.insert(rule.key(job), job);
            next += 1;
        }
        loop {
            let long = running.iter().filter(|run| run.is_long).count();
            let may_be_long = long < rule.long_slots(pool.slots.len());
            let Some((job, is_long)) = waiting.first(may_be_long) else {
                break;
            };
            let Some((slot, end)) = choose_slot(job, now, &running, &pool) else {
                break;
            };
            waiting.list(is_long).pop();
            running.push(Running { slot, end, is_long });
            let service = job.work * pool.slots[slot].slowness;
            slowdowns.push((end - job.arrival) / service);
        }
    }
}

/// Returns the free slot on which the job finishes first, and the finish time. Returns `None` if no slot is free or the
/// job would finish sooner on a busy slot.
fn choose_slot(job: Job, now: f64, running: &[Running], pool: &Pool) -> Option<(usize, f64)> {
    let mut free_at = vec![now; pool.slots.len()];
    for run in running {
        free_at[run.slot] = run.end;
    }
    let ends = free_at.iter().zip(&pool.slots).enumerate();
    let ends = ends.map(|(i, (at, slot))| (i, at + job.work * slot.slowness));
    let (slot, end) = ends.min_by(|(_, a), (_, b)| a.total_cmp(b))?;
    (free_at[slot] <= now).then_some((slot, end))
}

/// The waiting jobs, with separate lists for long and short jobs. Each list is sorted in reverse, so that its last job
/// starts next.
#[derive(Default)]
struct Waiting {
    short: Vec<(f64, Job)>,
    long: Vec<(f64, Job)>,
}

impl Waiting {
    fn list(&mut self, is_long: bool) -> &mut Vec<(f64, Job)> {
        match is_long {
            true => &mut self.long,
            false => &mut self.short,
        }
    }

    fn is_empty(&self) -> bool {
        self.short.is_empty() && self.long.is_empty()
    }

    fn insert(&mut self, key: f64, job: Job) {
        let list = self.list(job.units > LONG_UNITS);
        let index = list.partition_point(|(other, _)| *other > key);
        list.insert(index, (key, job));
    }

    /// Returns the job to start next, and whether it is long.
    fn first(&self, may_be_long: bool) -> Option<(Job, bool)> {
        let short = self.short.last().map(|entry| (entry, false));
        let long = self.long.last().filter(|_| may_be_long);
        let long = long.map(|entry| (entry, true));
        let first = short.into_iter().chain(long);
        let first = first.min_by(|((a, _), _), ((b, _), _)| a.total_cmp(b));
        first.map(|((_, job), is_long)| (*job, is_long))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job(arrival: f64, work: f64) -> Job {
        Job {
            arrival,
            work,
            units: if work > 50.0 { 11 } else { 1 },
        }
    }

    #[test]
    fn job_that_has_begun_keeps_its_slot() {
        let jobs = [job(0.0, 100.0), job(50.0, 10.0)];
        let slowdowns = simulate(&jobs, Pool::at_full_speed(1), Rule::ShortestFirst);
        assert_eq!(slowdowns, [1.0, 6.0]);
    }

    #[test]
    fn shortest_job_begins_first() {
        let jobs = [job(0.0, 10.0), job(1.0, 40.0), job(2.0, 20.0)];
        let run = |rule| simulate(&jobs, Pool::at_full_speed(1), rule);
        assert_eq!(run(Rule::ShortestFirst), [1.0, 28.0 / 20.0, 69.0 / 40.0]);
        let slowdowns = run(Rule::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 49.0 / 40.0, 68.0 / 20.0]);
    }

    #[test]
    fn long_jobs_leave_slots_to_short_ones() {
        let jobs = [job(0.0, 100.0), job(0.0, 100.0), job(10.0, 10.0)];
        // Long jobs may hold only one of the two slots, so the second long job waits.
        let slowdowns = simulate(&jobs, Pool::at_full_speed(2), Rule::Aged);
        assert_eq!(slowdowns, [1.0, 1.0, 2.0]);
    }

    #[test]
    fn job_waits_for_a_fast_slot_if_it_ends_sooner_there() {
        let pool = Pool::at_full_speed(2).with_change(0.0, 5.0);
        let jobs = [job(0.0, 20.0), job(0.0, 10.0)];
        // On the slow slot the second job would take 50 s.
        let slowdowns = simulate(&jobs, pool.clone(), Rule::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 3.0]);
        // This second job takes only 5 s on the slow slot, so it does not wait 20 s for the fast slot.
        let jobs = [job(0.0, 20.0), job(0.0, 1.0)];
        let slowdowns = simulate(&jobs, pool, Rule::FirstComeFirstServed);
        assert_eq!(slowdowns, [1.0, 1.0]);
    }
}
