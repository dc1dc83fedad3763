//! Checks that no worker ran jobs faster than its capacity allows.

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::arrivals::Capacity;
use super::MEANINGS;
use super::evidence::Job;
use crate::check::findings::{Example, Findings, place};

/// The tolerance for timestamps that are taken slightly before or after their event.
const TOLERANCE: Duration = Duration::from_millis(2);

/// The lengths of the windows over which a worker's work is summed.
const WINDOWS: [Duration; 3] = [
    Duration::from_millis(500),
    Duration::from_secs(2),
    Duration::from_secs(8),
];

/// Reports jobs that took less than their service time, and workers that ran more concurrent jobs than they have slots.
pub(super) fn too_fast(found: &mut Findings, runs: &[Execution<'_>]) {
    let mut by_worker: BTreeMap<&str, Vec<&Execution<'_>>> = BTreeMap::new();
    let mut examples = Vec::new();
    for run in runs {
        let (job, worker, service) = (run.job, run.worker, run.service);
        let latency = run.to.saturating_sub(run.from);
        if latency + TOLERANCE < service {
            let text = format!(
                "job {} of {} units takes {} ms on {worker}, and was answered after {} ms ({})",
                job.id,
                job.units,
                service.as_millis(),
                latency.as_millis(),
                place(job.completion.unwrap_or(job.invocation))
            );
            examples.push(Example::new(text, [job.invocation.index]));
        }
        by_worker.entry(worker).or_default().push(run);
    }
    for (worker, runs) in &by_worker {
        let slots = runs[0].slots;
        examples.extend(too_many_concurrent_jobs(worker, runs, slots));
        examples.extend(too_much_work(worker, runs, slots));
    }
    MEANINGS.add(found, "too-fast", examples);
}

/// A job that a worker ran for `service` at some time between its arrival and its answer.
pub(super) struct Execution<'a> {
    job: &'a Job<'a>,
    pub worker: &'a str,
    /// The number of slots that the worker has.
    pub slots: u64,
    from: Duration,
    pub to: Duration,
    pub service: Duration,
}

impl<'a> Execution<'a> {
    /// Returns the job's execution, or `None` if no reply names a known worker.
    pub fn of(job: &'a Job<'a>, capacities: &BTreeMap<String, Capacity>) -> Option<Execution<'a>> {
        let worker = job.worker()?;
        let capacity = capacities.get(worker)?;
        Some(Execution {
            job,
            worker,
            slots: capacity.slots,
            from: job.invocation.time,
            to: job.end(),
            service: capacity.service_time(job.units),
        })
    }

    /// Returns the interval in which the job must have been running: from its latest start to its earliest end.
    fn certain_interval(&self) -> Option<(Duration, Duration)> {
        let latest_start = self.to.saturating_sub(self.service) + TOLERANCE;
        let earliest_end = (self.from + self.service).saturating_sub(TOLERANCE);
        (latest_start < earliest_end).then_some((latest_start, earliest_end))
    }
}

/// Finds a moment at which more jobs must have been running than the worker has slots.
fn too_many_concurrent_jobs(worker: &str, runs: &[&Execution<'_>], slots: u64) -> Option<Example> {
    let mut changes: Vec<(Duration, bool, usize)> = Vec::new();
    for (i, run) in runs.iter().enumerate() {
        if let Some((latest_start, earliest_end)) = run.certain_interval() {
            changes.push((latest_start, true, i));
            changes.push((earliest_end, false, i));
        }
    }
    changes.sort();
    let mut running: Vec<usize> = Vec::new();
    for (at, begins, i) in changes {
        if !begins {
            running.retain(|other| *other != i);
            continue;
        }
        running.push(i);
        if running.len() as u64 > slots {
            let jobs = || running.iter().map(|&i| runs[i].job);
            let operations: Vec<usize> = jobs().map(|job| job.invocation.index).collect();
            let jobs = jobs().map(|job| job.id).collect::<Vec<_>>().join(", ");
            let at = at.as_secs_f64();
            return Some(Example::new(
                format!("at {at:.3} s {worker} ran {jobs} at the same time, with {slots} slots"),
                operations,
            ));
        }
    }
    None
}

/// Finds a window in which the worker did more work than its slots allow.
fn too_much_work(worker: &str, runs: &[&Execution<'_>], slots: u64) -> Option<Example> {
    for window in WINDOWS {
        let step = window / 2;
        let mut work: BTreeMap<u128, Duration> = BTreeMap::new();
        for run in runs {
            // The windows that contain the whole execution: [k · step, k · step + window].
            let last = run.from.as_nanos() / step.as_nanos();
            let first = run
                .to
                .saturating_sub(window)
                .as_nanos()
                .div_ceil(step.as_nanos());
            for k in first..=last {
                *work.entry(k).or_default() += run.service;
            }
        }
        for (k, work) in work {
            let available = window.saturating_mul(u32::try_from(slots).unwrap_or(u32::MAX));
            if work > available + TOLERANCE.saturating_mul(slots as u32) {
                let from = step.as_secs_f64() * k as f64;
                return Some(Example::new(
                    format!(
                        "between {from:.3} s and {:.3} s {worker} did {} ms of work; its {slots} \
                         slots can do {} ms",
                        from + window.as_secs_f64(),
                        work.as_millis(),
                        available.as_millis()
                    ),
                    [],
                ));
            }
        }
    }
    None
}
