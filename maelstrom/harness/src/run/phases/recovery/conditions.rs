//! Waits for the three conditions of a recovered cluster: old writes are readable, new writes are accepted, and the new
//! writes are readable.

use std::time::Duration;

use anyhow::Result;

use super::RecoveryCheck;
use super::wait::WaitOutcome;
use crate::run::workload::DataModel;
use crate::run::workload::read_back::Query;

/// How long the check waits between adding elements to a set and first reading them back. Most solutions propagate an
/// element within this time, so the delay avoids repeated reads. Reading large sets is the main cost of a simulated
/// check. In real time, the wait would cost more than the reads.
const PROPAGATION_TIME: Duration = Duration::from_secs(1);

/// A period in which the cluster is expected to recover, usually from a fault that has just ended.
pub(super) struct RecoveryPeriod {
    /// The recovery time is measured from this instant.
    pub started_at: Duration,
    /// The phrase that warnings use for this period, such as `after n1 was restarted`.
    pub when: String,
}

impl RecoveryPeriod {
    pub(super) fn new(started_at: Duration, when: impl Into<String>) -> RecoveryPeriod {
        let when = when.into();
        RecoveryPeriod { started_at, when }
    }
}

impl RecoveryCheck<'_, '_> {
    /// Waits for the three conditions. The first holds once every node has fully answered `queries`.
    pub(super) async fn await_recovery(
        &mut self,
        period: &RecoveryPeriod,
        queries: Vec<Box<dyn Query>>,
    ) -> Result<()> {
        // Each wait sends rounds of requests until a round succeeds. If the very first round succeeds, the cluster may
        // have recovered long before that round. The round's timing then says nothing about the recovery time. The
        // exception is a first round that began as soon as the fault ended.
        let is_informative = |wait_outcome: &WaitOutcome| match wait_outcome {
            WaitOutcome::Succeeded(timing) => {
                !timing.is_first_round || timing.round_started_at <= period.started_at
            }
            _ => true,
        };
        let read_outcome = self.await_complete_answers(queries).await?;
        if !matches!(read_outcome, WaitOutcome::Succeeded(_)) {
            self.record_wait_outcome(period, read_outcome);
            return Ok(());
        }
        let first_new_key = self.ledger.next_key();
        let write_outcome = self
            .await_accepted_writes(&self.nodes.clone(), self.stall_timeout)
            .await?
            .map_or_else(WaitOutcome::Failed, WaitOutcome::Succeeded);
        // Full service returns with the later of the two waits.
        let latest_first = [write_outcome, read_outcome];
        if let Some(last_outcome) = latest_first.into_iter().find(is_informative) {
            let has_succeeded = self.record_wait_outcome(period, last_outcome);
            if !has_succeeded {
                return Ok(());
            }
        }
        self.await_new_writes_readable(period, first_new_key).await
    }

    /// Waits for the third condition: every node can read the writes from `first_new_key` on.
    async fn await_new_writes_readable(
        &mut self,
        period: &RecoveryPeriod,
        first_new_key: u64,
    ) -> Result<()> {
        let mut queries = self.queries(first_new_key)?;
        let is_replicated = self.nodes.len() > 1;
        // A single node has nothing to replicate, but it must still show that each kind of request works.
        let needs_dependent_writes =
            is_replicated || !self.runner.replies.has_every_kind_succeeded();
        if needs_dependent_writes && self.runner.nodes.kills == 0 {
            let writes = self.prepare_dependent_writes().await?;
            queries.extend(self.make_dependent_writes(writes).await?);
        }
        if is_replicated && self.model == DataModel::Set && !self.runner.host.is_real_time() {
            self.runner
                .idle_until(self.runner.now() + PROPAGATION_TIME)
                .await?;
        }
        // Record the outcome only if the wait failed. The time that a new write takes to propagate is latency, not
        // recovery time.
        let propagation_outcome = self.await_complete_answers(queries).await?;
        if matches!(propagation_outcome, WaitOutcome::Succeeded(_)) {
            self.has_seen_cluster_work = true;
        } else {
            let when = format!("since Eddy wrote new values {}", period.when);
            self.record_wait_outcome(
                &RecoveryPeriod::new(period.started_at, when),
                propagation_outcome,
            );
        }
        Ok(())
    }
}
