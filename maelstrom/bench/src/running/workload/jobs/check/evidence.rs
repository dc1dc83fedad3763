//! Compares the jobs that clients sent with the workers' final reports, taking faults into account.

use std::collections::BTreeMap;
use std::time::Duration;

use super::MEANINGS;
use crate::check::findings::{Example, Findings, place};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::trace::{FaultInterval, fault_intervals};
use crate::workload::findings::{self, example_at, number, text};

/// A job that was sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Job<'a> {
    pub id: &'a str,
    pub units: u64,
    pub invocation: &'a Operation,
    pub completion: Option<&'a Operation>,
}

impl<'a> Job<'a> {
    /// Returns the worker that the reply names, if the job was answered.
    pub fn worker(&self) -> Option<&'a str> {
        let done = self.completion.filter(|done| done.kind == Kind::Ok)?;
        done.value.get("worker")?.as_str()
    }

    /// Returns the job's completion time, or its arrival time if it never completed.
    pub fn end(&self) -> Duration {
        self.completion.unwrap_or(self.invocation).time
    }
}

/// The jobs that clients sent and the jobs that workers executed.
#[derive(Clone, Debug, Default)]
pub(super) struct Record<'a> {
    pub jobs: BTreeMap<&'a str, Job<'a>>,
    /// The number of completed executions, by job and worker.
    pub executed: BTreeMap<&'a str, BTreeMap<&'a str, u64>>,
    /// The final report of each worker that sent one.
    pub final_reports: BTreeMap<&'a str, &'a Operation>,
}

impl<'a> Record<'a> {
    pub fn of(history: &'a History) -> Record<'a> {
        let mut record = Record::default();
        for (invocation, completion) in history.pairs() {
            let value = &invocation.value;
            match &*invocation.f {
                "job" => {
                    let job = Job {
                        id: text(value, "job"),
                        units: u64::try_from(number(value, "units")).unwrap_or(0),
                        invocation,
                        completion,
                    };
                    // A retried job gets the cached result, unless the first attempt was refused.
                    let first = record.jobs.entry(job.id).or_insert(job);
                    if first.completion.is_some_and(|end| end.kind == Kind::Fail) {
                        *first = job;
                    }
                }
                "executed" => {
                    if let Some(answer) = completion.filter(|done| done.kind == Kind::Ok) {
                        record.add_final_report(text(value, "node"), answer);
                    }
                }
                _ => {}
            }
        }
        record
    }

    /// Returns whether the worker named in the reply also lists the job in its final report.
    pub fn confirms(&self, job: &Job<'_>) -> bool {
        let executors = self.executed.get(job.id);
        executors.is_some_and(|executors| {
            job.worker()
                .is_some_and(|worker| executors.contains_key(worker))
        })
    }

    fn add_final_report(&mut self, node: &'a str, answer: &'a Operation) {
        self.final_reports.insert(node, answer);
        let jobs = answer.value.get("jobs").and_then(Value::as_seq);
        for entry in jobs.unwrap_or_default() {
            if let Some([job, count]) = entry.as_seq()
                && let (Some(job), Some(count)) = (job.as_str(), count.as_int())
                && count > 0
            {
                *self
                    .executed
                    .entry(job)
                    .or_default()
                    .entry(node)
                    .or_default() += count as u64;
            }
        }
    }
}

/// How long delayed messages can still be in flight after the fault that delayed them ends.
const DELAYED_MESSAGES: Duration = Duration::from_secs(2);

/// The faults of a run, which can explain lost or repeated jobs.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults(Vec<FaultInterval>);

impl Faults {
    pub fn of(history: &History) -> Faults {
        Faults(fault_intervals(history))
    }

    /// Returns whether a fault, or a message that it delayed, affected the node between `from` and `to`.
    pub fn hit(&self, node: &str, from: Duration, to: Duration) -> bool {
        self.0.iter().any(|fault| {
            let delay = match &*fault.name {
                "delays" | "latency spike" => DELAYED_MESSAGES,
                _ => Duration::ZERO,
            };
            fault.hits(node) && fault.is_between(from.saturating_sub(delay), to)
        })
    }

    /// Returns whether the node was killed after `from`, and therefore forgot which jobs it had executed.
    pub fn killed_since(&self, node: &str, from: Duration) -> bool {
        let mut kills = self.0.iter().filter(|fault| fault.name == "kill");
        kills.any(|kill| kill.hits(node) && kill.from >= from)
    }

    /// Returns the time, node and new slowness factor of every speed change.
    pub fn speeds(&self) -> impl Iterator<Item = (Duration, &str, f64)> {
        self.0.iter().flat_map(|fault| {
            let slow = slowness(fault).map(|(node, factor)| (fault.from, node, factor));
            slow.chain(slowness(fault).map(|(node, _)| (fault.to, node, 1.0)))
        })
    }

    /// Returns the node's slowness factor at the start of a job whose service time at full speed is `service`.
    ///
    /// Only the job's end, `answer`, is known. The job counts as started on the slow node if, at the slow speed, its
    /// start would be after `arrival` and during the fault.
    pub fn slowness(
        &self,
        node: &str,
        service: Duration,
        arrival: Duration,
        answer: Duration,
    ) -> f64 {
        let slow = self.0.iter().filter_map(|fault| {
            let (_, factor) = slowness(fault).find(|(slow, _)| *slow == node)?;
            let begin = answer.checked_sub(service.mul_f64(factor))?;
            (begin >= arrival && fault.from <= begin && begin < fault.to).then_some(factor)
        });
        slow.fold(1.0, f64::max)
    }
}

/// Returns the nodes that a fault slows down, with their slowness factors.
fn slowness(fault: &FaultInterval) -> impl Iterator<Item = (&str, f64)> {
    let entries = fault.effect.as_map().filter(|_| fault.name == "slow nodes");
    let entries = entries.into_iter().flatten();
    entries.filter_map(|(node, factor)| Some((node.as_str()?, factor.as_int()? as f64)))
}

/// Reports acknowledged jobs that no worker ran, or that ran on a different worker than the reply names.
pub(super) fn lost(found: &mut Findings, record: &Record<'_>, faults: &Faults) {
    let (mut lost, mut wrong_worker) = (Vec::new(), Vec::new());
    for job in record.jobs.values() {
        let (Some(worker), Some(done)) = (job.worker(), job.completion) else {
            continue;
        };
        let is_verifiable = record.final_reports.contains_key(worker)
            && !faults.killed_since(worker, job.invocation.time);
        let executors = record.executed.get(job.id);
        if !is_verifiable || executors.is_some_and(|executors| executors.contains_key(worker)) {
            continue;
        }
        let (id, units, place) = (job.id, job.units, place(done));
        let acknowledged = format!("acknowledged as run by {worker} ({place})");
        let (list, text) = match executors {
            None => (
                &mut lost,
                format!("job {id} of {units} units was {acknowledged}, which did not run it"),
            ),
            Some(executors) => {
                let executors: Vec<&str> = executors.keys().copied().collect();
                let executors = executors.join(", ");
                (
                    &mut wrong_worker,
                    format!("job {id} was {acknowledged}, but was run by {executors}"),
                )
            }
        };
        let operations = [done.index, record.final_reports[worker].index];
        list.push(Example::new(text, operations));
    }
    MEANINGS.add(found, "lost", lost);
    MEANINGS.add(found, "wrong-worker", wrong_worker);
}

/// Reports jobs that ran more than once although no fault affected their workers.
pub(super) fn repeated(found: &mut Findings, record: &Record<'_>, faults: &Faults) {
    let mut examples = Vec::new();
    for (id, executors) in &record.executed {
        let count: u64 = executors.values().sum();
        let Some(job) = record.jobs.get(id).filter(|_| count > 1) else {
            continue;
        };
        let end = job.completion.map_or(Duration::MAX, |done| done.time);
        let mut workers = executors.keys();
        if !workers.any(|worker| faults.hit(worker, job.invocation.time, end)) {
            let runs = executors.iter();
            let runs = runs.map(|(worker, count)| match count {
                1 => format!("by {worker}"),
                _ => format!("{count} times by {worker}"),
            });
            let runs = runs.collect::<Vec<_>>().join(" and ");
            examples.push(example_at(
                job.invocation,
                &format!("job {id} was run {runs}"),
            ));
        }
    }
    MEANINGS.add(found, "repeated", examples);
}

/// Reports jobs that ran although they were refused with a definite error.
pub(super) fn refused(found: &mut Findings, record: &Record<'_>) {
    let refused = record.jobs.values().filter(|job| {
        let refusal = job.completion.filter(|done| done.kind == Kind::Fail);
        refusal.is_some() && record.executed.contains_key(job.id)
    });
    let examples = refused.map(|job| {
        let text = format!("job {} was refused, but ran anyway", job.id);
        example_at(job.invocation, &text)
    });
    MEANINGS.add(found, "refused-but-run", examples.collect());
}

/// Reports nodes that never sent a final report.
pub(super) fn unanswered(found: &mut Findings, history: &History) {
    let report_requests = history.pairs().filter(|(op, _)| op.f == "executed");
    let examples = findings::unanswered(report_requests).map(|request| {
        let node = text(&request.value, "node");
        let text = format!("{node} did not report which jobs it ran");
        example_at(request, &text)
    });
    MEANINGS.add(found, "no-final-answer", examples.collect());
}
