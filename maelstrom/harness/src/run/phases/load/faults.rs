//! Injects the faults of the load phase: those of the nemesis's schedules, and the adversary's attacks.

use std::time::Duration;

use anyhow::Result;

use super::adversary::Attacks;
use crate::cluster::nemesis::{Action, FaultContext, FaultRecord, Nemesis};
use crate::run::runner::{Runner, earliest};

/// Faults may become due faster than they can be applied. To ensure that the run ends, any backlog that remains this
/// long after the end of the faults is dropped.
const BACKLOG_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) struct FaultInjector<'p> {
    pub nemesis: &'p mut Nemesis,
    pub attacks: Attacks,
    /// No fault starts at or after this time.
    pub end: Duration,
    /// Whether all faults are healed at `end`.
    pub heals_at_end: bool,
}

impl FaultInjector<'_> {
    /// Starts and stops the faults that are due. Returns the time at which to call this method again, if any.
    pub(super) fn run_due(&mut self, runner: &mut Runner<'_>) -> Result<Option<Duration>> {
        let next_fault_at = self.run_nemesis(runner)?;
        let next_move_at = self.attacks.run_due(runner, self.end)?;
        Ok(earliest([next_fault_at, next_move_at]))
    }

    fn run_nemesis(&mut self, runner: &mut Runner<'_>) -> Result<Option<Duration>> {
        loop {
            let now = runner.now();
            let end = self.end;
            let should_apply = |at: &Duration| *at < end && now < end + BACKLOG_TIMEOUT;
            match self.nemesis.next_at().filter(should_apply) {
                Some(at) if at > now => return Ok(Some(at)),
                Some(_) => {
                    self.update(runner, |nemesis, cx| {
                        nemesis.act(now, cx).into_iter().collect()
                    })?;
                    // The nemesis also takes a turn in the round-robin order of the client threads. `None` stands for
                    // the nemesis.
                    runner.threads.dispatch(None);
                }
                None if !self.heals_at_end || self.nemesis.is_over() => return Ok(None),
                None if now < end => return Ok(Some(end)),
                None => self.update(runner, Nemesis::heal)?,
            }
        }
    }

    /// Calls `update`, which starts or ends faults, and carries out the actions that it requests.
    fn update(
        &mut self,
        runner: &mut Runner<'_>,
        update: impl FnOnce(&mut Nemesis, &mut FaultContext<'_>) -> Vec<FaultRecord>,
    ) -> Result<()> {
        for action in runner.record_faults(|cx| update(self.nemesis, cx)) {
            match action {
                Action::StartAdversary(adversary) => self.attacks.start(runner, adversary)?,
                Action::StopAdversary => self.attacks.stop(runner)?,
                action => runner.apply(action)?,
            }
        }
        Ok(())
    }
}
