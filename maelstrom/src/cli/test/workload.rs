//! `eddy test -w NAME`: runs a workload with the user's options. The exit codes are Maelstrom's.

use std::slice;

use anyhow::{Result, bail};
use eddy_harness::cluster::host::Interrupts;
use eddy_harness::tools::stderr::eprint_line;
use eddy_supervised_host::SupervisedHost;
use jiff::ZonedDateTime;

use super::SHRINK_NEEDS_SIMULATION;
use crate::Workbench;
use crate::exit::{EXIT_CRASH, maelstrom_exit_code, usage_error};
use crate::results::{Harness, RunResult, SuiteResult};
use crate::run::console::{print, print_fitted};
use crate::run::shrink;
use crate::scheduler::{HarnessChoice, Job, Purpose, RunPreferences, Task};
use crate::seed::Seed;
use crate::spec::{Output, Reporting, TestConfig};
use crate::suite::Suite;
use crate::views::junit;
use crate::views::seeds::{Report, format_seed_table};

/// Runs the test and returns the exit code.
///
/// `bench` is the value of `--bench`, which selects the test harness: Eddy in real time, Eddy in simulation, or
/// Maelstrom. `workbench` holds the available workloads and faults.
pub(super) fn run(
    mut config: TestConfig,
    bench: Option<Harness>,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<u8> {
    let has_seeds = config.seeds.is_some();
    let implies_simulation = has_seeds && !config.swarm;
    if implies_simulation || bench == Some(Harness::Simulated) {
        config.simulate = true;
    }
    check_runnable(&config, bench)?;
    let choice = choose_harness(config, bench, reporting, workbench)?;
    // There is one job per task, and only one task.
    let job = &choice.jobs[0];
    // A *swarm* searches for a failure in many short random runs. If the user did not select a
    // harness and the swarm will run in real time, explain why.
    if bench.is_none() && job.is_real_time_swarm() && !reporting.quiet {
        eprint_line(&choice.announcement);
    }
    // An option that has no effect gets a warning, not an error. Maelstrom accepts such options,
    // and existing scripts that use them must keep working.
    for problem in choice.ineffective_options() {
        eprint_line(format_args!("warning: {problem}"));
    }
    if reporting.shrink && has_seeds && job.bench != Harness::Simulated {
        return Err(usage_error(SHRINK_NEEDS_SIMULATION));
    }
    // Catch signals such as Ctrl-C until this function returns, that is, during all runs and while
    // writing reports.
    let _interrupts = Interrupts::watch()?;
    let result = run_with_junit_report(&choice, reporting)?;
    if has_seeds {
        print_survey(job, &result, reporting)?;
        if reporting.shrink {
            shrink_stored_runs(job, &result, reporting)?;
        }
    }
    // Runs that are shown end with the first one that does not pass, whose last line the exit code must match.
    Ok(match result.runs.last() {
        Some(last) if !has_seeds && last.is_cut_short() => EXIT_CRASH,
        Some(last) if !has_seeds => {
            maelstrom_exit_code(slice::from_ref(last), result.is_interrupted)
        }
        _ => maelstrom_exit_code(&result.runs, result.is_interrupted),
    })
}

/// Returns an error if `bench` contradicts the other options, or if the test cannot start.
fn check_runnable(config: &TestConfig, bench: Option<Harness>) -> Result<()> {
    match bench {
        Some(Harness::Eddy) if config.is_simulated() => {
            return Err(usage_error(
                "--bench eddy runs in real time, but another option asks for simulation. For several runs in real time, \
                 use --test-count",
            ));
        }
        Some(Harness::Maelstrom) => {
            return Err(usage_error(
                "--bench maelstrom needs a challenge, as in `eddy test 3c`",
            ));
        }
        _ => {}
    }
    // `config.command()` fails if the program under test is missing. Report that error before any of the errors below.
    config.command()?;
    if config.is_simulated() {
        SupervisedHost::check_available()?;
    }
    Ok(())
}

/// Chooses the harness for the one task that `config` describes.
fn choose_harness(
    config: TestConfig,
    bench: Option<Harness>,
    reporting: &Reporting,
    workbench: &Workbench,
) -> Result<HarnessChoice> {
    let has_seeds = config.seeds.is_some();
    let benches = match bench {
        Some(bench) => vec![bench],
        None if config.is_simulated() || config.swarm => Vec::new(),
        None => vec![Harness::Eddy],
    };
    let preferences = RunPreferences {
        benches,
        is_quiet: reporting.quiet || !has_seeds,
        max_concurrent_runs: reporting.jobs,
        ..RunPreferences::default()
    };
    let task = Task {
        suite: Suite::of_workload(config.workload()),
        config,
        // `Purpose::Survey` runs many seeds and counts the failures. `Purpose::Show` prints each run to the console.
        purpose: if has_seeds {
            Purpose::Survey
        } else {
            Purpose::Show(reporting.clone(), workbench.clone())
        },
    };
    HarnessChoice::choose(&[task], preferences, workbench)
}

/// Runs the only job of `choice`, and writes the JUnit report if the user asked for one.
fn run_with_junit_report(choice: &HarnessChoice, reporting: &Reporting) -> Result<SuiteResult> {
    let job = &choice.jobs[0];
    let start_time = ZonedDateTime::now();
    // While `is_incomplete` is true, the JUnit report includes a placeholder error. That error makes CI fail if Eddy is
    // killed before all runs have finished.
    let write_junit = |runs: &[RunResult], is_incomplete: bool| {
        let cases = junit::seed_cases(job, runs, is_incomplete);
        junit::write(
            reporting.junit.as_deref(),
            &job.suite.name,
            &start_time,
            &cases,
        )
    };
    write_junit(&[], true)?;
    let result = choice.run()?.remove(0);
    write_junit(&result.runs, result.is_interrupted)?;
    Ok(result)
}

/// Prints the results of a test with `--seeds`.
fn print_survey(job: &Job, result: &SuiteResult, reporting: &Reporting) -> Result<()> {
    let runs = &result.runs;
    // A run without a verdict ends the survey. If the program is not to blame, return an error.
    if let Some(last_run) = runs
        .last()
        .filter(|run| run.verdict().is_none() && !run.has_bug())
    {
        let problem = last_run.explanation().unwrap_or_default();
        bail!(
            "seed {}: {problem}",
            last_run.origin.seed.unwrap_or_default()
        );
    }
    let report = Report { job, result };
    match reporting.output() {
        Output::Json => print(&format!("{:#}", report.to_json())),
        Output::Verbose => print_fitted(&format!(
            "{}\n{}",
            format_seed_table(runs),
            report.to_text()
        )),
        Output::Summary => print_fitted(&report.to_text()),
    }
    Ok(())
}

/// Shrinks the failing runs that were stored on disk.
fn shrink_stored_runs(job: &Job, result: &SuiteResult, reporting: &Reporting) -> Result<()> {
    for run in result
        .runs
        .iter()
        .filter(|run| run.origin.directory.is_some())
    {
        shrink::shrink_simulated(
            &job.spec,
            Seed(run.origin.seed.unwrap_or_default()),
            reporting,
        )?;
    }
    Ok(())
}
