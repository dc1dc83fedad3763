//! Finds what stopped making progress, from the messages and log lines of any protocol. The same search explains a stuck
//! cluster, a request that hangs, and an anomaly that has no cause of its own.
//!
//! Each submodule looks for one kind of evidence. Evidence is a *suspect* if it would be unusual in a healthy cluster.
//! Only a suspect is named as a cause, or is shown beside an anomaly.

mod abandoned;
mod divergence;
mod logs;
mod repetition;
mod silence;
mod wait;

use std::time::Duration;

use super::draft::Draft;
use super::records::{Records, amount};
use super::{EVENTS_MAX, Evidence, Explanation, Picture, Record};
use crate::check::Results;
use crate::check::counter::CounterAnalysis;
use crate::history::{History, Kind};
use crate::trace::{Log, MessageTable, Stall, Symptom};
use crate::workload::Decoder;

use abandoned::Abandoned;
use divergence::Divergence;
use repetition::Repetition;
use silence::Silence;
use wait::Wait;

/// The anomalies that a checker reports when values are missing from the final reads, possibly because they have not
/// arrived yet. Set workloads report `lost`, counter workloads report `wrong-sum`, and the `kafka` workload reports
/// `unseen`.
pub const MISSING_VALUE_ANOMALIES: [&str; 3] = ["lost", "wrong-sum", "unseen"];

/// These causes say that data did not spread or that a fault mattered, but not what the node did wrong.
const PARTIAL_CAUSES: [&str; 4] = [
    "not-forwarded",
    "never-sent",
    "own-additions-only",
    "needed-fault",
];

/// Everything that the submodules found in one wait.
struct Findings<'a> {
    wait: Wait<'a>,
    divergence: Option<Divergence<'a>>,
    silence: Option<Silence<'a>>,
    abandoned: Option<Abandoned<'a>>,
    repetitions: Vec<Repetition<'a>>,
}

/// Evidence that would be unusual in a healthy cluster.
struct Suspect<'a> {
    /// The name of the cause.
    name: &'static str,
    /// The clause that states the cause.
    text: String,
    add_events: Box<dyn Fn(&mut Draft<'_>) + 'a>,
}

impl<'a> Findings<'a> {
    fn new(wait: Wait<'a>) -> Findings<'a> {
        let silence = Silence::find(&wait);
        Findings {
            divergence: Divergence::find(&wait),
            abandoned: Abandoned::find(&wait, silence.as_ref()),
            repetitions: Repetition::find(&wait),
            silence,
            wait,
        }
    }

    /// Returns the most specific suspect.
    fn suspect(&self) -> Option<Suspect<'_>> {
        fn new<'s>(
            name: &'static str,
            text: Option<String>,
            add_events: impl Fn(&mut Draft<'_>) + 's,
        ) -> Option<Suspect<'s>> {
            Some(Suspect {
                name,
                text: text?,
                add_events: Box::new(add_events),
            })
        }
        let wait = &self.wait;
        let crossed_updates = self.divergence.as_ref().and_then(|it| {
            new("crossed-updates", it.crossing(wait), move |draft| {
                it.add_events(wait, draft)
            })
        });
        let blocked_sender = self.abandoned.as_ref().and_then(|it| {
            new(
                "unanswered-request",
                it.blocked_sender(wait),
                move |draft| it.add_events(wait, draft),
            )
        });
        let silent_node = self.silence.as_ref().and_then(|it| {
            new("silent-node", it.cause(wait), move |draft| {
                it.add_event(wait, draft)
            })
        });
        let repetition = self.repetitions.first().and_then(|it| {
            new("repeats-without-progress", it.cause(wait), move |draft| {
                it.add_events(wait, draft)
            })
        });
        let dropped_update = self.divergence.as_ref().and_then(|it| {
            new("never-resent", it.dropped_update(wait), move |draft| {
                it.add_events(wait, draft)
            })
        });
        let silent_link = self.abandoned.as_ref().and_then(|it| {
            new("silent-link", it.silent_link(wait), move |draft| {
                it.add_events(wait, draft)
            })
        });
        crossed_updates
            .or(blocked_sender)
            .or(silent_node)
            .or(repetition)
            .or(dropped_update)
            .or(silent_link)
    }

    /// Explains a stall. Without any progress, even ordinary traffic is worth showing.
    fn explain_stall(&self, claim: &str) -> Explanation {
        let wait = &self.wait;
        let suspect = self.suspect();
        let mut draft = Draft::new(wait.records);
        if let Some(divergence) = &self.divergence {
            // The two values say more than the read that showed them, and the rest would not fit.
            match &suspect {
                Some(suspect) => (suspect.add_events)(&mut draft),
                None => divergence.add_events(wait, &mut draft),
            }
        } else {
            if let Some(abandoned) = &self.abandoned {
                abandoned.add_events(wait, &mut draft);
            }
            if let Some(silence) = &self.silence {
                silence.add_event(wait, &mut draft);
            }
            for repetition in &self.repetitions {
                repetition.add_events(wait, &mut draft);
            }
            wait.add_last_request(&mut draft);
        }
        let anomaly = match wait.symptom {
            Symptom::FailedRequests => "failed-requests",
            Symptom::MissingValues => "missing-values",
        };
        finish(draft, anomaly, claim, suspect)
    }

    /// Returns the explanation of an anomaly with the suspect's events, or `None` if there is nothing to add. The suspect
    /// becomes a cause only if values are missing, because a lack of progress cannot explain a wrong value.
    fn extend(&self, explanation: &Explanation) -> Option<Explanation> {
        let suspect = self.suspect()?;
        let mut draft = Draft::resume(self.wait.records, explanation);
        (suspect.add_events)(&mut draft);
        let (old_events, new_events) = draft.events.split_at(explanation.events.len());
        let first_new = new_events.first()?;
        let blames_fault = new_events
            .iter()
            .any(|new| matches!(new.record, Record::Fault(_)));
        if blames_fault && explanation.evidence == Some(Evidence::NeedsNoFaults) {
            return None;
        }
        let mut extended = explanation.clone();
        match (
            self.wait.symptom,
            &mut extended.cause,
            explanation.cause_name,
        ) {
            // A run may be explained twice, once for the console and once for its files.
            (_, Some(cause), _) if cause.ends_with(&suspect.text) => return None,
            (Symptom::MissingValues, Some(cause), Some(_)) => {
                *cause += &format!("; {}", suspect.text)
            }
            (Symptom::MissingValues, ..) => {
                extended.cause = Some(suspect.text);
                extended.cause_name = Some(suspect.name);
                extended.evidence = Some(Evidence::Records);
            }
            // What happened after an anomaly did not lead to it.
            _ if old_events.iter().all(|old| old.at < first_new.at) => return None,
            _ => {}
        }
        // The explanation of a small run already shows every message.
        let is_shown = old_events.iter().any(|old| old.record == first_new.record);
        if !is_shown && draft.events.len() <= EVENTS_MAX {
            (extended.events, extended.picture) = draft.into_events_and_picture();
        }
        Some(extended)
    }
}

fn finish(
    draft: Draft<'_>,
    anomaly: &str,
    claim: &str,
    suspect: Option<Suspect<'_>>,
) -> Explanation {
    let (cause_name, cause) = suspect.map(|it| (it.name, it.text)).unzip();
    Explanation {
        cause_name,
        evidence: Some(cause_name.map_or(Evidence::NoCause, |_| Evidence::Records)),
        ..draft.finish(anomaly, claim, cause)
    }
}

impl Results {
    /// Makes the explanation of a stall the diagnosis, unless that would hide an anomaly or its cause. `history`,
    /// `messages` and `log` cover the whole run. `messages` is `None` if some were not recorded.
    pub(crate) fn explain_stall(
        &mut self,
        workload: Decoder<'_>,
        stall: &Stall,
        history: &History,
        messages: Option<&MessageTable>,
        log: &Log,
    ) {
        let records = Records::new(workload, self, history, messages);
        let stall_explanation =
            Findings::new(Wait::of_stall(&records, stall)).explain_stall(&stall.claim);
        let has_cause = |explanation: &Explanation| explanation.cause_name.is_some();
        let is_stall_diagnosis = self.workload_failures().is_empty()
            || has_cause(&stall_explanation) && !self.diagnosis.as_ref().is_some_and(has_cause);
        let events = stall_explanation.events.iter();
        let suspects = events.map(|event| &event.place).chain(&stall.nodes);
        let excerpt = logs::quote(log, suspects, Duration::from_micros(stall.since_us));
        if is_stall_diagnosis {
            self.diagnosis = Some(stall_explanation);
        } else if stall.symptom == Symptom::MissingValues
            && let Some(extended) = extend_anomaly(&records, Some(stall))
        {
            self.diagnosis = Some(extended);
        }
        self.is_stall_diagnosis = is_stall_diagnosis;
        if is_stall_diagnosis || self.log_excerpt.is_empty() {
            self.log_excerpt = excerpt;
        }
    }

    /// Searches the messages of a failed run that has no stall. Adds to the explanation of its anomaly, or else explains a
    /// request that hung.
    pub(crate) fn explain_lack_of_progress(
        &mut self,
        workload: Decoder<'_>,
        history: &History,
        messages: &MessageTable,
    ) {
        let records = Records::new(workload, self, history, Some(messages));
        let explanation = if self.has_workload_anomaly() {
            extend_anomaly(&records, None)
        } else {
            explain_hang(&records)
        };
        if explanation.is_some() {
            self.diagnosis = explanation;
        }
    }

    /// Returns whether the checker found nothing worse than missing values, which a stall can explain.
    pub(crate) fn has_only_missing_values(&self) -> bool {
        let anomalies = self.workload_failures();
        anomalies
            .iter()
            .all(|name| MISSING_VALUE_ANOMALIES.contains(&name.as_str()))
    }

    /// Returns the diagnosis if it explains why the cluster made no progress.
    #[doc(hidden)]
    pub fn stall_diagnosis(&self) -> Option<&Explanation> {
        self.diagnosis.as_ref().filter(|_| self.is_stall_diagnosis)
    }
}

/// Returns the run's diagnosis with more evidence, or `None` if it needs none or there is none.
fn extend_anomaly(records: &Records<'_>, stall: Option<&Stall>) -> Option<Explanation> {
    let results = records.results;
    let explanation = results.diagnosis()?;
    if explanation
        .cause_name
        .is_some_and(|name| !PARTIAL_CAUSES.contains(&name))
    {
        return None;
    }
    let wrong_operation = match &explanation.picture {
        Picture::Timeline(timeline) => timeline
            .clash
            .and_then(|(_, wrong)| explanation.events[wrong].operation()),
        Picture::Cycle(_) | Picture::Grid(_) => None,
    };
    let operation = wrong_operation.or(explanation.operations().last().copied())?;
    let nodes = [records.node(records.history.get(operation)?)];
    let is_sum_too_high = results
        .workload_as::<CounterAnalysis>()
        .is_some_and(|analysis| {
            analysis
                .errors
                .iter()
                .any(|read| amount(read) > analysis.certain)
        });
    let wait = if let Some(stall) = stall {
        Wait {
            is_stall: true,
            ..Wait::new(
                records,
                Symptom::MissingValues,
                &nodes,
                stall.since_us as i64,
            )
        }
    } else if results.has_only_missing_values() && !is_sum_too_high {
        // The nodes had the time from the last write on to catch up.
        let mut operations = records.history.clients().rev();
        let last_write = operations
            .find(|op| op.kind == Kind::Invoke && records.workload.writes(op).next().is_some())?;
        Wait::new(
            records,
            Symptom::MissingValues,
            &nodes,
            last_write.time.as_micros() as i64,
        )
    } else {
        Wait::new(records, Symptom::FailedRequests, &nodes, 0)
    };
    Findings::new(wait).extend(explanation)
}

/// Explains the first request that a node never answered. Returns `None` if there is no such request or no suspect.
fn explain_hang(records: &Records<'_>) -> Option<Explanation> {
    let table = records.table;
    let unanswered = records
        .history
        .pairs()
        .filter_map(|(invocation, completion)| {
            let completion = completion.filter(|it| it.kind != Kind::Ok)?;
            let request = &table.rows[records.request_row(invocation)?];
            let is_during_fault = records
                .faults
                .iter()
                .any(|fault| fault.overlaps(invocation.time, completion.time));
            (request.received_us.is_some() && request.answer.is_none())
                .then_some((is_during_fault, request))
        });
    // A fault may excuse a request, so prefer one without.
    let (_, request) = unanswered.min_by_key(|(is_during_fault, _)| *is_during_fault)?;
    let node = table.ends(request)[1];
    let findings = Findings::new(Wait::new(
        records,
        Symptom::FailedRequests,
        &[node.to_owned()],
        request.received_us?,
    ));
    let suspect = findings.suspect()?;
    let mut draft = Draft::new(records);
    findings.wait.add_client_request(&mut draft, request);
    (suspect.add_events)(&mut draft);
    let claim = format!(
        "{node} never answered a client's {}",
        findings.wait.kind(request)
    );
    Some(finish(draft, "failed-requests", &claim, Some(suspect)))
}
