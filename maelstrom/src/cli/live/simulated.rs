//! `eddy live --simulate`: any program as a cluster in virtual time.

use std::time::Duration;

use anyhow::Result;

use super::TIME_LIMIT;
use crate::cli::options::TestPlan;
use crate::cli::perform::perform;
use crate::cli::test;
use crate::live::{Question, Variant, play_with};
use crate::seed::Seed;
use crate::simulation::Reduction;
use eddy_bench::host::{Interrupts, SupervisedHost};

/// Shows the cluster until Ctrl-C, then stores the last run that the page asked for. Returns that run's exit code.
pub(super) fn run(plan: &TestPlan, port: u16) -> Result<u8> {
    SupervisedHost::check_available()?;
    let interrupts = Interrupts::watch()?;
    let options = &plan.options;
    let seed = options.seed_of(0);
    let commands = Reduction::default().kept_commands(plan.commands.clone().unwrap_or_default());
    let first = Question {
        commands: commands
            .iter()
            .map(|command| command.to_line() + "\n")
            .collect(),
        // JavaScript numbers cannot hold every seed. Without one, the page asks for the test's seed.
        seed: Some(seed.0).filter(|seed| *seed < 1 << f64::MANTISSA_DIGITS),
        seconds: Some(options.time_limit).filter(|limit| limit.to_string() != TIME_LIMIT),
    };
    let seed_of = |variant: &Variant| variant.seed.map_or(seed, Seed);
    let (last, _) = play_with(&plan.workload, &plan.settings, port, first, |variant| {
        test_of(plan, variant).simulate(seed_of(variant))
    })?;
    // The interrupt that closed the page must not end the run that is stored.
    interrupts.meet();
    let finished = perform(&test_of(plan, &last), seed_of(&last), options.verbosity())?;
    test::print(&finished, options.output());
    Ok(finished.results.verdict().exit_code())
}

/// Returns the test with the commands and the time limit that the page asks for.
fn test_of(plan: &TestPlan, variant: &Variant) -> TestPlan {
    let mut test = plan.clone();
    test.commands = Some(variant.commands.clone());
    test.options.schedule = None;
    test.options.time_limit = variant.seconds;
    test.settings.time_limit = Duration::from_secs(variant.seconds);
    test
}
