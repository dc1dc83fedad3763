//! Checks that no worker ran jobs faster than its capacity allows.
//!
//! A *worker* is a node that runs jobs. It has a fixed number of *slots*, and each slot runs one job at a time. A job's
//! *service time* is how long the worker needs to run that job.

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::arrivals::Capacity;
use super::CATALOG;
use super::evidence::Job;
use crate::run::check::findings::{Example, Findings, cite_without_process};

/// The allowed error in a timestamp. A timestamp may be taken slightly before or after the event that it records.
const TOLERANCE: Duration = Duration::from_millis(2);

/// The lengths of the time windows that `find_excess_work` examines.
const WINDOW_LENGTHS: [Duration; 3] = [
    Duration::from_millis(500),
    Duration::from_secs(2),
    Duration::from_secs(8),
];

/// Reports jobs that finished in less than their service time. Also reports workers that would have needed more slots
/// than they have.
pub(super) fn report_capacity_violations(findings: &mut Findings, executions: &[Execution<'_>]) {
    let mut by_worker: BTreeMap<&str, Vec<&Execution<'_>>> = BTreeMap::new();
    let mut examples = Vec::new();
    for execution in executions {
        if let Some(example) = find_early_reply(execution) {
            examples.push(example);
        }
        by_worker
            .entry(execution.worker)
            .or_default()
            .push(execution);
    }
    for (worker, executions) in &by_worker {
        let slots = executions[0].slots;
        examples.extend(find_excess_concurrency(worker, executions, slots));
        examples.extend(find_excess_work(worker, executions, slots));
    }
    CATALOG.report(findings, "too-fast", examples);
}

/// One execution of a job. The job ran for `service_time`, sometime between its `arrival` and its `end` (the time of
/// the reply). The exact start time is unknown.
pub(super) struct Execution<'a> {
    job: &'a Job<'a>,
    pub worker: &'a str,
    /// The number of slots that the worker has.
    pub slots: u64,
    arrival: Duration,
    pub end: Duration,
    pub service_time: Duration,
}

impl<'a> Execution<'a> {
    /// Returns the job's execution. Returns `None` if the job has no reply, or if the reply names an unknown worker.
    pub(super) fn from_job(
        job: &'a Job<'a>,
        capacities: &BTreeMap<String, Capacity>,
    ) -> Option<Execution<'a>> {
        let worker = job.worker()?;
        let capacity = capacities.get(worker)?;
        Some(Execution {
            job,
            worker,
            slots: capacity.slots,
            arrival: job.invocation.time,
            end: job.end(),
            service_time: capacity.service_time(job.units),
        })
    }

    /// Returns the interval during which the job was certainly running, from its latest possible start to its earliest
    /// possible end. Returns `None` if that interval is empty.
    fn guaranteed_running_interval(&self) -> Option<(Duration, Duration)> {
        let latest_start = self.end.saturating_sub(self.service_time) + TOLERANCE;
        let earliest_end = (self.arrival + self.service_time).saturating_sub(TOLERANCE);
        (latest_start < earliest_end).then_some((latest_start, earliest_end))
    }
}

/// Returns an example if the job was answered in less than its service time.
fn find_early_reply(execution: &Execution<'_>) -> Option<Example> {
    let Execution {
        job,
        worker,
        service_time,
        ..
    } = *execution;
    let latency = execution.end.saturating_sub(execution.arrival);
    if latency + TOLERANCE >= service_time {
        return None;
    }
    let text = format!(
        "job {} of {} units takes {} ms on {worker}, and was answered after {} ms ({})",
        job.id,
        job.units,
        service_time.as_millis(),
        latency.as_millis(),
        cite_without_process(job.completion.unwrap_or(job.invocation))
    );
    Some(Example::new(text, [job.invocation.index]))
}

/// One end of the interval in which a job was certainly running. At equal times, `End` sorts first,
/// so that intervals that only touch do not overlap.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Boundary {
    End,
    Start,
}

/// Finds a moment at which the worker was certainly running more jobs than it has slots.
fn find_excess_concurrency(
    worker: &str,
    executions: &[&Execution<'_>],
    slots: u64,
) -> Option<Example> {
    let mut events = Vec::new();
    for (i, execution) in executions.iter().enumerate() {
        if let Some((latest_start, earliest_end)) = execution.guaranteed_running_interval() {
            events.push((latest_start, Boundary::Start, i));
            events.push((earliest_end, Boundary::End, i));
        }
    }
    events.sort();
    let mut running: Vec<usize> = Vec::new();
    for (_, boundary, i) in events {
        if boundary == Boundary::End {
            running.retain(|other| *other != i);
            continue;
        }
        running.push(i);
        if running.len() as u64 > slots {
            let jobs = || running.iter().map(|&i| executions[i].job);
            let operations: Vec<usize> = jobs().map(|job| job.invocation.index).collect();
            let ids = jobs().map(|job| job.id).collect::<Vec<_>>().join(", ");
            // The moment is inferred, and no message has its time, so the text does not name it.
            return Some(Example::new(
                format!("{worker} ran {ids} at the same time, with {slots} slots"),
                operations,
            ));
        }
    }
    None
}

/// Finds a time window in which the worker did more work than its slots allow. The *work* in a window is the total
/// service time of the jobs that both arrived and ended within that window.
fn find_excess_work(worker: &str, executions: &[&Execution<'_>], slots: u64) -> Option<Example> {
    for window in WINDOW_LENGTHS {
        let step = window / 2;
        let mut work: BTreeMap<u128, Duration> = BTreeMap::new();
        for execution in executions {
            // Window `k` covers `[k * step, k * step + window]`. Find the windows that contain both the job's arrival
            // and its reply.
            let last_window = execution.arrival.as_nanos() / step.as_nanos();
            let first_window = execution
                .end
                .saturating_sub(window)
                .as_nanos()
                .div_ceil(step.as_nanos());
            for k in first_window..=last_window {
                *work.entry(k).or_default() += execution.service_time;
            }
        }
        for (k, work) in work {
            let max_work = window.saturating_mul(u32::try_from(slots).unwrap_or(u32::MAX));
            if work > max_work + TOLERANCE.saturating_mul(slots as u32) {
                let start_secs = step.as_secs_f64() * k as f64;
                return Some(Example::new(
                    format!(
                        "between {start_secs:.3} s and {:.3} s {worker} did {} ms of work; its {slots} \
                         slots can do {} ms",
                        start_secs + window.as_secs_f64(),
                        work.as_millis(),
                        max_work.as_millis()
                    ),
                    [],
                ));
            }
        }
    }
    None
}
