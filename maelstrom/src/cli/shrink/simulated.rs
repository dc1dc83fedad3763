//! Shrinks a simulated run with the simulator's shrinker.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::Result;
use indicatif::{ProgressBar, ProgressStyle};

use super::say;
use crate::cli::command_line::command_line;
use crate::cli::console::{Verbosity, print};
use crate::cli::options::TestPlan;
use crate::cli::perform::perform;
use crate::cli::{test, usage};
use crate::seed::Seed;
use crate::simulation::{Kept, Reduction, Run, Shrunk, shrink_budget, shrink_replays};
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::trace::{counted, fault_intervals};

/// Shrinks the failing run of a seed, stores the smallest run and prints it.
///
/// # Errors
///
/// The program cannot be simulated, or `EDDY_SHRINK` is not a number.
pub(in crate::cli) fn exactly(plan: &TestPlan, seed: Seed) -> Result<()> {
    let interrupts = Interrupts::watch()?;
    if interrupts.arrived() {
        return Ok(());
    }
    let budget = shrink_budget().map_err(usage)?;
    if budget == 0 {
        print("\nNOT SHRUNK: EDDY_SHRINK is 0.");
        return Ok(());
    }
    let began = Instant::now();
    let limit = plan.options.shrink_for.map(Duration::from_secs);
    let is_late = Cell::new(false);
    let whole = Cell::new(None);
    let spinner = spinner(plan, seed);
    let start = start(plan);
    let shrunk = shrink_replays(budget, start.clone(), &|reduction| {
        if whole.get().is_some() && limit.is_some_and(|limit| began.elapsed() > limit) {
            is_late.set(true);
            return Err(Interrupted.into());
        }
        let run = plan.reduced(reduction).simulate(seed)?;
        let size = Size::of(&run);
        whole.set(whole.get().or(Some(size)));
        spinner.set_message(size.to_string());
        spinner.inc(1);
        Ok(run)
    });
    spinner.finish_and_clear();

    let (Some(Shrunk { reduction, trials }), Some(whole)) = (shrunk, whole.get()) else {
        print(&format!("\nNOT SHRUNK: {}", why_not(&interrupts)));
        return Ok(());
    };
    let runs = counted(trials as usize, "run");
    let smallest = plan.reduced(&reduction);
    if interrupts.arrived() {
        let command = command_line(&smallest, seed);
        print(&format!(
            "\nThe search was interrupted after {runs}. The smallest failing run so far:\nreplay: {command}"
        ));
        return Ok(());
    }
    let ending = if is_late.get() {
        " --shrink-for ended the search early, so another search may find a smaller run."
    } else {
        ""
    };
    if reduction == start {
        print(&format!(
            "\nNOT SHRUNK: no smaller run of seed {seed} failed in the same way, in {runs}.{ending}"
        ));
        return Ok(());
    }
    let size = Size::of(&smallest.simulate(seed)?);
    print(&format!(
        "\nSHRUNK in {runs}, from {whole} to {size}.{ending}"
    ));
    match perform(&smallest, seed, Verbosity::Quiet) {
        Ok(finished) => test::print(&finished, plan.options.output()),
        // The failure that was shrunk is a crash.
        Err(failure) => print(&format!("{failure:#}")),
    }
    Ok(())
}

/// Returns the reduction from which the search starts. It lists the commands of the schedule, so that they can be left out.
fn start(plan: &TestPlan) -> Reduction {
    let mut start = plan.options.simulation.shrunk.clone().unwrap_or_default();
    if let (Kept::All, Some(commands)) = (&start.commands, &plan.commands) {
        start.commands = Kept::Only((0..commands.len() as u64).collect());
    }
    start
}

fn why_not(interrupts: &Interrupts) -> &'static str {
    if interrupts.arrived() {
        "the search was interrupted."
    } else {
        "the replay shows no anomaly, crash or violation of total availability. Other failures, such as a low \
         share of successful operations, depend on the whole run."
    }
}

fn spinner(plan: &TestPlan, seed: Seed) -> ProgressBar {
    if plan.options.quiet {
        return ProgressBar::hidden();
    }
    say(&format!("replaying seed {seed} with parts left out"));
    let style =
        ProgressStyle::with_template("{spinner} {pos} runs, the last with {msg}  {elapsed}")
            .expect("the template is well-formed");
    ProgressBar::new_spinner().with_style(style)
}

/// How much happens in a run.
#[derive(Clone, Copy)]
struct Size {
    nodes: usize,
    operations: usize,
    faults: usize,
}

impl Size {
    fn of(run: &Run) -> Size {
        Size {
            nodes: run.settings().nodes.len(),
            operations: run.operations(),
            faults: fault_intervals(run.history()).len(),
        }
    }
}

impl std::fmt::Display for Size {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} and {} on {}",
            counted(self.operations, "operation"),
            counted(self.faults, "fault"),
            counted(self.nodes, "node")
        )
    }
}
