//! Executes a run's [`Additions`], in the load phase and after it.

use std::time::Duration;

use anyhow::Result;

use super::Commands;
use crate::cluster::nemesis::Nemesis;
use crate::cluster::steering::{Additions, Steering};
use crate::run::runner::{Runner, earliest};

/// How long the run and its faults continue after an addition. A request to a dead node times out after 5 s, so a
/// shorter time would hide that. The book's `edits.js` has the same number.
const WATCH_TIME: Duration = Duration::from_secs(6);

pub(in crate::run::phases) struct AddedCommands {
    pub(super) additions: Additions,
    executor: Commands,
    /// The time until which the effect of the latest addition is watched.
    pub watched_until: Duration,
}

impl AddedCommands {
    /// `commands` are the run's own.
    pub(crate) fn new(additions: Additions, commands: Option<&Commands>) -> AddedCommands {
        AddedCommands {
            additions,
            executor: Commands::beside(commands),
            watched_until: Duration::ZERO,
        }
    }

    /// Returns the time of the next command, if one remains.
    pub(crate) fn next_at(&self) -> Option<Duration> {
        self.additions.schedule.next_at()
    }

    pub(super) fn execute_due(
        &mut self,
        runner: &mut Runner<'_>,
        nemesis: &mut Nemesis,
    ) -> Result<()> {
        while let Some(issued) = self.additions.schedule.next(runner.now()) {
            let has_effect = self.executor.handle(runner, nemesis, issued)?;
            let mut report = self.additions.report.borrow_mut();
            report.added_effects.push(has_effect);
            if has_effect {
                self.watched_until = runner.now() + WATCH_TIME;
            }
        }
        Ok(())
    }

    /// Lets time pass until `end`, and executes the commands that become due. If one has an effect, waits instead until
    /// that effect has been watched and no request is pending, and returns `true`.
    pub(crate) async fn idle_until(
        &mut self,
        runner: &mut Runner<'_>,
        nemesis: &mut Nemesis,
        end: Duration,
    ) -> Result<bool> {
        let earlier = self.watched_until;
        loop {
            runner.process_due_events()?;
            self.execute_due(runner, nemesis)?;
            let has_effect = self.watched_until > earlier;
            let end = if has_effect { self.watched_until } else { end };
            let end = Some(end).filter(|end| runner.now() < *end);
            if end.is_none() && !(has_effect && runner.has_pending_requests()) {
                return Ok(has_effect);
            }
            runner
                .wait_for_event(earliest([self.next_at(), end]))
                .await?;
        }
    }
}
