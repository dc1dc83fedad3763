//! Makes a *breach*, node output that breaks the protocol, the headline of a failed run.
//!
//! A client cannot use such output, so its request fails or times out. The checkers, the audits and the recovery check
//! then see a cluster that ignores requests or lacks values. This module decides for all workloads and phases which
//! warning is the headline, and whether the run's other findings merely follow from it. It never changes a verdict.

use std::collections::BTreeSet;

use glomers::ErrorCode;
use serde_json::Value as Json;

use crate::analysis::ending::{has_anomaly, has_only_missing_values, proofs};
use crate::cluster::trace::{EndpointRole, MessageTable, role};
use crate::history::{History, Kind, Operation};
use crate::run::check::silence::is_timeout;
use crate::run::check::stats::NEVER_OK;
use crate::run::check::{Breach, Results};
use crate::run::warning::{RecoveryStatus, Subject, Warning, WarningKind};
use crate::tools::text::list;

impl Results {
    /// Looks for a [`Breach`] among the warnings of the run.
    pub(crate) fn find_breach(&mut self, history: &History, warnings: &[Warning]) {
        let failures = self.workload_failures();
        let Some(example) = leading_breach(warnings, &failures) else {
            return;
        };
        let kind = example.kind;
        let total: u64 = warnings
            .iter()
            .filter(|warning| warning.kind == kind)
            .map(|warning| warning.count)
            .sum();
        let mut text = example.first.clone();
        if total > 1 {
            text += &format!(". The run has {}", kind.counted(total));
        }
        let explains_run = self.failures_follow_from(kind, &failures, history)
            && is_main_problem(kind, total, history, warnings)
            && !has_other_bug(kind, warnings);
        self.breach = Some(Breach {
            explains_run,
            ..Breach::new(kind, &text).quoting(example)
        });
    }

    /// Looks for types of request that have no handler, unless the run has another breach.
    pub(crate) fn find_missing_handlers(&mut self, history: &History, table: &MessageTable) {
        let types = unsupported_types(table);
        if types.is_empty() || self.breach.is_some() {
            return;
        }
        let kind = WarningKind::ErrorReply;
        self.breach = Some(Breach {
            kind,
            headline: format!(
                "The node has no handler for {}: every reply was error 10 (not-supported).",
                list(types)
            ),
            // The checker of echo counts an error as a wrong answer.
            explains_run: history.clients().all(|op| op.kind != Kind::Ok)
                || self.failures_follow_from(kind, &self.workload_failures(), history),
            subject: Subject::default(),
        });
    }

    /// Returns whether a breach of this kind can account for the workload's `failures`.
    fn failures_follow_from(
        &self,
        kind: WarningKind,
        failures: &BTreeSet<String>,
        history: &History,
    ) -> bool {
        if !has_anomaly(failures) || failures.contains("malformed-reply") {
            return true;
        }
        let is_something_missing =
            has_only_missing_values(failures) || !self.workload().proves_anomaly();
        if !Breach::OF_REPLIES.contains(&kind) {
            return is_something_missing;
        }
        // An unusable reply only leaves the outcome of its operation unknown, and the checkers
        // allow for that. It causes a finding only if something seems to be missing at the end,
        // because the reply was to a final read.
        let load_end = self.settings().time_limit;
        is_something_missing && unanswered(history).any(|op| op.time >= load_end)
    }

    /// Makes `breach` the headline of a run that has been explained. If it explains the run, it replaces the diagnosis.
    pub(crate) fn put_first(&mut self, breach: Breach) {
        if breach.explains_run {
            self.diagnosis = None;
            self.facts.clear();
        }
        self.breach = Some(breach);
    }
}

/// Returns the types of the clients' requests to which every reply was the error `not-supported`.
fn unsupported_types(table: &MessageTable) -> Vec<String> {
    let mut refused = BTreeSet::new();
    let mut handled = BTreeSet::new();
    for request in &table.rows {
        if let Some(reply) = request.answer
            && !handled.contains(&request.kind)
            && role(&table.endpoints[request.src]) == EndpointRole::Client
        {
            let body: Json = table.body(&table.rows[reply]).parse().unwrap_or_default();
            match body["code"].as_i64().map(ErrorCode::from) {
                Some(ErrorCode::NotSupported) => refused.insert(request.kind),
                _ => handled.insert(request.kind),
            };
        }
    }
    refused
        .difference(&handled)
        .map(|&kind| table.kinds[kind].clone())
        .collect()
}

/// Returns the first warning of the most important kind of breach.
fn leading_breach<'a>(warnings: &'a [Warning], failures: &BTreeSet<String>) -> Option<&'a Warning> {
    let first_of_kind = |kind: WarningKind| warnings.iter().find(|warning| warning.kind == kind);
    // Values of the wrong type pass the schema of a set, and the right ones then seem to be lost.
    if failures.contains("lost")
        && let Some(warning) = first_of_kind(WarningKind::UnwrittenValue)
    {
        return Some(warning);
    }
    WarningKind::BREACHES.into_iter().find_map(first_of_kind)
}

/// Returns whether `count` breaches of this kind are the main problem of the run.
fn is_main_problem(kind: WarningKind, count: u64, history: &History, warnings: &[Warning]) -> bool {
    if kind.proves_bug() {
        return true;
    }
    // A few broken replies explain neither a stall nor the timeouts of many other requests. The
    // recovery check reports a proof if such replies caused its stall.
    let explains_most_unanswered = 2 * count > unanswered(history).count() as u64;
    let has_stall = warnings.iter().any(|warning| {
        warning.kind.recovery_status() >= Some(RecoveryStatus::Stuck) || warning.kind.leaves_doubt()
    });
    explains_most_unanswered && !has_stall
}

/// Returns whether a warning proves a bug that is neither a breach nor the consequence of one.
fn has_other_bug(kind: WarningKind, warnings: &[Warning]) -> bool {
    proofs(warnings).any(|proof| {
        proof.kind != kind
            && !WarningKind::BREACHES.contains(&proof.kind)
            && !Breach::CONSEQUENCES.contains(&proof.kind)
    })
}

/// Returns the completions of the operations that got no usable reply.
fn unanswered(history: &History) -> impl Iterator<Item = &Operation> {
    history
        .clients()
        .filter(|op| (op.kind == Kind::Info || is_timeout(op)) && !NEVER_OK.contains(&&*op.f))
}
