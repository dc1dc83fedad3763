//! Explains what went wrong in a run. An explanation consists of a headline that names the faulty node, and a short
//! list of the relevant events. Three modules build it in turn:
//!
//! ```text
//! anomaly  →  cause  →  experiment
//! ```
//!
//! The `anomaly` module finds the operations that contradict each other. `cause` searches the run's history, messages
//! and faults for possible causes. If the run was simulated, `experiment` replays it to test each cause that involves a
//! fault. A run without an anomaly may still have a `stall`, a `conflict`, a wrong `commit` or a
//! `dirty_write` to explain.
//!
//! An explanation is a selection of recorded events. Every count, and every "never" or "every", is computed from the
//! records, and module `link` decides which events belong together. If the events show no cause, they appear alone.
//! They also appear alone once the search has spent its `budget` of work.
//!
//! One rule selects the events:
//!
//! - A story starts from the first thing that went wrong, in whichever phase (module `onset`).
//! - It shows every event that its headline names, and what tells those events apart: the client and the `msg_id` of a
//!   request, the node that served it, and the times that the headline compares (module `draft`).
//! - It states a cause alone only if that cause accounts for the whole anomaly
//!   (module `attribution`).
//!
//! `maelstrom/audit/` checks the counts, the links and that rule against stored runs, with code of its own.
//!
//! An [`Explanation`] appears in the HTML pages, in `results.json` and in the report of a shrunk (minimized) run. Its
//! [`Picture`] describes how to draw it. Module `exchange` quotes the messages behind its events, with the others that
//! concern its subject, and the console shows that below the headline. A detector therefore needs to cite only what proves its cause.

mod access;
mod anomaly;
mod attribution;
mod budget;
mod cause;
mod commit;
mod conflict;
mod crash;
mod dirty_write;
mod draft;
mod erasure;
mod exchange;
mod experiment;
mod key_requests;
mod layout;
mod link;
mod loss;
mod onset;
mod phrases;
mod quote;
mod records;
mod replayer;
mod results;
mod rounding;
mod spread;
mod stall;
mod states;
mod story;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

pub use crate::run::check::explanation::picture::{
    Cell, Grid, GridRow, Mark, Part, Picture, Shape, Timeline, Tone, Transaction,
};
pub use crate::run::check::explanation::{Event, Explanation, Record, Support};
pub use onset::warning_with_operation;
pub use phrases::value_in_words;
pub use replayer::Replay;
pub use replayer::Replayer;
pub(crate) use results::{WholeRun, has_problem};
pub use spread::{Receipt, Spread};

use self::anomaly::Anomaly;
use self::attribution::{Attribution, Cause};
use self::experiment::Experiments;
use self::records::Records;
use self::replayer::Unconfirmed;
use crate::analysis::values::{ValueFields, ValueKind, element};
use crate::cluster::trace::{MessageTable, fault_intervals};
use crate::edn::Value;
use crate::history::History;
use crate::run::check::Results;
use crate::run::workload::Decoder;

/// The maximum number of events in an explanation. Each event takes one line, so the events and the headline together
/// take at most 12 lines.
pub const EVENTS_MAX: usize = 11;

impl Explanation {
    /// Explains the first anomaly that the workload's checker found, or returns `None` if it found none. If `messages`
    /// is `None`, the explanation contains only operations and faults.
    ///
    /// If `results` already holds the explanation of the anomaly, returns that explanation.
    pub fn of(
        workload: Decoder<'_>,
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
    ) -> Option<Explanation> {
        if results.is_explained
            && results.has_workload_anomaly()
            && !results.is_stall_diagnosis
            && let Some(known) = &results.diagnosis
        {
            return Some(known.clone());
        }
        Explanation::explain(workload, results, history, messages, None)
    }

    fn explain(
        workload: Decoder<'_>,
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
        replay: Option<Replayer<'_>>,
    ) -> Option<Explanation> {
        if !results.has_workload_anomaly() {
            return None;
        }
        let records = Records::new(workload, results, history, messages);
        let examples = anomaly::examples(&records);
        let clearest_example = examples.first()?;
        let mut experiments = replay.map(|replay| Experiments::new(&records, replay));
        let mut is_refuted = false;
        let mut accepted = None;
        for (mut attribution, example) in cause::find(&records, &examples) {
            if let Some(experiments) = &mut experiments
                && let Some(intervention) = attribution.intervention
            {
                attribution.evidence = match experiments.confirm(example, intervention) {
                    Ok(evidence) => Some(evidence),
                    // As in a real-time run, the records alone suffice, unless a replay has already
                    // refuted another cause.
                    Err(Unconfirmed::OverBudget) if !is_refuted => Some(Support::ReplayTooLong),
                    Err(_) => {
                        is_refuted = true;
                        continue;
                    }
                };
            }
            accepted = Some((attribution, example));
            break;
        }
        let (mut attribution, example) = accepted.unwrap_or_else(|| {
            (
                clearest_example.draft.clone().without_cause(),
                clearest_example,
            )
        });
        if is_refuted && attribution.cause.is_none() {
            // A search for a silent link would blame the same dropped message again.
            attribution.evidence = Some(Support::NoCause);
        } else {
            attribution = with_stopped_replication(attribution, example);
        }
        if records.budget.is_spent() {
            attribution = example.draft.clone().without_cause();
        }
        Some(example.explain(attribution))
    }

    /// Returns additional explanations: one for each transaction cycle, and one for each anomaly of a Kafka-style log.
    /// Omits the anomaly that the run's main explanation already covers.
    pub fn for_other_anomalies(
        workload: Decoder<'_>,
        results: &Results,
        history: &History,
    ) -> Vec<Explanation> {
        let records = Records::new(workload, results, history, None);
        let main_anomaly = results.diagnosis().map(|explanation| &*explanation.anomaly);
        let other_anomalies = anomaly::cycle_and_log_examples(&records)
            .filter(|anomaly| Some(&*anomaly.name) != main_anomaly);
        other_anomalies
            .map(|anomaly| anomaly.explain(anomaly.draft.clone().without_cause()))
            .collect()
    }

    /// Builds an explanation that lists the run's first few operations and faults. This is for runs in which the
    /// workload's checker found no anomaly.
    pub(crate) fn of_operations(
        workload: Decoder<'_>,
        results: &Results,
        history: &History,
        messages: Option<&MessageTable>,
        headline: String,
    ) -> Explanation {
        let records = Records::new(workload, results, history, messages);
        anomaly::draft_from_first_operations(&records).finish("", &headline, None)
    }

    /// Builds an explanation that lists what happened just before `failure` aborted a run.
    pub(crate) fn of_abort(
        workload: Decoder<'_>,
        results: &Results,
        history: &History,
        messages: &MessageTable,
        failure: &anyhow::Error,
    ) -> Explanation {
        let records = Records::new(workload, results, history, Some(messages));
        let headline = format!("the run was aborted: {failure:#}");
        anomaly::draft_from_last_operations(&records).finish("", &headline, None)
    }

    /// Returns the names of the faults that this explanation mentions, such as `partition`. A fault is included if its
    /// start or its end is one of the events.
    pub fn faults(&self, history: &History) -> BTreeSet<String> {
        let fault_indices = self.events.iter().filter_map(|event| match event.record {
            Record::Fault(index) => Some(index),
            Record::Operation(_) | Record::Message(_) => None,
        });
        let fault_indices: BTreeSet<usize> = fault_indices.collect();
        let faults = fault_intervals(history).into_iter().filter(|fault| {
            fault_indices.contains(&fault.index)
                || fault
                    .repair
                    .is_some_and(|index| fault_indices.contains(&index))
        });
        faults.map(|fault| fault.name.into_owned()).collect()
    }
}

/// Looks for the reason why values stopped reaching the example's node, if `attribution` explains
/// nothing or only says that values were not sent. In the second case, only the events change.
fn with_stopped_replication<'a>(
    attribution: Attribution<'a>,
    example: &Anomaly<'_>,
) -> Attribution<'a> {
    let detect = || stall::detect_stopped_replication(&attribution.draft, example.lagging_node()?);
    match attribution.cause {
        None if attribution.clause.is_none() => detect().unwrap_or(attribution),
        Some(cause) if Cause::OF_UNSENT_VALUES.contains(&cause) => match detect() {
            Some(Attribution { draft, .. }) => Attribution {
                draft,
                ..attribution
            },
            None => attribution,
        },
        _ => attribution,
    }
}

/// Describes how each of `values` (set elements or broadcast values) traveled through the cluster. Returns one line per
/// value. The line says how the value spread, and why some nodes never received it. Omits values that reached every
/// node, and values that cannot be traced in the messages.
pub(super) fn paths(
    workload: Decoder<'_>,
    history: &History,
    table: &MessageTable,
    values: &[Value],
) -> Vec<String> {
    let values: Vec<String> = values.iter().filter_map(element).collect();
    if values.is_empty() {
        return Vec::new();
    }
    let fields = ValueFields::learn(workload, history, table, ValueKind::Elements, &values);
    let Some(fields) = fields.filter(ValueFields::can_prove_absence) else {
        return Vec::new();
    };
    values
        .iter()
        .filter_map(|value| fields.spread(value)?.describe(value))
        .collect()
}
