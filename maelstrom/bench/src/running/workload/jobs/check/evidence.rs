//! What was run, by the workers' own account, and which faults excuse it.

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
    /// The worker that the answer names, if the job was answered.
    pub fn worker(&self) -> Option<&'a str> {
        let done = self.completion.filter(|done| done.kind == Kind::Ok)?;
        done.value.get("worker")?.as_str()
    }

    /// The time of the last that is known of the job: its end, or else its arrival.
    pub fn end(&self) -> Duration {
        self.completion.unwrap_or(self.invocation).time
    }
}

/// What clients sent, and what workers executed.
#[derive(Clone, Debug, Default)]
pub(super) struct Record<'a> {
    pub jobs: BTreeMap<&'a str, Job<'a>>,
    /// Per job, per worker, how often it was run to its end.
    pub executed: BTreeMap<&'a str, BTreeMap<&'a str, u64>>,
    /// The workers that said what they have executed, with the answer.
    pub accounts: BTreeMap<&'a str, &'a Operation>,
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
                    // A job that is sent again is answered from memory, unless it was refused.
                    let first = record.jobs.entry(job.id).or_insert(job);
                    if first.completion.is_some_and(|end| end.kind == Kind::Fail) {
                        *first = job;
                    }
                }
                "executed" => {
                    if let Some(answer) = completion.filter(|done| done.kind == Kind::Ok) {
                        record.account(text(value, "node"), answer);
                    }
                }
                _ => {}
            }
        }
        record
    }

    /// Whether the worker that the answer names says that it ran the job.
    pub fn confirms(&self, job: &Job<'_>) -> bool {
        let by = self.executed.get(job.id);
        by.is_some_and(|by| job.worker().is_some_and(|worker| by.contains_key(worker)))
    }

    fn account(&mut self, node: &'a str, answer: &'a Operation) {
        self.accounts.insert(node, answer);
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

/// For this long after the end of a fault that delays messages, some of them may still be on the way.
const DELAYED_MESSAGES: Duration = Duration::from_secs(2);

/// The faults of a run, as far as they excuse workers.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults(Vec<FaultInterval>);

impl Faults {
    pub fn of(history: &History) -> Faults {
        Faults(fault_intervals(history))
    }

    /// Whether a fault, or a message that it delayed, hit the node at a time between the two.
    pub fn hit(&self, node: &str, from: Duration, to: Duration) -> bool {
        self.0.iter().any(|fault| {
            let delay = match &*fault.name {
                "delays" | "latency spike" => DELAYED_MESSAGES,
                _ => Duration::ZERO,
            };
            fault.hits(node) && fault.is_between(from.saturating_sub(delay), to)
        })
    }

    /// Whether the node was killed at any time after `from`, so that it forgot what it had executed.
    pub fn killed_since(&self, node: &str, from: Duration) -> bool {
        let mut kills = self.0.iter().filter(|fault| fault.name == "kill");
        kills.any(|kill| kill.hits(node) && kill.from >= from)
    }

    /// When a node changed its speed, and how many times slower than usual it was from then on.
    pub fn speeds(&self) -> impl Iterator<Item = (Duration, &str, f64)> {
        self.0.iter().flat_map(|fault| {
            let slow = slowness(fault).map(|(node, factor)| (fault.from, node, factor));
            slow.chain(slowness(fault).map(|(node, _)| (fault.to, node, 1.0)))
        })
    }

    /// How many times slower than usual the node was when it began a job that takes `service` at full
    /// speed, arrived at `arrival` and was answered at `answer`. Only the end is known: the job may have
    /// begun while the node was slow if, at that speed, it began after its arrival and in the fault.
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

/// How many times slower than usual the nodes are that a fault slows down.
fn slowness(fault: &FaultInterval) -> impl Iterator<Item = (&str, f64)> {
    let entries = fault.effect.as_map().filter(|_| fault.name == "slow nodes");
    let entries = entries.into_iter().flatten();
    entries.filter_map(|(node, factor)| Some((node.as_str()?, factor.as_int()? as f64)))
}

/// Jobs that were acknowledged, and that the worker named, or any other, did not run.
pub(super) fn lost(found: &mut Findings, record: &Record<'_>, faults: &Faults) {
    let (mut lost, mut elsewhere) = (Vec::new(), Vec::new());
    for job in record.jobs.values() {
        let (Some(worker), Some(done)) = (job.worker(), job.completion) else {
            continue;
        };
        let knows = record.accounts.contains_key(worker)
            && !faults.killed_since(worker, job.invocation.time);
        let by = record.executed.get(job.id);
        if !knows || by.is_some_and(|by| by.contains_key(worker)) {
            continue;
        }
        let (id, units, place) = (job.id, job.units, place(done));
        let acknowledged = format!("acknowledged as run by {worker} ({place})");
        let (list, text) = match by {
            None => (
                &mut lost,
                format!("job {id} of {units} units was {acknowledged}, which did not run it"),
            ),
            Some(by) => {
                let by: Vec<&str> = by.keys().copied().collect();
                let by = by.join(", ");
                (
                    &mut elsewhere,
                    format!("job {id} was {acknowledged}, but was run by {by}"),
                )
            }
        };
        let operations = [done.index, record.accounts[worker].index];
        list.push(Example::new(text, operations));
    }
    MEANINGS.add(found, "lost", lost);
    MEANINGS.add(found, "wrong-worker", elsewhere);
}

/// Jobs that were run more than once although no fault hit a worker that ran them.
pub(super) fn repeated(found: &mut Findings, record: &Record<'_>, faults: &Faults) {
    let mut examples = Vec::new();
    for (id, by) in &record.executed {
        let count: u64 = by.values().sum();
        let Some(job) = record.jobs.get(id).filter(|_| count > 1) else {
            continue;
        };
        let end = job.completion.map_or(Duration::MAX, |done| done.time);
        let mut workers = by.keys();
        if !workers.any(|worker| faults.hit(worker, job.invocation.time, end)) {
            let runs = by.iter();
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

/// Jobs that were refused with a definite error, and run all the same.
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

/// Nodes that never said what they have executed.
pub(super) fn unanswered(found: &mut Findings, history: &History) {
    let asked = history.pairs().filter(|(op, _)| op.f == "executed");
    let examples = findings::unanswered(asked).map(|question| {
        let node = text(&question.value, "node");
        let text = format!("{node} did not report which jobs it ran");
        example_at(question, &text)
    });
    MEANINGS.add(found, "no-final-answer", examples.collect());
}
