//! The load phase executes the workload's operations and injects faults until the time limit. A user or a schedule may
//! also steer it with commands.

mod additions;
mod adversary;
mod commands;
mod faults;
mod manual_request;
mod message_control;

use std::time::Duration;

use anyhow::Result;

use super::operations::Operations;
use super::{Plan, SharedState};
use crate::cluster::generator::{Generator, Invocation, Next, PinnedGenerator};
use crate::cluster::host::Interrupted;
use crate::run::observer::Event;
use crate::run::runner::{Runner, earliest};
use crate::run::workload::{FinalPhase, Phases};
use crate::tools::decisions::Kept;

use adversary::Attacks;
use faults::FaultInjector;

pub(super) use additions::AddedCommands;
pub(super) use commands::Commands;

/// Returns the generators of the load phase and of the final reads. The plan may replace those of the workload.
pub(super) fn generators(plan: &mut Plan, commands: Option<&mut Commands>) -> Phases {
    let mut generators = match (plan.generator.take(), commands) {
        (Some(main), _) => Phases { main, last: None },
        (None, Some(commands)) => commands.generators(&*plan.workload, &plan.settings),
        (None, None) => plan.workload.phases(&plan.settings),
    };
    if !plan.pinned_operations.is_empty() {
        let pinned = PinnedGenerator::new(plan.pinned_operations.clone(), generators.main);
        generators.main = Box::new(pinned);
    }
    if let Some(operation) = plan.final_operation.take() {
        generators.last = Some(FinalPhase::once_per_thread(operation));
    }
    generators
}

/// Runs the phase. Its time limit is measured from the first operation, or from `start` if there is no operation.
///
/// Returns the generator, which observes the history until it is dropped.
pub(super) async fn run(
    runner: &mut Runner<'_>,
    plan: &mut Plan,
    state: &mut SharedState,
    commands: Option<&mut Commands>,
    added: &mut AddedCommands,
    generator: Box<dyn Generator>,
    start: Duration,
) -> Result<Operations> {
    let has_traffic = plan.settings.rate > 0.0 || commands.is_some();
    let generator = match &commands {
        Some(commands) => {
            let generator = commands.with_rate_control(generator);
            (plan.adapt_steered_load)(generator, &plan.workload, &runner.history)
        }
        None if has_traffic => generator,
        // The adversary may still perform operations. The workload's generator keeps observing them, because the final
        // reads may depend on them.
        None => Box::new(PinnedGenerator::new(Vec::new(), generator)),
    };
    let is_interactive = commands
        .as_ref()
        .is_some_and(|commands| commands.is_interactive());
    // The history must not depend on whether the recovery check follows.
    let may_hold_partition = !state.has_final_reads && plan.fault_free_tail.is_zero();
    let fault_period = plan
        .settings
        .time_limit
        .saturating_sub(plan.fault_free_tail);
    let mut load = Load {
        operations: Operations::attach(runner, generator),
        faults: FaultInjector {
            attacks: Attacks::attach(runner, plan, has_traffic, may_hold_partition),
            nemesis: &mut plan.nemesis,
            end: start + fault_period,
            heals_at_end: !plan.fault_free_tail.is_zero(),
        },
        kept_operations: &plan.kept_operations,
        commands,
        added,
        state,
        has_traffic,
        is_interactive,
    };
    runner.nodes.may_fail = is_interactive;
    let result = load.run(runner, start).await;
    runner.nodes.may_fail = false;
    load.state.held_partition = load.faults.attacks.held_partition;
    plan.moves = load.faults.attacks.into_moves();
    result.map(|()| load.operations)
}

struct Load<'p> {
    operations: Operations,
    /// The operations to execute. Shrinking replays a failing run without the others.
    kept_operations: &'p Kept,
    faults: FaultInjector<'p>,
    commands: Option<&'p mut Commands>,
    added: &'p mut AddedCommands,
    state: &'p mut SharedState,
    /// Whether the workload's clients or commands may send requests.
    has_traffic: bool,
    /// Whether a user sends the commands while the run is in progress.
    is_interactive: bool,
}

impl Load<'_> {
    async fn run(&mut self, runner: &mut Runner<'_>, start: Duration) -> Result<()> {
        self.run_until_time_limit(runner, start).await?;
        self.added.additions.report.borrow_mut().load_end = Some(runner.now());
        self.faults.attacks.stop(runner)?;
        // The generator sees the pending operations complete, because the final reads may depend on their results.
        loop {
            runner.process_due_events()?;
            self.added.execute_due(runner, self.faults.nemesis)?;
            if !runner.has_pending_requests() {
                break;
            }
            self.wait_for_event(runner, None).await?;
        }
        if let Some(commands) = &mut self.commands {
            commands.close(runner);
        }
        Ok(())
    }

    async fn run_until_time_limit(
        &mut self,
        runner: &mut Runner<'_>,
        start: Duration,
    ) -> Result<()> {
        let time_limit = runner.settings.time_limit;
        let mut cutoff = start + time_limit;
        let fixed_end = self.added.additions.load_end;
        // The run that ended at that time may have generated an operation or a fault in its last instant.
        let past_fixed_end = fixed_end.map(|end| end + Duration::from_micros(1));
        while runner.now() < cutoff && past_fixed_end.is_none_or(|end| runner.now() < end) {
            runner.process_due_events()?;
            let mut next_command_at = None;
            if let Some(commands) = &mut self.commands {
                next_command_at = commands.execute_due(runner, self.faults.nemesis)?;
                if commands.is_stopped {
                    break;
                }
            }
            self.added.execute_due(runner, self.faults.nemesis)?;
            let next_fault_at = self.faults.run_due(runner)?;
            let rng = &mut self.state.generator_rng;
            let next_operation_at = match self.operations.next(runner, rng, cutoff) {
                Next::Invoke {
                    thread,
                    at,
                    invocation,
                } => {
                    let is_first_operation = self.state.operations_generated == 0;
                    if is_first_operation {
                        cutoff = at + time_limit;
                    }
                    self.begin_or_skip_operation(runner, thread, at, invocation)?;
                    continue;
                }
                Next::Wait(until) => until,
                Next::Done => Some(cutoff),
            };
            let next_event_at = earliest([next_fault_at, next_command_at, next_operation_at]);
            // Like Maelstrom, end the phase early if nothing else is due before the time limit.
            let is_nothing_due = next_operation_at.is_some_and(|at| at >= cutoff)
                && next_event_at.is_some_and(|at| at >= cutoff);
            if is_nothing_due
                && self.may_end_early()
                && fixed_end.is_none_or(|end| runner.now() >= end)
            {
                break;
            }
            runner.observers.notify(Event::Progress {
                elapsed: runner.now().saturating_sub(start),
                total: time_limit,
            });
            self.wait_for_event(
                runner,
                earliest([next_event_at, Some(cutoff), past_fixed_end]),
            )
            .await?;
        }
        Ok(())
    }

    /// Begins an operation that the generator has produced, unless shrinking has removed it.
    fn begin_or_skip_operation(
        &mut self,
        runner: &mut Runner<'_>,
        thread: usize,
        at: Duration,
        invocation: Invocation,
    ) -> Result<()> {
        let number = self.state.operations_generated;
        self.state.operations_generated += 1;
        if self.kept_operations.contains(number) {
            return runner.begin_operation(thread, at, invocation);
        }
        // Client threads take turns in round-robin order, so use up this thread's turn anyway.
        // Later operations then go to the same nodes as in the run that is being shrunk.
        runner.threads.dispatch(None);
        Ok(())
    }

    /// Returns whether the phase may end before its time limit. An interactive run may not, because
    /// the user can still send a command. Neither may a run without client traffic or attacks.
    fn may_end_early(&self) -> bool {
        let has_requests = self.has_traffic || self.faults.attacks.count > 0;
        has_requests && !self.is_interactive
    }

    /// Waits for the next event or added command. In an interactive run, Ctrl-C ends only this phase.
    async fn wait_for_event(
        &mut self,
        runner: &mut Runner<'_>,
        until: Option<Duration>,
    ) -> Result<()> {
        let until = earliest([until, self.added.next_at()]);
        match (runner.wait_for_event(until).await, &mut self.commands) {
            (Err(error), Some(commands)) if self.is_interactive && error.is::<Interrupted>() => {
                commands.stop_after_interrupt(runner);
                Ok(())
            }
            (result, _) => result,
        }
    }
}
