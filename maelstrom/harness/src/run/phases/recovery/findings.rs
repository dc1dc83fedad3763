//! Turns the outcome of each wait into the check's findings: a status, times, warnings and a stall.

use std::time::Duration;

use super::RecoveryCheck;
use super::conditions::RecoveryPeriod;
use super::refusals::Refusals;
use super::wait::{Failure, Stalled, SuccessTiming, WaitOutcome};
use crate::cluster::trace::{Stall, Symptom};
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::warning::{RecoveryStatus, Warning, WarningKind};

impl RecoveryCheck<'_, '_> {
    /// Records the outcome of a wait, and returns whether the wait succeeded.
    pub(super) fn record_wait_outcome(
        &mut self,
        period: &RecoveryPeriod,
        wait_outcome: WaitOutcome,
    ) -> bool {
        match wait_outcome {
            WaitOutcome::Succeeded(timing) => {
                let time = self.record_recovery_time(period, timing);
                if time > RECOVERY_PERIOD {
                    let text = format!(
                        "full service returned {:.1} s {}{}",
                        time.as_secs_f64(),
                        period.when,
                        self.latency_remark()
                    );
                    self.report(WarningKind::SlowRecovery, 1, &text);
                }
                true
            }
            WaitOutcome::Unfinished => {
                let time = self.runner.now() - period.started_at;
                let text = format!(
                    "the cluster was still making progress when Eddy stopped waiting, {} s {}",
                    time.as_secs(),
                    period.when
                );
                self.report(WarningKind::UnfinishedCheck, 1, &text);
                false
            }
            WaitOutcome::Failed(Stalled {
                stall_time,
                failure,
            }) => {
                self.report_stall(stall_time, &failure, &period.when);
                false
            }
        }
    }

    /// Records and returns the time from the start of `period` to the end of a successful round of requests.
    pub(super) fn record_recovery_time(
        &mut self,
        period: &RecoveryPeriod,
        timing: SuccessTiming,
    ) -> Duration {
        let time = (timing.round_started_at + timing.duration).saturating_sub(period.started_at);
        self.recovery.time = self.recovery.time.max(time);
        // If the first round succeeds, the cluster may have recovered at any time before it.
        if !timing.is_first_round {
            self.recovery.measured_time = self.recovery.measured_time.max(Some(time));
        }
        time
    }

    pub(super) fn report_stall(&mut self, stall_time: Duration, failure: &Failure, when: &str) {
        let warning = failure.describe(stall_time, when, self.node_names());
        let kind = if self.is_patient {
            warning.kind
        } else {
            WarningKind::PossiblyStuck
        };
        let claim = warning.first.clone();
        self.report_warning(Warning { kind, ..warning });
        let since_us = (self.runner.now() - stall_time).as_micros() as u64;
        self.record.stall = Some(match failure {
            Failure::RequestsFailed {
                nodes,
                request_type,
                ..
            } => Stall {
                symptom: Symptom::FailedRequests,
                claim,
                nodes: self.names_of(nodes),
                since_us,
                request_type: Some(request_type.clone()),
                missing: None,
            },
            Failure::MissingData(discrepancy) => Stall {
                symptom: Symptom::MissingValues,
                claim,
                nodes: self.names_of(&[discrepancy.node]),
                since_us,
                request_type: None,
                missing: discrepancy.write.clone(),
            },
        });
    }

    pub(super) fn report_refusals(&mut self, refusals: Refusals, since: Duration) {
        self.report(WarningKind::RefusedRequests, 1, &refusals.text);
        self.record.stall = Some(Stall {
            symptom: Symptom::FailedRequests,
            claim: refusals.text,
            nodes: self.names_of(&refusals.nodes),
            since_us: since.as_micros() as u64,
            request_type: refusals.request_type,
            missing: None,
        });
    }

    pub(super) fn latency_remark(&self) -> String {
        if self.has_lowered_latency {
            ", once Eddy had lowered the latency".to_owned()
        } else {
            String::new()
        }
    }

    /// Returns whether the cluster has fully recovered, however slowly.
    pub(super) fn is_healthy(&self) -> bool {
        self.recovery.status <= RecoveryStatus::Slow && !self.is_unfinished
    }

    /// Records `count` occurrences of a warning. If the warning implies a worse recovery status, also updates the
    /// status.
    pub(super) fn report(&mut self, kind: WarningKind, count: u64, text: &str) {
        self.report_warning(Warning::of_cluster(kind, count, text.to_owned()));
    }

    /// Like [`report`](RecoveryCheck::report), for a warning about the whole cluster that may have a subject.
    pub(super) fn report_warning(&mut self, warning: Warning) {
        let kind = warning.kind;
        self.is_unfinished |= kind.leaves_doubt();
        if let Some(status) = kind.recovery_status()
            && status > self.recovery.status
        {
            self.recovery.status = status;
            self.recovery.evidence = Some(warning.first.clone());
        }
        self.warnings.extend(vec![warning], &[]);
    }
}
