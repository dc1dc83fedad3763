//! The two phases of a run. The main phase executes operations and injects faults. The final phase reads the cluster's
//! state after all faults have ended.

use std::time::Duration;

use anyhow::Result;

use super::{Run, earliest};
use crate::generator::{Generator, Next, Pinned, Turn};
use crate::workload::FinalPhase;

/// The time that the cluster has to recover between the end of all faults and the final operations.
pub const RECOVERY: Duration = Duration::from_secs(10);

/// The result of polling the generator.
enum Polled {
    /// An operation was invoked. The field is the time at which the operation was due.
    Invoked(Duration),
    /// No operation can start until the given time, or until another operation completes.
    Wait(Option<Duration>),
    /// The generator is exhausted.
    Done,
}

impl Run<'_> {
    /// Executes operations and injects faults until the time limit, which is measured from `begin`.
    pub(super) async fn main_phase(
        &mut self,
        generator: Box<dyn Generator>,
        begin: Duration,
    ) -> Result<()> {
        let time_limit = self.plan.settings.time_limit;
        let fault_free_tail = self.plan.fault_free_tail;
        let has_traffic = self.plan.settings.rate > 0.0 || self.plan.steering.is_some();
        self.generator = Some(if has_traffic {
            self.steerable(generator)
        } else {
            // Generate no operations, but let the generator observe the adversary's operations, because the final phase
            // may depend on them.
            Box::new(Pinned::new(Vec::new(), generator))
        });
        let faults_end = begin + time_limit.saturating_sub(fault_free_tail);
        let mut cutoff = begin + time_limit;
        let mut is_first = true;
        while self.now() < cutoff {
            self.settle()?;
            let next_command = self.execute_due_commands()?;
            if self.steered.is_stopped {
                break;
            }
            let next_fault = self.run_nemesis(faults_end)?;
            let next_fault = earliest(next_fault, self.run_adversary(faults_end)?);
            let next_operation = match self.invoke_next(cutoff)? {
                Polled::Invoked(at) => {
                    // The time limit is measured from the first operation.
                    if std::mem::take(&mut is_first) {
                        cutoff = at + time_limit;
                    }
                    continue;
                }
                Polled::Wait(until) => until,
                // Keep running until the time limit, even though there are no more operations.
                Polled::Done => Some(cutoff),
            };
            let next = earliest(earliest(next_fault, next_command), next_operation);
            // As in Maelstrom, end the phase early if nothing else is due before the time limit. An interactive run
            // continues, because the user may still send a command.
            if next_operation.is_some_and(|at| at >= cutoff)
                && next.is_some_and(|at| at >= cutoff)
                && (has_traffic || self.attack_count > 0)
                && !self.is_interactive()
            {
                break;
            }
            self.observer
                .progress(self.now().saturating_sub(begin), time_limit);
            self.wait(earliest(next, Some(cutoff))).await?;
        }
        self.stop_attack()?;
        // Keep the generator until all operations have completed, because the final phase may depend on their results.
        self.drain().await?;
        self.generator = None;
        Ok(())
    }

    /// Ends all faults, lets the cluster recover, and executes the workload's final operations.
    pub(super) async fn final_phase(&mut self, phase: FinalPhase) -> Result<()> {
        self.heal()?;
        self.observer.milestone("Waiting for recovery...");
        self.final_wait_began = Some(self.now());
        self.idle_until(self.now() + RECOVERY).await?;
        self.generator = Some(phase.generator);
        self.is_final_phase = true;
        let cutoff = phase.limit.map(|limit| self.now() + limit);
        loop {
            self.settle()?;
            match self.invoke_next(cutoff.unwrap_or(Duration::MAX))? {
                Polled::Invoked(_) => continue,
                Polled::Wait(until) => {
                    if cutoff.is_some_and(|cutoff| self.now() >= cutoff) {
                        break;
                    }
                    self.wait(earliest(until, cutoff)).await?;
                }
                Polled::Done => break,
            }
        }
        self.drain().await
    }

    /// Runs the event loop until `end` without starting new operations.
    pub(super) async fn idle_until(&mut self, end: Duration) -> Result<()> {
        while self.now() < end {
            self.settle()?;
            self.wait(Some(end)).await?;
        }
        Ok(())
    }

    /// Waits until all pending operations have completed.
    async fn drain(&mut self) -> Result<()> {
        loop {
            self.settle()?;
            if self.threads.all_free() && !self.awaits_answers() {
                return Ok(());
            }
            self.wait(None).await?;
        }
    }

    /// Polls the generator, and invokes the next operation if one is due before `cutoff`.
    fn invoke_next(&mut self, cutoff: Duration) -> Result<Polled> {
        let now = self.now();
        let Some(generator) = &mut self.generator else {
            return Ok(Polled::Done);
        };
        if now >= cutoff {
            return Ok(Polled::Wait(Some(cutoff)));
        }
        let mut turn = Turn {
            now,
            threads: &self.threads,
            rng: &mut self.generator_rng,
        };
        match generator.next(&mut turn) {
            Next::Invoke {
                thread,
                at,
                invocation,
            } => {
                if self.keeps_operation() {
                    self.begin(thread, at, invocation)?;
                } else {
                    // Threads are assigned round-robin. Advance to the next thread anyway, so that later operations go
                    // to the same nodes as in the original run.
                    self.threads.dispatch(None);
                }
                Ok(Polled::Invoked(at))
            }
            Next::Wait(until) => Ok(Polled::Wait(until)),
            Next::Done => Ok(Polled::Done),
        }
    }

    /// Counts a generated operation, and returns whether to execute it, which is false if shrinking removed it.
    /// Shrinking never removes operations from the final phase. If it did, the last reads would come from the main
    /// phase, in which correct nodes may return stale values.
    fn keeps_operation(&mut self) -> bool {
        if self.is_final_phase {
            return true;
        }
        let index = self.operations_generated;
        self.operations_generated += 1;
        self.plan.kept_operations.contains(index)
    }

    /// Starts and stops the faults that are due before `end`, and returns the time of the nemesis's next action. If the
    /// main phase ends with a fault-free period, all faults are healed at `end`.
    fn run_nemesis(&mut self, end: Duration) -> Result<Option<Duration>> {
        loop {
            let now = self.now();
            // Skip any faults that are still overdue one second after `end`. Faults may become due faster than they can
            // be applied, and the run would then never end.
            let is_in_time = |at: &Duration| *at < end && now < end + Duration::from_secs(1);
            match self.plan.nemesis.next_at().filter(is_in_time) {
                Some(at) if at > now => return Ok(Some(at)),
                Some(_) => {
                    self.with_faults(|nemesis, cx| nemesis.act(now, cx).into_iter().collect())?;
                    self.threads.dispatch(None);
                }
                None if self.plan.fault_free_tail.is_zero() || self.plan.nemesis.is_over() => {
                    return Ok(None);
                }
                None if now < end => return Ok(Some(end)),
                None => self.heal()?,
            }
        }
    }
}
