//! `eddy live --simulate`: runs any program as an interactive cluster in virtual time.

use std::time::Duration;

use anyhow::Result;

use crate::live::{Question, Variant, play_with};
use crate::run::perform;
use crate::seed::Seed;
use crate::simulation::Reduction;
use crate::spec::{ENDLESS_TIME_LIMIT, Reporting, TestSpec};
use eddy_bench::host::{Interrupts, SupervisedHost};

/// Shows the cluster until Ctrl-C, then stores the last run that the page requested. Returns that run's exit code.
pub(super) fn run(spec: &TestSpec, reporting: &Reporting, port: u16) -> Result<u8> {
    SupervisedHost::check_available()?;
    let interrupts = Interrupts::watch()?;
    let options = &spec.config;
    let seed = options.first_seed();
    let commands = Reduction::default().kept_commands(spec.commands.clone().unwrap_or_default());
    let first = Question {
        commands: commands
            .iter()
            .map(|command| command.to_line() + "\n")
            .collect(),
        // Omit a seed that is too large for a JavaScript number. The run then uses the test's own seed.
        seed: Some(seed.0).filter(|seed| *seed < 1 << f64::MANTISSA_DIGITS),
        seconds: options
            .time_limit
            .filter(|limit| *limit != ENDLESS_TIME_LIMIT.as_secs()),
    };
    let seed_of = |variant: &Variant| variant.seed.map_or(seed, Seed);
    let (last, _) = play_with(&spec.workload, &spec.settings, port, first, |variant| {
        test_of(spec, variant).simulate(seed_of(variant))
    })?;
    // The Ctrl-C that closed the page must not also interrupt the final run.
    interrupts.meet();
    let finished = perform(&test_of(spec, &last), seed_of(&last), reporting.verbosity())?;
    finished.print(reporting.output());
    Ok(finished.results.verdict().exit_code())
}

/// Returns the test with the commands and the time limit that the page requested.
fn test_of(spec: &TestSpec, variant: &Variant) -> TestSpec {
    let mut test = spec.clone();
    test.commands = Some(variant.commands.clone());
    test.config.schedule = None;
    test.settings.time_limit = Duration::from_secs(variant.seconds);
    test
}
