//! Asks the workload whether the run's history can have produced the values on which the nodes agree.

use anyhow::Result;

use super::RecoveryCheck;
use super::conditions::RecoveryPeriod;
use super::wait::WaitOutcome;
use crate::run::workload::CompletedRun;
use crate::run::workload::read_back::{FinalValues, Refutation};

impl RecoveryCheck<'_, '_> {
    /// Reports the values that the check has read back if the history rules them out, and they do not change anymore.
    ///
    /// Nodes can agree on a value while a later write is still on its way, and the check reads the keys one request after
    /// another. It therefore waits as long as for a stuck cluster, and counts only the values that are still the same.
    /// The keys from `first_new_key` on are not the run's.
    pub(super) async fn check_final_values(&mut self, first_new_key: u64) -> Result<()> {
        if self.refute(&self.final_values).is_none() {
            return Ok(());
        }
        let mut values = std::mem::take(&mut self.final_values);
        self.report_long_wait();
        self.runner
            .idle_until(self.runner.now() + self.stall_timeout)
            .await?;
        let period = RecoveryPeriod::new(self.runner.now(), self.after_the_run());
        let mut keys = self.ledger.keys_from(0);
        // The check's own keys would change which keys the workload samples.
        keys.retain(|key| key.key < first_new_key as i64);
        let queries = self.queries_of(&keys)?;
        let wait_outcome = self.await_complete_answers(queries).await?;
        if !matches!(wait_outcome, WaitOutcome::Succeeded(_)) {
            self.record_wait_outcome(&period, wait_outcome);
            return Ok(());
        }
        values.retain(|key, value| self.final_values.get(key) == Some(value));
        if let Some(Refutation { warning, keys }) = self.refute(&values) {
            self.report_warning(warning);
            self.record.refuted_keys = keys;
        }
        Ok(())
    }

    fn refute(&self, values: &FinalValues) -> Option<Refutation> {
        let workload = &*self.plan.workload;
        let fault_counts = self.runner.net.faults().borrow().counts();
        let run = CompletedRun::new(
            workload,
            &self.plan.settings,
            self.history,
            fault_counts,
            self.runner.now(),
        );
        workload.refute_final_values(&run, values)
    }
}
