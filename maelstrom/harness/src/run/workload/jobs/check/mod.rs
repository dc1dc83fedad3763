//! The checker for the jobs workload. It checks that every job ran exactly once, and that every job took at least its
//! *service time*. The service time is how long a worker needs to run the job.
//!
//! At the end of a run, the workers report which jobs they executed. A worker that was killed has forgotten its earlier
//! jobs, so the checker does not count those jobs as lost when the report omits them.
//!
//! The checker also verifies that no worker exceeded its capacity. A worker has a fixed number of *slots*, and each
//! slot runs one job at a time. A job's exact start time is unknown, so this check uses only the interval in which the
//! job must have been running. For example, suppose that a client submits a 20 ms job at time 0, and gets the reply at
//! 25 ms. The job started at 5 ms at the latest, and ended at 20 ms at the earliest. It must therefore have been
//! running from 5 ms to 20 ms.

mod central;
mod evidence;
mod ideal;
mod pool;
mod slots;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use self::evidence::{Faults, Job, JobLog};
use self::pool::Pool;
use self::slots::Execution;
use super::arrivals::Capacity;
use crate::chart::{Chart, Group, Series};
use crate::edn::Value;
use crate::history::{History, quantile};
use crate::run::check::Figure;
use crate::run::check::findings::Findings;
use crate::run::workload::Settings;
use crate::run::workload::findings::{
    AnomalyCatalog, Report, impl_analysis_from_report, optional_metric,
};

/// The chart of slot usage averages its values over intervals of this length.
const CHART_BUCKET: Duration = Duration::from_millis(500);

const CATALOG: AnomalyCatalog = AnomalyCatalog::for_workload("jobs");

/// The result of the jobs checker.
#[derive(Clone, Debug)]
pub struct JobsAnalysis {
    report: Report,
    /// The slowdowns of all jobs, in ascending order. A job's *slowdown* is its latency divided by its service time. An
    /// unanswered job is treated as if it had completed at the end of the run.
    slowdowns: Vec<f64>,
    /// The sorted slowdowns of the answered jobs.
    answered_slowdowns: Vec<f64>,
    /// The number of jobs that were unanswered or refused.
    unanswered_count: usize,
    /// The sorted slowdowns under the ideal scheduler, a simulated baseline that can preempt jobs.
    ideal_slowdowns: Vec<f64>,
    /// The p99 slowdown under the best of several *central* schedulers. A central scheduler is a simulated baseline
    /// that controls all slots of the cluster but cannot preempt jobs.
    central_p99: Option<f64>,
    /// The slot utilization of each worker.
    utilization: BTreeMap<String, f64>,
}

/// Checks a history of the jobs workload.
pub(super) fn check(history: &History, settings: &Settings) -> JobsAnalysis {
    let log = JobLog::from_history(history);
    let faults = Faults::from_history(history);
    let capacities = capacities(settings);
    let mut findings = Findings::default();
    findings.add_malformed_replies(history);
    evidence::report_lost_jobs(&mut findings, &log, &faults);
    evidence::report_repeated_jobs(&mut findings, &log, &faults);
    evidence::report_refused_but_executed_jobs(&mut findings, &log);
    evidence::report_phantom_jobs(&mut findings, &log);
    evidence::report_missing_final_reports(&mut findings, history);
    let executions: Vec<Execution<'_>> = log
        .jobs
        .values()
        .filter_map(|job| Execution::from_job(job, &capacities))
        .collect();
    slots::report_capacity_violations(&mut findings, &executions);
    let answered_jobs: Vec<&Job<'_>> = log
        .jobs
        .values()
        .filter(|job| job.worker().is_some())
        .collect();
    let any_job_confirmed = answered_jobs.iter().any(|job| log.is_confirmed(job));
    let run_end = log.jobs.values().map(Job::end).max().unwrap_or_default();
    let sorted_slowdowns = |jobs: &mut dyn Iterator<Item = &Job<'_>>| {
        let mut slowdowns: Vec<f64> = jobs
            .filter_map(|job| slowdown(job, run_end, &capacities, &faults))
            .collect();
        slowdowns.sort_by(f64::total_cmp);
        slowdowns
    };
    let slowdowns = sorted_slowdowns(&mut log.jobs.values());
    let answered_slowdowns = sorted_slowdowns(&mut answered_jobs.iter().copied());
    let untested_reason = (!any_job_confirmed).then(|| {
        format!(
            "{} jobs were answered, but no worker confirmed running any of them, so \
             nothing was tested",
            answered_slowdowns.len()
        )
    });
    let arrivals = pool::arrivals(&log, &capacities);
    let pool = Pool::new(&capacities, &faults);
    let mut analysis = JobsAnalysis {
        report: Report::new(&findings, untested_reason, charts(&executions, &slowdowns)),
        central_p99: central::slowdown_p99(&arrivals, &pool),
        ideal_slowdowns: ideal::slowdowns(&arrivals, pool),
        utilization: utilization(&executions, &capacities),
        unanswered_count: log.jobs.len() - answered_jobs.len(),
        slowdowns,
        answered_slowdowns,
    };
    let utilization = analysis
        .utilization
        .iter()
        .map(|(node, utilization)| (Value::from(node.as_str()), Value::from(*utilization)));
    analysis.report.extra_entries =
        vec![(Value::keyword("used"), Value::Map(utilization.collect()))];
    analysis.report.metrics = metrics(&analysis, &log);
    analysis
}

fn metrics(analysis: &JobsAnalysis, log: &JobLog<'_>) -> Vec<Figure> {
    let repeated_count = log
        .execution_counts
        .values()
        .filter(|workers| workers.values().sum::<u64>() > 1)
        .count();
    vec![
        Figure::new("jobs", analysis.slowdowns.len() as f64),
        Figure::new("unanswered", analysis.unanswered() as f64),
        Figure::new("repeated-jobs", repeated_count as f64),
        optional_metric("slowdown-median", analysis.slowdown(0.5)),
        optional_metric("slowdown-p95", analysis.slowdown(0.95)),
        optional_metric("slowdown-p99", analysis.slowdown(0.99)),
        optional_metric("answered-slowdown-p99", analysis.answered_slowdown(0.99)),
        optional_metric("ideal-slowdown-p99", analysis.ideal_slowdown(0.99)),
        optional_metric("ratio-to-ideal", analysis.ratio_to_ideal()),
        optional_metric("central-slowdown-p99", analysis.central_slowdown()),
        optional_metric("ratio-to-central", analysis.ratio_to_central()),
    ]
}

/// Returns the capacity of each node, by name.
fn capacities(settings: &Settings) -> BTreeMap<String, Capacity> {
    settings
        .nodes
        .iter()
        .enumerate()
        .map(|(node_index, node)| (node.clone(), Capacity::of_node(node_index, settings)))
        .collect()
}

/// Returns a job's slowdown, which is its latency divided by its service time. Returns `None` if the reply to the job
/// names an unknown worker, or if the service time is zero.
///
/// The service time depends on how fast the worker was when the job started. An unanswered job is treated as if a
/// worker at full speed had completed it at the end of the run.
fn slowdown(
    job: &Job<'_>,
    run_end: Duration,
    capacities: &BTreeMap<String, Capacity>,
    faults: &Faults,
) -> Option<f64> {
    let arrival = job.invocation.time;
    let (service_time, completion_time) = match job.worker() {
        Some(worker) => {
            let time_at_full_speed = capacities.get(worker)?.service_time(job.units);
            let slowness_factor =
                faults.slowness_at_start(worker, time_at_full_speed, arrival, job.end());
            (time_at_full_speed.mul_f64(slowness_factor), job.end())
        }
        None => (capacities.values().next()?.service_time(job.units), run_end),
    };
    let latency = completion_time.saturating_sub(arrival);
    (!service_time.is_zero()).then(|| (latency.as_secs_f64() / service_time.as_secs_f64()).max(1.0))
}

/// Returns each worker's utilization: the total service time of its answered jobs, divided by the available time (the
/// number of slots times the duration of the run).
fn utilization(
    executions: &[Execution<'_>],
    capacities: &BTreeMap<String, Capacity>,
) -> BTreeMap<String, f64> {
    let end = executions
        .iter()
        .map(|execution| execution.end)
        .max()
        .unwrap_or_default();
    let zeros = capacities.keys().map(|node| (node.clone(), 0.0));
    let mut utilization: BTreeMap<String, f64> = zeros.collect();
    for execution in executions {
        let capacity_secs = execution.slots as f64 * end.as_secs_f64();
        *utilization.entry(execution.worker.to_owned()).or_default() +=
            execution.service_time.as_secs_f64() / capacity_secs;
    }
    utilization
}

fn charts(executions: &[Execution<'_>], slowdowns: &[f64]) -> Vec<Chart> {
    let slowdown_chart = Chart::Distribution {
        title: "Slowdown of jobs".to_owned(),
        unit: "times its own service time".to_owned(),
        groups: vec![Group {
            name: "all jobs".to_owned(),
            samples: slowdowns.to_vec(),
        }],
    };
    vec![slot_usage_chart(executions), slowdown_chart]
}

/// Returns a chart of each worker's mean number of busy slots in each `CHART_BUCKET`.
fn slot_usage_chart(executions: &[Execution<'_>]) -> Chart {
    // The outer key is a worker and its number of slots. The inner key is a bucket's index.
    let mut busy_slots: BTreeMap<(&str, u64), BTreeMap<u128, f64>> = BTreeMap::new();
    let bucket_ms = CHART_BUCKET.as_millis();
    for execution in executions {
        let start = execution.end.saturating_sub(execution.service_time);
        let mut time_ms = start.as_millis();
        let end = execution.end.as_millis();
        while time_ms < end {
            let segment_end = ((time_ms / bucket_ms + 1) * bucket_ms).min(end);
            let busy_fraction = (segment_end - time_ms) as f64 / bucket_ms as f64;
            let buckets = busy_slots
                .entry((execution.worker, execution.slots))
                .or_default();
            *buckets.entry(time_ms / bucket_ms).or_default() += busy_fraction;
            time_ms = segment_end;
        }
    }
    let series = busy_slots.into_iter().map(|((worker, slots), buckets)| {
        let points = buckets.into_iter().map(|(bucket, slots_in_use)| {
            let time = CHART_BUCKET.saturating_mul(u32::try_from(bucket).unwrap_or(u32::MAX));
            (time, slots_in_use)
        });
        Series {
            name: format!("{worker} ({slots} slots)"),
            points: points.collect(),
            stepped: true,
        }
    });
    Chart::Lines {
        title: "Slots in use".to_owned(),
        unit: "slots".to_owned(),
        series: series.collect(),
        marks: Vec::new(),
    }
}

// The anomaly `no-final-answer` means that a worker did not report which jobs it ran. That proves nothing if the run
// was interrupted.
impl_analysis_from_report!(JobsAnalysis, requires_complete_run: "no-final-answer");

impl JobsAnalysis {
    /// Returns the `q`-quantile of the slowdowns of all jobs.
    pub fn slowdown(&self, q: f64) -> Option<f64> {
        quantile(&self.slowdowns, q)
    }

    /// Returns the `q`-quantile of the slowdowns of the answered jobs.
    ///
    /// This metric leaves out all unanswered jobs. If a job's node goes down, no scheduling policy can answer that job.
    /// But a bad policy can lose jobs too, so also check [`unanswered`](JobsAnalysis::unanswered).
    pub fn answered_slowdown(&self, q: f64) -> Option<f64> {
        quantile(&self.answered_slowdowns, q)
    }

    /// Returns the `q`-quantile of the slowdowns under the ideal scheduler.
    pub fn ideal_slowdown(&self, q: f64) -> Option<f64> {
        quantile(&self.ideal_slowdowns, q)
    }

    /// Returns the p99 slowdown under the best central non-preemptive scheduler.
    pub fn central_slowdown(&self) -> Option<f64> {
        self.central_p99
    }

    /// Returns the run's p99 slowdown divided by the p99 slowdown under the ideal scheduler.
    pub fn ratio_to_ideal(&self) -> Option<f64> {
        Some(self.slowdown(0.99)? / self.ideal_slowdown(0.99)?)
    }

    /// Returns the run's p99 slowdown divided by the p99 slowdown under the best central non-preemptive scheduler.
    pub fn ratio_to_central(&self) -> Option<f64> {
        Some(self.slowdown(0.99)? / self.central_slowdown()?)
    }

    /// Returns the number of jobs that were unanswered or refused.
    pub fn unanswered(&self) -> usize {
        self.unanswered_count
    }

    /// Returns each worker's utilization: the fraction of its capacity that was spent on answered jobs.
    pub fn utilization(&self) -> &BTreeMap<String, f64> {
        &self.utilization
    }
}
