//! Performs one run of a job, on any harness, and decides whether its result counts.

use std::slice;
use std::thread;

use anyhow::Result;
use eddy_harness::analysis::ending::Failure;
use eddy_harness::cluster::host::{CancelReason, Interrupted, Interrupts};
use eddy_harness::tools::progress::print_above;

use super::board::Board;
use super::maelstrom::Maelstrom;
use super::{Job, Purpose, RunPreferences};
use crate::check::AbortCause;
use crate::results::{Assessment, Harness, MachineLoad, Origin, RunResult};
use crate::run;
use crate::seed::Seed;
use crate::session::Monitor;
use crate::simulation::{Reduction, WarningKind};
use crate::spec::{TestSpec, command_line, own_program_name, with_flag};

impl Job {
    /// Performs the run of `spec`, the job's test for `seed`. Returns `None` if a cancellation has left no result.
    pub(super) fn perform(
        &self,
        spec: &TestSpec,
        seed: Seed,
        is_first_run: bool,
        maelstrom: Option<&Maelstrom>,
    ) -> Option<RunResult> {
        if let Ok(program) = spec.program() {
            program.count_run();
        }
        let attempt = match maelstrom {
            Some(maelstrom) if self.bench == Harness::Maelstrom => maelstrom.run(spec),
            _ => self.purpose.perform(spec, seed, is_first_run),
        };
        let mut result = match attempt {
            Ok(result) => result,
            Err(error) if error.is::<Interrupted>() => return None,
            Err(error) if self.bench == Harness::Maelstrom => {
                RunResult::of_error(AbortCause::Harness, &error)
            }
            Err(error) => run::result_from_error(spec, seed, &error),
        };
        if self.bench != Harness::Simulated {
            result.origin.load = result
                .origin
                .directory
                .as_deref()
                .and_then(MachineLoad::read_from_run);
        } else if is_first_run
            && !matches!(self.purpose, Purpose::Show(..))
            && let Some(caveat) = run::explain_simulation_only_failure(spec, seed, &result)
        {
            let failure = result.reason();
            let headline = format!("{}. {caveat}", failure.trim_end_matches('.'));
            result.revise(|observations, _| observations.real_time_finding = Some(headline));
        }
        if let Ok(program) = spec.program() {
            program.note_shared_files(&result, self.bench);
        }
        Some(result)
    }

    /// Gives up on a run that is still busy after a signal. Says so, and returns what its checkers have found.
    pub(super) fn abandon(&self, seed: Seed, monitor: &Monitor) -> Option<RunResult> {
        let mut status = monitor.status();
        let unfinished = status.unfinished.take();
        let mut line = status.interruption()?;
        if let Some(run) = &unfinished {
            // The run's own thread writes its verdict under the same lock.
            if let Ok(interrupts) = Interrupts::watch() {
                interrupts.run_uninterrupted(|| run.store());
            }
            let eddy = own_program_name();
            let path = run.directory.display();
            line += &format!(" Finish it with: {eddy} analyze {path} --report {path}");
        }
        print_above(line);
        if let (Purpose::Show(reporting, _), Some(run)) = (&self.purpose, &unfinished) {
            run.conclude(reporting.output());
        }
        Some(status.checked.take()?.with_origin(Origin {
            seed: Some(seed.0),
            replay_command: Some(command_line(&self.test_for_seed(seed), seed)),
            ..Origin::default()
        }))
    }

    /// Returns whether the result of a run counts although the run was canceled before it ended.
    pub(super) fn outlasts(&self, reason: CancelReason, result: &RunResult) -> bool {
        // A run that is shown has already printed its result, and the exit code must agree with it.
        if matches!(self.purpose, Purpose::Show(..)) {
            return true;
        }
        // In a real-time search, the run that has canceled the others may be the last to end.
        if reason == CancelReason::EnoughFailures && result.has_bug() {
            return true;
        }
        // The cancellation itself causes this warning.
        if result.ending().failure() == Some(&Failure::Denied)
            && result.warning(WarningKind::UnfinishedCheck).is_some()
        {
            return false;
        }
        let assessment = Assessment::from_runs(&self.suite, slice::from_ref(result));
        matches!(assessment, Assessment::NotSolved(_))
    }

    /// If the job replays a failure that a change to the program has merely hidden, replaces the job's run with a
    /// [variation](run::find_failing_variation) that still fails.
    pub(super) fn vary_replay(&mut self, preferences: &RunPreferences) -> Result<()> {
        let seed = match self.seeds().next() {
            Some(seed) if self.seeds.count() == 1 => seed,
            _ => return Ok(()),
        };
        if let Some(reduction) = self.find_failing_variation(seed, preferences)? {
            self.spec = self.spec.reduced(&reduction);
            if let Purpose::Search(strategies) = &mut self.purpose {
                strategies.reduce(&reduction);
            }
        }
        Ok(())
    }

    fn find_failing_variation(
        &self,
        seed: Seed,
        preferences: &RunPreferences,
    ) -> Result<Option<Reduction>> {
        let board = Board::new(None, preferences);
        thread::scope(|threads| {
            let _display = board.display(threads)?;
            let spec = TestSpec {
                monitor: board.start_replay((0, 0), self, seed),
                ..self.test_for_seed(seed)
            };
            run::find_failing_variation(&spec, seed, preferences.max_concurrent_runs)
        })
    }

    /// Adds `--vary` to the replay command of a simulated failure that is not stored. Without the stored run, the
    /// replay cannot know that an earlier build failed.
    pub(super) fn mark_unstored_failure(&self, run: &mut RunResult) {
        // The replay has no message limit, so it may pass although nothing has changed.
        let may_have_flooded = self.spec.message_limit.is_some() && run.verdict().is_none();
        if self.bench == Harness::Simulated
            && !may_have_flooded
            && run.origin.directory.is_none()
            && run.has_bug()
            && let Some(command) = &mut run.origin.replay_command
        {
            *command = with_flag(command, "--vary");
        }
    }
}
