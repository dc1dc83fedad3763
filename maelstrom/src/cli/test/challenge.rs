//! Implements `eddy test CHALLENGE`, such as `eddy test 3c`. The command runs the challenge's built-in test suites on
//! the user's program.

use std::path::Path;

use anyhow::{Result, bail};
use eddy_harness::tools::stderr::eprint_line;
use jiff::ZonedDateTime;

use super::{SHRINK_NEEDS_SIMULATION, TestCommand};
use crate::Workbench;
use crate::exit::{exit_code, usage_error};
use crate::report::BuildComparison;
use crate::results::{Harness, RunResult, SuiteResult};
use crate::run::console::print;
use crate::run::shrink;
use crate::scheduler::{Challenge, HarnessChoice, RunPreferences};
use crate::seed::Seed;
use crate::spec::{Reporting, TestArgs, TestConfig};
use crate::suite::Suite;
use crate::views::challenge::ChallengeReport;
use crate::views::{junit, seeds};

/// If the first positional argument names a challenge, removes the argument and returns the challenge.
///
/// If the user selects a workload with `-w`, positional arguments go to the node program, as they do in Maelstrom. In
/// that case, a challenge's name must come directly after the word `test`, as in `eddy test 3c`.
///
/// # Errors
///
/// Returns an error if the first positional argument is neither a challenge nor a file, or if a second challenge
/// follows it.
pub(super) fn take_challenge_argument(
    command: &mut TestCommand,
    workbench: &Workbench,
) -> Result<Option<Challenge>> {
    // `words` holds the positional arguments.
    let TestArgs { words, config, .. } = &mut command.args;
    let Some(name) = words.first() else {
        return Ok(None);
    };
    let is_directly_after_test = command.first_argument == name.as_str();
    if !is_directly_after_test && config.workload.is_some() {
        return Ok(None);
    }
    let looks_like_challenge =
        is_directly_after_test || name.starts_with(|c: char| c.is_ascii_digit());
    let mut suites = match Suite::named(name) {
        Ok(suites) => suites,
        // `--swarm` generates a random cluster, load and faults for each seed. It therefore needs no predefined suite,
        // and accepts the name of any workload.
        Err(_) if config.swarm && workbench.workloads.find(name).is_ok() => {
            vec![Suite::of_workload(name)]
        }
        Err(error)
            if config.workload.is_none() && looks_like_challenge && !Path::new(name).exists() =>
        {
            bail!("{error}\nArguments for the node follow after --")
        }
        Err(_) => return Ok(None),
    };
    if suites.iter().any(|suite| suite.has_name(name)) {
        suites.retain(|suite| suite.has_name(name));
    }
    if let Some(second_name) = words.get(1)
        && Suite::official()
            .iter()
            .any(|suite| suite.has_name(second_name))
    {
        bail!(
            "{name} and {second_name} are two challenges: name one, or a group such as 3. Arguments for the node follow \
                 after --"
        );
    }
    Ok(Some(Challenge {
        name: words.remove(0),
        suites: Suite::filter_for_user_program(suites),
    }))
}

/// Runs the challenge's suites, prints the results, and returns the exit code. `bench` is the test harness that the
/// user chose, or `None` to choose one automatically.
pub(super) fn run(
    challenge: &Challenge,
    config: &TestConfig,
    bench: Option<Harness>,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<u8> {
    let mut harness = choose_harness(challenge, config, bench, reporting, workbench)?;
    if !reporting.quiet {
        announce(&harness, config);
    }
    let start_time = ZonedDateTime::now();
    harness.vary_replays()?;
    let results = harness.run()?;

    if reporting.verbose {
        for result in &results {
            print(&seeds::format_seed_table(&result.runs));
        }
    }
    let detail_index = suite_to_detail(&results);
    let detailed_result = &results[detail_index];
    let builds = if config.swarm || reporting.json {
        None
    } else {
        BuildComparison::of_result(Path::new("store"), detailed_result)
    };
    let report = ChallengeReport {
        challenge,
        config,
        reporting,
        jobs: &harness.jobs,
        results: &results,
        builds: builds.as_ref(),
    };
    let seed_to_shrink = match first_run_with_bug(detailed_result.decisive_part()) {
        Some(run) if reporting.shrink => run.origin.seed.map(Seed),
        _ => None,
    };
    // Shrinking reduces a failed run to a minimal example, and prints that example's details. If a run is about to be
    // shrunk, omit the details here, so that the failure is not reported twice.
    report.print(seed_to_shrink.is_none().then_some(detail_index));
    let cases = junit::suite_cases(&results);
    junit::write(reporting.junit.as_deref(), "test", &start_time, &cases)?;

    if let Some(seed) = seed_to_shrink {
        shrink_and_print(&report, detail_index, seed, bench, workbench)?;
    } else if reporting.shrink && !detailed_result.is_passing() {
        print("\nNOT SHRUNK: only a run that shows a bug can be shrunk.");
    }
    Ok(exit_code(&results))
}

/// Chooses the test harness, and rejects the options that it cannot honor.
fn choose_harness(
    challenge: &Challenge,
    config: &TestConfig,
    bench: Option<Harness>,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<HarnessChoice> {
    let tasks = challenge.tasks(config, workbench).map_err(usage_error)?;
    let preferences = RunPreferences {
        benches: Vec::from_iter(bench),
        is_quiet: reporting.quiet,
        max_concurrent_runs: reporting.jobs,
        ..RunPreferences::default()
    };
    let harness = HarnessChoice::choose(&tasks, preferences, workbench)?;
    if let Some(problem) = harness.ineffective_options().first() {
        return Err(usage_error(format_args!("{problem}: leave it out")));
    }
    if reporting.shrink && harness.jobs[0].bench != Harness::Simulated {
        return Err(usage_error(SHRINK_NEEDS_SIMULATION));
    }
    Ok(harness)
}

/// Prints which harness will run the test and, for a swarm, how long it will search.
fn announce(harness: &HarnessChoice, config: &TestConfig) {
    eprint_line(harness.announcement_with_duration());
    if config.swarm {
        let job = &harness.jobs[0];
        let search_limit = match job.time_limit() {
            Some(limit) => format!("for {} s", limit.as_secs()),
            None => job.seeds.to_string(),
        };
        eprint_line(format_args!(
            "Searching {search_limit}, up to the first bug."
        ));
    }
}

/// Returns the index of the one suite whose details are shown: the first that did not pass, or else
/// the first with a handler problem, or else the last.
fn suite_to_detail(results: &[SuiteResult]) -> usize {
    let has_handler_problems = |result: &SuiteResult| result.handler_problems().is_some();
    results
        .iter()
        .position(|result| !result.is_passing())
        .or_else(|| results.iter().position(has_handler_problems))
        .unwrap_or(results.len() - 1)
}

fn first_run_with_bug(result: &SuiteResult) -> Option<&RunResult> {
    result.runs.iter().find(|run| run.has_bug())
}

/// Shrinks the run of `seed` in the suite at `index`, and tests that suite again with only the smallest run.
fn shrink_and_print(
    report: &ChallengeReport<'_>,
    index: usize,
    seed: Seed,
    bench: Option<Harness>,
    workbench: &Workbench,
) -> Result<()> {
    let job = &report.jobs[index];
    let (spec, config) = match (
        report.results[index].partition_problem(),
        &job.partition_run,
    ) {
        (Some(_), Some(job)) => (job.test_for_seed(seed), report.config.with_partitions(None)),
        _ => (job.test_for_seed(seed), report.config.clone()),
    };
    let Some(reduction) = shrink::find_smallest_run(&spec, seed, report.reporting)? else {
        // No smaller run was found, so print the details of the original run after all.
        print("");
        report.print(Some(index));
        return Ok(());
    };
    // A swarm has one job, whatever the number of suites.
    let suites = if report.config.swarm {
        report.challenge.suites.clone()
    } else {
        vec![report.challenge.suites[index].clone()]
    };
    let challenge = Challenge {
        name: report.challenge.name.clone(),
        suites,
    };
    let config = TestConfig {
        seed: Some(seed.0),
        seeds: None,
        test_count: None,
        shrunk: Some(reduction),
        ..config
    };
    let reporting = Reporting {
        shrink: false,
        quiet: true,
        junit: None,
        ..report.reporting.clone()
    };
    run(&challenge, &config, bench, &reporting, workbench)?;
    Ok(())
}
