//! The two phases of a run. The main phase executes operations and injects faults. The final phase reads the cluster's
//! state after all faults have ended.

use std::time::Duration;

use anyhow::Result;

use super::{Run, earliest};
use crate::generator::{Generator, Next, PinnedGenerator, Turn};
use crate::workload::FinalPhase;

/// How long the final phase waits for the cluster to recover after all faults have ended.
pub(crate) const RECOVERY_PERIOD: Duration = Duration::from_secs(10);

/// The result of polling the generator.
enum PollResult {
    /// An operation was invoked. The field is the time at which the operation was due.
    Invoked(Duration),
    /// No operation can start before the given time. `None` means that a pending operation must complete first.
    Wait(Option<Duration>),
    /// The generator is exhausted.
    Done,
}

impl Run<'_> {
    /// Executes operations and injects faults until the time limit. The limit is measured from the first operation, or
    /// from `start` if there is no operation.
    pub(super) async fn run_main_phase(
        &mut self,
        generator: Box<dyn Generator>,
        start: Duration,
    ) -> Result<()> {
        let time_limit = self.plan.settings.time_limit;
        let fault_free_tail = self.plan.fault_free_tail;
        // `steering` is set if the run accepts commands, for example from an interactive user.
        let has_traffic = self.plan.settings.rate > 0.0 || self.plan.steering.is_some();
        self.generator = Some(if has_traffic {
            self.with_rate_control(generator)
        } else {
            // The rate is 0, so use a generator with a fixed, empty list of operations. The *adversary* (a nemesis that
            // sends requests of its own) may still perform operations. The original generator keeps observing those
            // operations, because the final phase may depend on them.
            Box::new(PinnedGenerator::new(Vec::new(), generator))
        });
        let faults_end_at = start + time_limit.saturating_sub(fault_free_tail);
        let mut cutoff = start + time_limit;
        let mut is_first_operation = true;
        while self.now() < cutoff {
            self.process_due_events()?;
            let next_command_at = self.execute_due_commands()?;
            if self.steering_state.is_stopped {
                break;
            }
            let next_fault_at = self.run_nemesis(faults_end_at)?;
            let next_fault_at = earliest(next_fault_at, self.run_adversary(faults_end_at)?);
            let next_operation_at = match self.invoke_next(cutoff)? {
                PollResult::Invoked(at) => {
                    // From now on, measure the time limit from the first operation instead of from `start`.
                    if std::mem::take(&mut is_first_operation) {
                        cutoff = at + time_limit;
                    }
                    continue;
                }
                PollResult::Wait(until) => until,
                // There are no more operations, so wait for the time limit.
                PollResult::Done => Some(cutoff),
            };
            let next_event_at =
                earliest(earliest(next_fault_at, next_command_at), next_operation_at);
            // Like Maelstrom, end the phase early if nothing else is due before the time limit. Never end an
            // interactive run early, because the user may still send a command. A run that has neither client traffic
            // nor attacks by the adversary also continues until the time limit.
            if next_operation_at.is_some_and(|at| at >= cutoff)
                && next_event_at.is_some_and(|at| at >= cutoff)
                && (has_traffic || self.attack_count > 0)
                && !self.is_interactive()
            {
                break;
            }
            self.observer
                .progress(self.now().saturating_sub(start), time_limit);
            self.wait_for_event(earliest(next_event_at, Some(cutoff)))
                .await?;
        }
        self.stop_attack()?;
        // Keep the generator until all operations have completed, because the final phase may depend on their results.
        self.await_pending_operations().await?;
        self.generator = None;
        Ok(())
    }

    /// Ends all faults, lets the cluster recover, and executes the workload's final operations.
    pub(super) async fn run_final_phase(&mut self, phase: FinalPhase) -> Result<()> {
        self.heal_faults()?;
        self.observer.milestone("Waiting for recovery...");
        self.recovery_wait_started_at = Some(self.now());
        self.idle_until(self.now() + RECOVERY_PERIOD).await?;
        self.generator = Some(phase.generator);
        self.is_final_phase = true;
        let cutoff = phase.limit.map(|limit| self.now() + limit);
        loop {
            self.process_due_events()?;
            match self.invoke_next(cutoff.unwrap_or(Duration::MAX))? {
                PollResult::Invoked(_) => continue,
                PollResult::Wait(until) => {
                    if cutoff.is_some_and(|cutoff| self.now() >= cutoff) {
                        break;
                    }
                    self.wait_for_event(earliest(until, cutoff)).await?;
                }
                PollResult::Done => break,
            }
        }
        self.await_pending_operations().await
    }

    /// Runs the event loop until `end` without starting new operations.
    pub(super) async fn idle_until(&mut self, end: Duration) -> Result<()> {
        while self.now() < end {
            self.process_due_events()?;
            self.wait_for_event(Some(end)).await?;
        }
        Ok(())
    }

    /// Waits until all pending operations have completed.
    async fn await_pending_operations(&mut self) -> Result<()> {
        loop {
            self.process_due_events()?;
            if self.threads.all_free() && !self.has_pending_manual_requests() {
                return Ok(());
            }
            self.wait_for_event(None).await?;
        }
    }

    /// Polls the generator, and invokes the next operation if one is due before `cutoff`.
    fn invoke_next(&mut self, cutoff: Duration) -> Result<PollResult> {
        let now = self.now();
        let Some(generator) = &mut self.generator else {
            return Ok(PollResult::Done);
        };
        if now >= cutoff {
            return Ok(PollResult::Wait(Some(cutoff)));
        }
        let mut context = Turn {
            now,
            threads: &self.threads,
            rng: &mut self.generator_rng,
        };
        match generator.next(&mut context) {
            Next::Invoke {
                thread,
                at,
                invocation,
            } => {
                if self.admit_operation() {
                    self.begin_operation(thread, at, invocation)?;
                } else {
                    // This is a replay of an earlier run, and the replay omits this operation (see `admit_operation`).
                    // Client threads take turns in round-robin order, so use up this thread's turn anyway. Later
                    // operations then go to the same nodes as in the earlier run.
                    self.threads.dispatch(None);
                }
                Ok(PollResult::Invoked(at))
            }
            Next::Wait(until) => Ok(PollResult::Wait(until)),
            Next::Done => Ok(PollResult::Done),
        }
    }

    /// Counts a generated operation, and returns whether to execute it.
    ///
    /// *Shrinking* minimizes a failing run by replaying it with only the operations in `plan.kept_operations`. The
    /// operations of the final phase are always kept. Without them, the checker would treat the last reads of the main
    /// phase as the final reads. Those reads may be stale even on correct nodes.
    fn admit_operation(&mut self) -> bool {
        if self.is_final_phase {
            return true;
        }
        let index = self.operations_generated;
        self.operations_generated += 1;
        self.plan.kept_operations.contains(index)
    }

    /// Starts and stops the faults that are due now. Faults that are scheduled at or after `end` are ignored. If the
    /// main phase ends with a fault-free period (`fault_free_tail`), this method heals all faults at `end`. Returns the
    /// time of the nemesis's next action, or `None` if the nemesis has nothing left to do.
    fn run_nemesis(&mut self, end: Duration) -> Result<Option<Duration>> {
        loop {
            let now = self.now();
            // Faults may become due faster than they can be applied. To ensure that the run ends, drop any backlog that
            // remains one second after `end`.
            let should_apply = |at: &Duration| *at < end && now < end + Duration::from_secs(1);
            match self.plan.nemesis.next_at().filter(should_apply) {
                Some(at) if at > now => return Ok(Some(at)),
                Some(_) => {
                    self.update_faults(|nemesis, cx| nemesis.act(now, cx).into_iter().collect())?;
                    // The nemesis also takes a turn in the round-robin order of the client threads. `None` stands for
                    // the nemesis.
                    self.threads.dispatch(None);
                }
                None if self.plan.fault_free_tail.is_zero() || self.plan.nemesis.is_over() => {
                    return Ok(None);
                }
                None if now < end => return Ok(Some(end)),
                None => self.heal_faults()?,
            }
        }
    }
}
