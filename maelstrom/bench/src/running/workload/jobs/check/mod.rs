//! The jobs checker. It checks that every job ran exactly once and took at least its service time.
//!
//! At the end of a run, the workers report which jobs they executed. A killed worker forgets its jobs, so they do not
//! count as lost. The timing checks use only what is certain: a job that takes 20 ms and completed after 25 ms must
//! have been running from 5 ms to 20 ms.

mod central;
mod evidence;
mod ideal;
mod pool;
mod slots;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use self::evidence::{Faults, Job, Record};
use self::pool::Pool;
use self::slots::Execution;
use super::arrivals::Capacity;
use crate::chart::{Chart, Group, Series};
use crate::check::Figure;
use crate::check::findings::Findings;
use crate::edn::Value;
use crate::history::{History, quantile};
use crate::workload::Settings;
use crate::workload::findings::{Meanings, Report, analysis_by_report, optional};

/// The width of the intervals over which the chart averages a worker's utilization.
const CHART_STEP: Duration = Duration::from_millis(500);

const MEANINGS: Meanings = Meanings::of("jobs");

/// The result of the jobs checker.
#[derive(Clone, Debug)]
pub struct JobsAnalysis {
    report: Report,
    /// The sorted slowdowns of all jobs. An unanswered job counts as completing at the end of the run.
    slowdowns: Vec<f64>,
    /// The sorted slowdowns of the answered jobs.
    answered_slowdowns: Vec<f64>,
    /// The number of jobs that were unanswered or refused.
    unanswered: usize,
    /// The sorted slowdowns under the ideal scheduler.
    ideal: Vec<f64>,
    /// The p99 slowdown under the best central non-preemptive scheduler.
    central: Option<f64>,
    /// The slot utilization of each worker.
    used: BTreeMap<String, f64>,
}

/// Checks a history of the jobs workload.
pub(super) fn check(history: &History, settings: &Settings) -> JobsAnalysis {
    let record = Record::of(history);
    let faults = Faults::of(history);
    let capacities = capacities(settings);
    let mut found = Findings::default();
    found.add_malformed_replies(history);
    evidence::lost(&mut found, &record, &faults);
    evidence::repeated(&mut found, &record, &faults);
    evidence::refused(&mut found, &record);
    evidence::unanswered(&mut found, history);
    let runs = record.jobs.values();
    let runs: Vec<Execution<'_>> = runs
        .filter_map(|job| Execution::of(job, &capacities))
        .collect();
    slots::too_fast(&mut found, &runs);
    let answered: Vec<&Job<'_>> = record
        .jobs
        .values()
        .filter(|job| job.worker().is_some())
        .collect();
    let confirmed = answered.iter().any(|job| record.confirms(job));
    let end = record.jobs.values().map(Job::end).max().unwrap_or_default();
    let sorted = |jobs: &mut dyn Iterator<Item = &Job<'_>>| {
        let slowdowns = jobs.filter_map(|job| slowdown(job, end, &capacities, &faults));
        let mut slowdowns: Vec<f64> = slowdowns.collect();
        slowdowns.sort_by(f64::total_cmp);
        slowdowns
    };
    let slowdowns = sorted(&mut record.jobs.values());
    let answered_slowdowns = sorted(&mut answered.iter().copied());
    let untested = (!confirmed).then(|| {
        format!(
            "{} jobs were answered, but no worker confirmed running any of them, so \
             nothing was tested",
            answered_slowdowns.len()
        )
    });
    let arrivals = pool::arrivals(&record, &capacities);
    let pool = Pool::new(&capacities, &faults);
    let mut analysis = JobsAnalysis {
        report: Report::new(&found, untested, charts(&runs, &slowdowns)),
        central: central::slowdown_p99(&arrivals, &pool),
        ideal: ideal::slowdowns(&arrivals, pool),
        used: used(&runs, &capacities),
        unanswered: record.jobs.len() - answered.len(),
        slowdowns,
        answered_slowdowns,
    };
    let used = analysis.used.iter();
    let used = used.map(|(node, used)| (Value::from(node.as_str()), Value::from(*used)));
    analysis.report.extra_entries = vec![(Value::keyword("used"), Value::Map(used.collect()))];
    let repeated = record
        .executed
        .values()
        .filter(|workers| workers.values().sum::<u64>() > 1)
        .count();
    analysis.report.figures = vec![
        Figure::new("jobs", analysis.slowdowns.len() as f64),
        Figure::new("unanswered", analysis.unanswered() as f64),
        Figure::new("repeated-jobs", repeated as f64),
        optional("slowdown-median", analysis.slowdown(0.5)),
        optional("slowdown-p95", analysis.slowdown(0.95)),
        optional("slowdown-p99", analysis.slowdown(0.99)),
        optional("answered-slowdown-p99", analysis.answered_slowdown(0.99)),
        optional("ideal-slowdown-p99", analysis.ideal_slowdown(0.99)),
        optional("ratio-to-ideal", analysis.ratio_to_ideal()),
        optional("central-slowdown-p99", analysis.central_slowdown()),
        optional("ratio-to-central", analysis.ratio_to_central()),
    ];
    analysis
}

/// Returns the capacity of each node, by name.
fn capacities(settings: &Settings) -> BTreeMap<String, Capacity> {
    let nodes = settings.nodes.iter().enumerate();
    nodes
        .map(|(number, node)| (node.clone(), Capacity::of_node(number, settings)))
        .collect()
}

/// Returns a job's latency divided by its service time, at the speed of its worker when the job started. An unanswered
/// job is treated as waiting until the end of the run, and its service time is taken at full speed. Returns `None` if
/// the reply names an unknown worker or the job has no work.
fn slowdown(
    job: &Job<'_>,
    end: Duration,
    capacities: &BTreeMap<String, Capacity>,
    faults: &Faults,
) -> Option<f64> {
    let arrival = job.invocation.time;
    let (service, answer) = match job.worker() {
        Some(worker) => {
            let full_speed = capacities.get(worker)?.service_time(job.units);
            let slowness_factor = faults.slowness(worker, full_speed, arrival, job.end());
            (full_speed.mul_f64(slowness_factor), job.end())
        }
        None => (capacities.values().next()?.service_time(job.units), end),
    };
    let latency = answer.saturating_sub(arrival);
    (!service.is_zero()).then(|| (latency.as_secs_f64() / service.as_secs_f64()).max(1.0))
}

/// Returns each worker's utilization: the work of its answered jobs as a fraction of its capacity during the run.
fn used(runs: &[Execution<'_>], capacities: &BTreeMap<String, Capacity>) -> BTreeMap<String, f64> {
    let end = runs.iter().map(|run| run.to).max().unwrap_or_default();
    let unused = capacities.keys().map(|node| (node.clone(), 0.0));
    let mut used: BTreeMap<String, f64> = unused.collect();
    for run in runs {
        let available = run.slots as f64 * end.as_secs_f64();
        *used.entry(run.worker.to_owned()).or_default() += run.service.as_secs_f64() / available;
    }
    used
}

fn charts(runs: &[Execution<'_>], slowdowns: &[f64]) -> Vec<Chart> {
    let mut busy: BTreeMap<(&str, u64), BTreeMap<u128, f64>> = BTreeMap::new();
    let step = CHART_STEP.as_millis();
    for run in runs {
        let begin = run.to.saturating_sub(run.service);
        let (mut at, end) = (begin.as_millis(), run.to.as_millis());
        while at < end {
            let next = ((at / step + 1) * step).min(end);
            let share = (next - at) as f64 / step as f64;
            let steps = busy.entry((run.worker, run.slots)).or_default();
            *steps.entry(at / step).or_default() += share;
            at = next;
        }
    }
    let series = busy.into_iter().map(|((worker, slots), steps)| {
        let points = steps.into_iter().map(|(at, slots)| {
            let at = CHART_STEP.saturating_mul(u32::try_from(at).unwrap_or(u32::MAX));
            (at, slots)
        });
        Series {
            name: format!("{worker} ({slots} slots)"),
            points: points.collect(),
            stepped: true,
        }
    });
    vec![
        Chart::Lines {
            title: "Slots in use".to_owned(),
            unit: "slots".to_owned(),
            series: series.collect(),
            marks: Vec::new(),
        },
        Chart::Distribution {
            title: "Slowdown of jobs".to_owned(),
            unit: "times its own service time".to_owned(),
            groups: vec![Group {
                name: "all jobs".to_owned(),
                samples: slowdowns.to_vec(),
            }],
        },
    ]
}

analysis_by_report!(JobsAnalysis, requires_complete_run: "no-final-answer");

impl JobsAnalysis {
    /// Returns the quantile `share` of the slowdowns of all jobs.
    pub fn slowdown(&self, share: f64) -> Option<f64> {
        quantile(&self.slowdowns, share)
    }

    /// Returns the quantile `share` of the slowdowns of the answered jobs.
    ///
    /// No policy can answer a job while its entry node is down. This metric excludes such jobs, but also the jobs that
    /// a policy lost, so it is only meaningful together with [`unanswered`](JobsAnalysis::unanswered).
    pub fn answered_slowdown(&self, share: f64) -> Option<f64> {
        quantile(&self.answered_slowdowns, share)
    }

    /// Returns the quantile `share` of the slowdowns under the ideal scheduler.
    pub fn ideal_slowdown(&self, share: f64) -> Option<f64> {
        quantile(&self.ideal, share)
    }

    /// Returns the p99 slowdown under the best central non-preemptive scheduler.
    pub fn central_slowdown(&self) -> Option<f64> {
        self.central
    }

    /// Returns the p99 slowdown relative to the ideal scheduler.
    pub fn ratio_to_ideal(&self) -> Option<f64> {
        Some(self.slowdown(0.99)? / self.ideal_slowdown(0.99)?)
    }

    /// Returns the p99 slowdown relative to the best central non-preemptive scheduler.
    pub fn ratio_to_central(&self) -> Option<f64> {
        Some(self.slowdown(0.99)? / self.central_slowdown()?)
    }

    /// Returns the number of jobs that were unanswered or refused.
    pub fn unanswered(&self) -> usize {
        self.unanswered
    }

    /// Returns the fraction of each worker's capacity that answered jobs used.
    pub fn used(&self) -> &BTreeMap<String, f64> {
        &self.used
    }
}
