//! A run is a sequence of phases.
//!
//! ```text
//! setup ─► load ─► heal ─► final reads ─► recovery ─► outage ─► recovery ─► …
//! └─────── Maelstrom's history ───────┘
//! ```
//!
//! A phase decides which operations and faults come next, and when it is over. Each is a module with a function that
//! drives the runner, and [`run`] calls those functions in order.
//!
//! A phase lets time pass with `Runner::idle_until`, injects faults with `update_faults`, and starts operations with
//! `begin_operation`. `request` sends a message that is not an operation, and `announce` prints a milestone.

mod final_reads;
mod heal;
mod load;
mod operations;
mod outcome;
mod plan;
mod progress;
mod recovery;
mod resume;
mod setup;
mod storm;

#[cfg(test)]
mod tests;

use std::pin::pin;
use std::task::{self, Poll};
use std::time::Duration;

use anyhow::Result;

use crate::cluster::host::{Host, TooManyMessages};
use crate::cluster::net::FaultId;
use crate::run::audits::{Audits, Visibility};
use crate::run::check::evidence::RECOVERY_PERIOD;
use crate::run::observer::{Event, Observer};
use crate::run::runner::Runner;
use crate::tools::seed::ChaCha8Rng;

use load::{AddedCommands, Commands};
use progress::ProgressReporter;
use recovery::{EarlierPhases, TrafficCounts};
use storm::StormWatch;

pub use outcome::Outcome;
pub use plan::Plan;
pub use progress::Progress;
pub use recovery::{Failover, Outage, Recovery};
pub use resume::RecordedPrefix;
pub use storm::{Storm, StormPolicy};

/// Runs the test that `plan` describes. `observer` receives all events up to the end of the history, and
/// after that only the nodes' log lines and states.
///
/// The run aborts if a node fails to initialize, if a node exits, or if the user interrupts the run.
/// [`Outcome::failure`] then holds the reason, and the outcome still contains everything recorded so far.
///
/// # Panics
///
/// Panics if the host's [`poll_wait`](Host::poll_wait) returns `Poll::Pending`.
pub fn run(plan: Plan, host: &mut dyn Host, observer: &mut dyn Observer) -> Outcome {
    run_with_progress(plan, host, observer, &mut |_| {})
}

/// Like [`run`], and reports its [`Progress`].
pub fn run_with_progress(
    plan: Plan,
    host: &mut dyn Host,
    observer: &mut dyn Observer,
    on_progress: &mut dyn FnMut(Progress<'_>),
) -> Outcome {
    poll_once(run_async(plan, host, observer, on_progress))
}

/// The async version of [`run`]. The future is pending while the host's [`poll_wait`](Host::poll_wait) is pending.
pub(crate) async fn run_async(
    plan: Plan,
    host: &mut dyn Host,
    observer: &mut dyn Observer,
    on_progress: &mut dyn FnMut(Progress<'_>),
) -> Outcome {
    let mut outcome = run_phases(plan, host, observer, on_progress).await;
    outcome.finish(host);
    outcome
}

async fn run_phases(
    mut plan: Plan,
    host: &mut dyn Host,
    observer: &mut dyn Observer,
    on_progress: &mut dyn FnMut(Progress<'_>),
) -> Outcome {
    // A user can keep intervening, so an interactive run might never recover.
    let is_interactive = plan
        .steering
        .as_ref()
        .is_some_and(|source| source.is_interactive());
    let checks_recovery = plan.checks_convergence && !is_interactive;
    let visibility = match (&plan.prefix, &plan.steering) {
        (Some(_), _) => Visibility::LaterMessages,
        (None, Some(_)) => Visibility::AllMessages,
        (None, None) => Visibility::Everything,
    };

    let mut runner = Runner::new(plan.take_runner_config(), host);
    let caller = runner.observers.attach(Caller {
        observer,
        is_history_over: false,
    });
    let audits = Audits::new(&plan.workload, &plan.settings, visibility);
    let audits = runner.observers.attach(audits);
    let traffic = TrafficCounts::new(plan.settings.nodes.len());
    let traffic = runner.observers.attach(traffic);
    let storms = StormWatch::new(plan.storms, plan.settings.nodes.len(), runner.alarm.clone());
    let storms = runner.observers.attach(storms);
    let _reporter = runner.observers.attach(ProgressReporter {
        on_progress,
        storms: storms.clone(),
    });

    let mut state = SharedState {
        generator_rng: plan.seed.stream("generator"),
        operations_generated: 0,
        healed_at: None,
        has_final_reads: false,
        held_partition: None,
    };
    let mut commands = Commands::attach(&mut runner, &mut plan);
    let failure = record_history(&mut runner, &mut plan, &mut state, commands.as_mut())
        .await
        .err()
        .map(|failure| explain_flood(failure, &storms.borrow()));
    let mut outcome = Outcome::take(&mut runner, &mut plan, &state, &audits, failure);
    if !checks_recovery || outcome.failure.is_some() {
        return outcome;
    }
    let model = match recovery::model_to_check(&runner, &outcome) {
        Ok(model) => model,
        Err(reason) => {
            outcome.recovery = Err(reason.to_string());
            return outcome;
        }
    };

    runner.announce("Checking that the cluster recovers...");
    runner.begin_phase("recovery check");
    caller.borrow_mut().is_history_over = true;
    if plan.storms == StormPolicy::Warn {
        // The verdict no longer depends on the run.
        storms.borrow_mut().policy = StormPolicy::Abort;
    }
    let earlier = EarlierPhases {
        healed_at: state.healed_at,
        held_partition: state.held_partition,
        commands: commands.as_ref(),
        audits: &audits,
        traffic: &traffic,
    };
    recovery::run(&mut runner, &mut plan, model, earlier, &mut outcome).await;
    outcome.add_later_records(&mut runner);
    outcome.recount_unanswered_requests(&plan, &audits.borrow());
    outcome
}

/// Adds the messages that repeat to the error for a run that exceeded its host's limit on messages.
fn explain_flood(failure: anyhow::Error, storms: &StormWatch) -> anyhow::Error {
    let Some(flood) = failure.downcast_ref::<TooManyMessages>() else {
        return failure;
    };
    match storms.explain(&flood.to_string()) {
        Some(storm) => storm.into(),
        None => failure,
    }
}

/// The observer that was passed to [`run`].
struct Caller<'a> {
    observer: &'a mut dyn Observer,
    is_history_over: bool,
}

impl Observer for Caller<'_> {
    fn observe(&mut self, event: Event<'_>) {
        let is_from_stderr = matches!(event, Event::Logged(_) | Event::StateRecorded { .. });
        if is_from_stderr || !self.is_history_over {
            self.observer.observe(event);
        }
    }

    fn has_seen_enough(&self) -> bool {
        self.observer.has_seen_enough()
    }
}

/// The state that a phase passes on to the later phases and to the outcome.
struct SharedState {
    /// The random numbers of the workload's generators.
    generator_rng: ChaCha8Rng,
    /// The number of operations that the load phase generated, including those that it skipped to shrink the run.
    operations_generated: u64,
    /// The time at which the heal phase ended all faults, if the run has such a phase.
    healed_at: Option<Duration>,
    /// Whether the heal phase and the final reads follow the load phase.
    has_final_reads: bool,
    /// A partition that the adversary has left in force, because the connected majority did not serve.
    held_partition: Option<FaultId>,
}

/// Runs the phases that Maelstrom has too.
async fn record_history(
    runner: &mut Runner<'_>,
    plan: &mut Plan,
    state: &mut SharedState,
    mut commands: Option<&mut Commands>,
) -> Result<()> {
    let is_resumed = plan.prefix.is_some();
    runner.begin_phase("setup");
    match plan.prefix.take() {
        Some(prefix) => resume::run(runner, &mut plan.nemesis, prefix)?,
        None => setup::run(runner, plan.seed).await?,
    }
    runner.nodes.is_setup_complete = true;
    runner.announce("Relative time begins now");

    let mut generators = load::generators(plan, commands.as_deref_mut());
    state.has_final_reads = generators.last.is_some();
    let mut start = runner.now();
    // A resumed run continues the earlier run's load phase, which began at time zero.
    if is_resumed {
        resume::skip_prefix(runner, &mut *generators.main, &mut state.generator_rng);
        start = Duration::ZERO;
    }
    let heal_time = if state.has_final_reads {
        RECOVERY_PERIOD
    } else {
        Duration::ZERO
    };
    runner.position.total = Some(plan.settings.time_limit.saturating_add(heal_time));
    runner.begin_phase("load");
    let mut added = AddedCommands::new(std::mem::take(&mut plan.additions), commands.as_deref());
    let main = generators.main;
    // The final reads may depend on added requests, so the generator has to see those too.
    let generator = load::run(runner, plan, state, commands, &mut added, main, start).await?;
    let mut end = Some(added.watched_until).filter(|end| runner.now() < *end);
    // If final reads follow, the heal phase executes the later commands.
    while let Some(at) = end
        .take()
        .or(added.next_at().filter(|_| !state.has_final_reads))
    {
        added.idle_until(runner, &mut plan.nemesis, at).await?;
    }

    if let Some(final_phase) = generators.last {
        runner.begin_phase("healing");
        state.healed_at = Some(heal::run(runner, &mut plan.nemesis, &mut added).await?);
        drop(generator);
        runner.begin_phase("final reads");
        final_reads::run(runner, final_phase, &mut state.generator_rng).await?;
    }
    Ok(())
}

/// Drives a run to completion with a single poll.
///
/// # Panics
///
/// Panics if the host returns `Poll::Pending`.
pub(crate) fn poll_once<T>(run: impl Future<Output = T>) -> T {
    let mut cx = task::Context::from_waker(task::Waker::noop());
    match pin!(run).poll(&mut cx) {
        Poll::Ready(output) => output,
        Poll::Pending => panic!("a host that can be pending was given to a function that blocks"),
    }
}
