//! Output that breaks the protocol comes first.
//!
//! A client cannot use such output, so its request fails or times out. The checkers, the audits and the recovery check
//! then see a cluster that ignores requests or lacks values. This module decides for all workloads and phases which
//! warning is the headline, and whether the run's other findings merely follow from it. It never changes a verdict.

use crate::check::silence::is_timeout;
use crate::check::stats::NEVER_OK;
use crate::check::{Breach, Results};
use crate::ending::{has_anomaly, has_only_missing_values, proofs};
use crate::history::{History, Kind, Operation};
use crate::warning::{RecoveryStatus, Warning, WarningKind};

impl Results {
    /// Looks for a [`Breach`] among the warnings of the run.
    pub(crate) fn find_breach(&mut self, history: &History, warnings: &[Warning]) {
        let failures = self.workload_failures();
        let of_kind = |kind| warnings.iter().filter(move |warning| warning.kind == kind);
        // Values of the wrong type pass the schema of a set, and the right ones then seem to be lost.
        let impossible_value = failures
            .contains("lost")
            .then_some(WarningKind::UnwrittenValue);
        let mut kinds = impossible_value.into_iter().chain(WarningKind::BREACHES);
        let Some(example) = kinds.find_map(|kind| of_kind(kind).next()) else {
            return;
        };
        let kind = example.kind;
        let total: u64 = of_kind(kind).map(|warning| warning.count).sum();
        let mut text = example.first.clone();
        if total > 1 {
            text += &format!(". The run has {}", kind.counted(total));
        }

        // An unusable reply only leaves the outcome of its operation unknown, and the checkers allow for that. It causes
        // a finding only if something seems to be missing at the end, because the reply was to a final read.
        let is_something_missing =
            has_only_missing_values(&failures) || !self.workload().proves_anomaly();
        let follows_from_breach = if !has_anomaly(&failures) || failures.contains("malformed-reply")
        {
            true
        } else if Breach::OF_REPLIES.contains(&kind) {
            let load_end = self.settings().time_limit;
            is_something_missing && unanswered(history).any(|op| op.time >= load_end)
        } else {
            is_something_missing
        };
        // A few broken replies explain neither a stall nor the timeouts of many other requests. The recovery check
        // reports a proof if such replies caused its stall.
        let is_stall = |warning: &Warning| {
            warning.kind.recovery_status() >= Some(RecoveryStatus::Stuck)
                || warning.kind.leaves_doubt()
        };
        let is_main_problem = kind.proves_bug()
            || 2 * total > unanswered(history).count() as u64 && !warnings.iter().any(is_stall);
        let has_other_bug = proofs(warnings).any(|proof| {
            proof.kind != kind
                && !WarningKind::BREACHES.contains(&proof.kind)
                && !Breach::CONSEQUENCES.contains(&proof.kind)
        });
        self.breach = Some(Breach {
            explains_run: follows_from_breach && is_main_problem && !has_other_bug,
            ..Breach::new(kind, &text)
        });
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

/// Returns the completions of the operations that got no usable reply.
fn unanswered(history: &History) -> impl Iterator<Item = &Operation> {
    history
        .clients()
        .filter(|op| (op.kind == Kind::Info || is_timeout(op)) && !NEVER_OK.contains(&&*op.f))
}
