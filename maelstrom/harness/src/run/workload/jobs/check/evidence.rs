//! Checks the clients' jobs against the workers' *final reports*. Every node is a worker, and its final report lists
//! the jobs that it executed. The checks take faults into account.

use std::collections::BTreeMap;
use std::time::Duration;

use super::CATALOG;
use crate::cluster::trace::{FaultInterval, fault_intervals};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::run::check::findings::{Example, Findings, cite_without_process};
use crate::run::workload::findings::{
    integer_field, single_operation_example, string_field, unanswered_requests,
};

/// A job that a client sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Job<'a> {
    pub id: &'a str,
    /// The job's size, in units of work.
    pub units: u64,
    pub invocation: &'a Operation,
    pub completion: Option<&'a Operation>,
}

impl<'a> Job<'a> {
    /// Returns the worker that ran the job, according to the reply. Returns `None` if there was no successful reply.
    pub(super) fn worker(&self) -> Option<&'a str> {
        let completion = self
            .completion
            .filter(|completion| completion.kind == Kind::Ok)?;
        completion.value.get("worker")?.as_str()
    }

    /// Returns whether the node replied with a definite error.
    fn was_refused(&self) -> bool {
        self.completion
            .is_some_and(|completion| completion.kind == Kind::Fail)
    }

    /// Returns the job's completion time, or its invocation time if it never completed.
    pub(super) fn end(&self) -> Duration {
        self.completion.unwrap_or(self.invocation).time
    }
}

/// The jobs that clients sent and the jobs that workers executed.
#[derive(Clone, Debug, Default)]
pub(super) struct JobLog<'a> {
    pub jobs: BTreeMap<&'a str, Job<'a>>,
    /// The number of completed executions, by job and worker.
    pub execution_counts: BTreeMap<&'a str, BTreeMap<&'a str, u64>>,
    /// Each worker's final report, which is its reply to the `executed` request. Workers that did not reply are
    /// absent.
    pub final_reports: BTreeMap<&'a str, &'a Operation>,
}

impl<'a> JobLog<'a> {
    pub(super) fn from_history(history: &'a History) -> JobLog<'a> {
        let mut log = JobLog::default();
        for (invocation, completion) in history.pairs() {
            let value = &invocation.value;
            match &*invocation.f {
                "job" => {
                    let job = Job {
                        id: string_field(value, "job"),
                        units: u64::try_from(integer_field(value, "units")).unwrap_or(0),
                        invocation,
                        completion,
                    };
                    // Record only a job's first attempt, because a retry merely gets the cached result. If the first
                    // attempt was refused, record the retry instead.
                    let first_attempt = log.jobs.entry(job.id).or_insert(job);
                    if first_attempt.was_refused() {
                        *first_attempt = job;
                    }
                }
                "executed" => {
                    if let Some(reply) = completion.filter(|completion| completion.kind == Kind::Ok)
                    {
                        log.add_final_report(string_field(value, "node"), reply);
                    }
                }
                _ => {}
            }
        }
        log
    }

    /// Returns whether the job's reply names a worker, and that worker's final report lists the job.
    pub(super) fn is_confirmed(&self, job: &Job<'_>) -> bool {
        let (Some(worker), Some(executors)) = (job.worker(), self.execution_counts.get(job.id))
        else {
            return false;
        };
        executors.contains_key(worker)
    }

    fn add_final_report(&mut self, node: &'a str, reply: &'a Operation) {
        self.final_reports.insert(node, reply);
        let jobs = reply.value.get("jobs").and_then(Value::as_seq);
        for entry in jobs.unwrap_or_default() {
            if let Some([job, count]) = entry.as_seq()
                && let (Some(job), Some(count)) = (job.as_str(), count.as_int())
                && count > 0
            {
                let counts_by_worker = self.execution_counts.entry(job).or_default();
                *counts_by_worker.entry(node).or_default() += count as u64;
            }
        }
    }
}

/// How long delayed messages can remain in flight after a delay fault has ended.
const MAX_MESSAGE_DELAY: Duration = Duration::from_secs(2);

/// The faults of a run, which can explain lost or repeated jobs.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    intervals: Vec<FaultInterval>,
}

impl Faults {
    pub(super) fn from_history(history: &History) -> Faults {
        Faults {
            intervals: fault_intervals(history),
        }
    }

    /// Returns whether a fault affected the node between `from` and `to`. A fault that delays messages is considered
    /// active until those messages have arrived.
    fn affected_between(&self, node: &str, from: Duration, to: Duration) -> bool {
        self.intervals.iter().any(|fault| {
            let delay = match &*fault.name {
                "delays" | "latency spike" => MAX_MESSAGE_DELAY,
                _ => Duration::ZERO,
            };
            fault.affects(node) && fault.overlaps(from.saturating_sub(delay), to)
        })
    }

    /// Returns whether the node was killed after `from`. A killed node forgets which jobs it has executed.
    fn was_killed_since(&self, node: &str, from: Duration) -> bool {
        let mut kills = self.intervals.iter().filter(|fault| fault.name == "kill");
        kills.any(|kill| kill.affects(node) && kill.from >= from)
    }

    /// Returns every change in a node's speed as `(time, node, new slowness factor)`. The node's service times are
    /// multiplied by the factor, so 1 means full speed.
    pub(super) fn speed_changes(&self) -> impl Iterator<Item = (Duration, &str, f64)> {
        self.intervals.iter().flat_map(|fault| {
            let slowdowns = slowed_nodes(fault).map(|(node, factor)| (fault.from, node, factor));
            slowdowns.chain(slowed_nodes(fault).map(|(node, _)| (fault.to, node, 1.0)))
        })
    }

    /// Returns the slowness factor that the node had when a job started. `service_time` is how long the job takes at
    /// full speed, and `arrival` is when the job was submitted.
    ///
    /// The job's start time is unknown. For each fault that slowed the node, this method estimates the start time as
    /// `completion_time - service_time * factor`. The fault's factor applies if the fault was active at that time and
    /// the job had already arrived. If no factor applies, the result is 1.
    pub(super) fn slowness_at_start(
        &self,
        node: &str,
        service_time: Duration,
        arrival: Duration,
        completion_time: Duration,
    ) -> f64 {
        let factors = self.intervals.iter().filter_map(|fault| {
            let (_, factor) = slowed_nodes(fault).find(|(name, _)| *name == node)?;
            let start = completion_time.checked_sub(service_time.mul_f64(factor))?;
            (start >= arrival && fault.from <= start && start < fault.to).then_some(factor)
        });
        factors.fold(1.0, f64::max)
    }
}

/// Returns the nodes that a fault slows down, with their slowness factors.
fn slowed_nodes(fault: &FaultInterval) -> impl Iterator<Item = (&str, f64)> {
    let factors = if fault.name == "slow nodes" {
        fault.effect.as_map()
    } else {
        None
    };
    factors
        .into_iter()
        .flatten()
        .filter_map(|(node, factor)| Some((node.as_str()?, factor.as_int()? as f64)))
}

/// Reports each acknowledged job that never ran, or that ran on a different worker than its reply claims.
pub(super) fn report_lost_jobs(findings: &mut Findings, log: &JobLog<'_>, faults: &Faults) {
    let mut lost = Vec::new();
    let mut wrong_worker = Vec::new();
    for job in log.jobs.values() {
        let (Some(worker), Some(completion)) = (job.worker(), job.completion) else {
            continue;
        };
        let is_verifiable = log.final_reports.contains_key(worker)
            && !faults.was_killed_since(worker, job.invocation.time);
        if !is_verifiable || log.is_confirmed(job) {
            continue;
        }
        let id = job.id;
        let units = job.units;
        let location = cite_without_process(completion);
        let acknowledgement = format!("acknowledged as run by {worker} ({location})");
        let operations = [completion.index, log.final_reports[worker].index];
        if let Some(executors) = log.execution_counts.get(id) {
            let names = Vec::from_iter(executors.keys().copied()).join(", ");
            let text = format!("job {id} was {acknowledgement}, but was run by {names}");
            wrong_worker.push(Example::new(text, operations));
        } else {
            let text =
                format!("job {id} of {units} units was {acknowledgement}, which did not run it");
            lost.push(Example::new(text, operations));
        }
    }
    CATALOG.report(findings, "lost", lost);
    CATALOG.report(findings, "wrong-worker", wrong_worker);
}

/// Reports jobs that ran more than once. A repetition is allowed if a fault affected one of the job's workers while the
/// job was pending.
pub(super) fn report_repeated_jobs(findings: &mut Findings, log: &JobLog<'_>, faults: &Faults) {
    let mut examples = Vec::new();
    for (id, executors) in &log.execution_counts {
        let count: u64 = executors.values().sum();
        if count <= 1 {
            continue;
        }
        let Some(job) = log.jobs.get(id) else {
            continue;
        };
        // A job whose client has given up may still be in a queue when a later fault hits.
        let end = job
            .completion
            .filter(|completion| completion.kind != Kind::Info)
            .map_or(Duration::MAX, |completion| completion.time);
        let is_excused = executors
            .keys()
            .any(|worker| faults.affected_between(worker, job.invocation.time, end));
        if !is_excused {
            let text = format!("job {id} was run {}", describe_executions(executors));
            examples.push(single_operation_example(job.invocation, &text));
        }
    }
    CATALOG.report(findings, "repeated", examples);
}

/// Returns a phrase such as `by n1 and 2 times by n2`.
fn describe_executions(counts_by_worker: &BTreeMap<&str, u64>) -> String {
    counts_by_worker
        .iter()
        .map(|(worker, count)| match count {
            1 => format!("by {worker}"),
            _ => format!("{count} times by {worker}"),
        })
        .collect::<Vec<_>>()
        .join(" and ")
}

/// Reports jobs that ran although they were refused with a definite error.
pub(super) fn report_refused_but_executed_jobs(findings: &mut Findings, log: &JobLog<'_>) {
    let refused_jobs = log
        .jobs
        .values()
        .filter(|job| job.was_refused() && log.execution_counts.contains_key(job.id));
    let examples = refused_jobs.map(|job| {
        let text = format!("job {} was refused, but ran anyway", job.id);
        single_operation_example(job.invocation, &text)
    });
    CATALOG.report(findings, "refused-but-run", examples.collect());
}

/// Reports jobs that a final report lists although no client sent them.
pub(super) fn report_phantom_jobs(findings: &mut Findings, log: &JobLog<'_>) {
    let examples = log
        .execution_counts
        .iter()
        .filter(|(id, _)| !log.jobs.contains_key(*id))
        .flat_map(|(id, executors)| {
            executors.keys().map(move |worker| {
                let text = format!("{worker} reported that it ran job {id}, which no client sent");
                single_operation_example(log.final_reports[worker], &text)
            })
        });
    CATALOG.report(findings, "phantom", examples.collect());
}

/// Reports nodes that never sent a final report.
pub(super) fn report_missing_final_reports(findings: &mut Findings, history: &History) {
    let report_requests = history.pairs().filter(|(op, _)| op.f == "executed");
    let examples = unanswered_requests(report_requests).map(|request| {
        let node = string_field(&request.value, "node");
        let text = format!("{node} did not report which jobs it ran");
        single_operation_example(request, &text)
    });
    CATALOG.report(findings, "no-final-answer", examples.collect());
}
