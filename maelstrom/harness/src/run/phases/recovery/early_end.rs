//! Decides what it means if an error ends the check early. Such a check has not seen the cluster recover, so it leaves a
//! warning unless the run fails anyway.

use std::time::Duration;
use std::{fmt, io};

use anyhow::{Result, bail, ensure};

use super::RecoveryCheck;
use crate::cluster::host::{Interrupted, TooManyMessages};
use crate::cluster::trace::Symptom;
use crate::run::check::{self, Verdict};
use crate::run::phases::Storm;
use crate::run::warning::{WarningKind, Warnings};

/// A reason why the check itself decides to end early.
#[derive(Debug)]
pub(super) enum EarlyEnd {
    /// The run has already failed, and the check would add nothing. The string gives the reason.
    NotNeeded(&'static str),
    /// The workload does not provide what the check needs.
    Unsupported(String),
}

impl EarlyEnd {
    pub(super) fn unsupported(problem: impl fmt::Display) -> EarlyEnd {
        EarlyEnd::Unsupported(format!("{problem:#}"))
    }
}

impl fmt::Display for EarlyEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EarlyEnd::NotNeeded(reason) => f.write_str(reason),
            EarlyEnd::Unsupported(problem) => f.write_str(problem),
        }
    }
}

impl std::error::Error for EarlyEnd {}

impl RecoveryCheck<'_, '_> {
    /// Ends the check if the history is not valid, because the checkers explain the problem better.
    /// The check always continues once it has found late writes, which may excuse the verdict.
    pub(super) fn stop_unless_history_is_valid(&self, reason: &'static str) -> Result<()> {
        let is_valid = || {
            let workload = &*self.plan.workload;
            let settings = &self.plan.settings;
            check::check(self.history, workload, settings, None).verdict() == Verdict::Valid
        };
        ensure!(
            self.has_late_writes || *self.is_history_valid.get_or_init(is_valid),
            EarlyEnd::NotNeeded(reason)
        );
        Ok(())
    }

    /// Withdraws a stall in which requests failed, if the nodes did reply and the replies broke the protocol.
    pub(super) fn blame_unusable_replies(&mut self) -> Result<()> {
        let Some(stall) = &self.record.stall else {
            return Ok(());
        };
        if stall.symptom != Symptom::FailedRequests {
            return Ok(());
        }
        let stalled_since = Duration::from_micros(stall.since_us);
        let Some(proof) = self.runner.replies.unusable_since(stalled_since) else {
            return Ok(());
        };
        self.record.stall = None;
        self.warnings = Warnings::default();
        self.report(proof.kind, proof.count, &proof.first);
        bail!(EarlyEnd::NotNeeded("the replies broke the protocol"))
    }

    /// Adds the warning for the error that ended the check. As during the history, an error is the nodes' failure unless
    /// it is known to have another source.
    pub(super) fn report_early_end(&mut self, error: &anyhow::Error) {
        if let Some(EarlyEnd::NotNeeded(_)) = error.downcast_ref() {
            return;
        }
        // The host's limit on messages is derived from a limit for the history alone.
        let has_other_source = error.is::<EarlyEnd>()
            || error.is::<Interrupted>()
            || error.is::<TooManyMessages>()
            || error.chain().any(|cause| cause.is::<io::Error>())
            || self.runner.host.is_own_limit(error);
        if has_other_source {
            let text = format!("the recovery check could not continue: {error:#}");
            self.report(WarningKind::UnfinishedCheck, 1, &text);
        } else if error.is::<Storm>() {
            self.report(WarningKind::Storm, 1, &error.to_string());
        } else {
            self.report(WarningKind::AbortedCheck, 1, &format!("{error:#}"));
        }
    }
}
