//! `eddy test -w NAME`: a workload with any options, with Maelstrom's verdict and exit codes.

#![expect(
    clippy::disallowed_methods,
    reason = "the report shows how long the seeds took"
)]

use std::ops::RangeInclusive;
use std::time::Instant;

use anyhow::Result;
use eddy_bench::host::{Command, Interrupts, SupervisedHost};
use eddy_bench::stderr::say;
use jiff::ZonedDateTime;

use crate::Workbench;
use crate::check::Verdict;
use crate::exit::{EXIT_CRASH, usage};
use crate::harness::{run_seeds, store_failures};
use crate::results::{RunResult, first_statement};
use crate::run::console::print;
use crate::run::{
    Crashed, Finished, Judged, failed_run, fails_only_in_simulation, judge_run, shrink,
    variation_that_still_fails,
};
use crate::seed::Seed;
use crate::simulation::Shard;
use crate::spec::{Output, TestOptions, TestSpec};
use crate::views::junit::{self, Case};
use crate::views::seeds::{Report, line_per_seed};

pub(super) fn run(options: TestOptions, bench: &Workbench) -> Result<u8> {
    // A missing program matters more than options that do not fit together.
    Command::new(options.program(), Vec::new())?;
    let mut spec = options.resolve(bench).map_err(usage)?;
    if spec.options.is_simulated() {
        SupervisedHost::check_available()?;
    }
    // Maelstrom accepts them too, so scripts that pass them must keep working.
    for problem in spec.ineffective_options() {
        say(format_args!("warning: {problem}"));
    }
    // From the first run to the last report, whatever signals come.
    let interrupts = Interrupts::watch()?;
    spec.official = spec.challenges();
    match &spec.options.simulation.seeds {
        Some(seeds) => many_seeds(
            &spec,
            seeds.resolve(spec.options.seed).map_err(usage)?,
            &interrupts,
        ),
        None => one_after_the_other(&spec, &interrupts, bench),
    }
}

/// Performs `--test-count` runs, up to the first that fails.
fn one_after_the_other(spec: &TestSpec, interrupts: &Interrupts, bench: &Workbench) -> Result<u8> {
    let (options, began) = (&spec.options, ZonedDateTime::now());
    let mut cases = Vec::new();
    let report = |cases: &[Case]| {
        junit::write(
            options.junit.as_deref(),
            spec.workload.name(),
            &began,
            cases,
        )
    };
    for round in 0..options.test_count.unwrap_or(1) {
        let seed = options.seed_of(round);
        let name = format!("seed {seed}");
        // A program that is killed leaves a report with this run.
        cases.push(Case::aborted(
            &name,
            "Eddy ended before this run had a verdict",
        ));
        report(&cases)?;
        let is_replay = options.is_simulated() && options.seed.is_some();
        let variation = is_replay
            .then(|| variation_that_still_fails(spec, seed))
            .transpose()?
            .flatten();
        let spec = variation.as_ref().unwrap_or(spec);
        let (case, code) = match judge_run(spec, seed, options.verbosity(), None) {
            Ok(judged) => {
                mention_simulator(spec, seed, &judged.finished().to_result());
                let finished = conclude(spec, seed, judged, interrupts, bench)?;
                let result = finished.to_result();
                if let Some(warnings) = &result.denied_warnings {
                    say(format_args!(
                        "eddy: the run is valid, but --deny-warnings fails it:\n{warnings}"
                    ));
                }
                match finished.results.verdict() {
                    Verdict::Unknown if finished.is_interrupted => (
                        Case::aborted(&name, &result.explanation.unwrap_or_default()),
                        EXIT_CRASH,
                    ),
                    verdict => {
                        let code = if finished.is_interrupted {
                            EXIT_CRASH
                        } else if result.denied_warnings.is_some() {
                            Verdict::Invalid.exit_code()
                        } else {
                            verdict.exit_code()
                        };
                        (Case::of_run(&name, &result, result.flaw()), code)
                    }
                }
            }
            Err(failure) => {
                say(format_args!("eddy: {failure:#}"));
                mention_simulator(spec, seed, &failed_run(spec, seed, &failure));
                if failure.is::<Crashed>() && options.shrink && options.is_simulated() {
                    shrink::exactly(spec, seed)?;
                }
                (Case::aborted(&name, &format!("{failure:#}")), EXIT_CRASH)
            }
        };
        cases[round as usize] = case;
        report(&cases)?;
        if code != Verdict::Valid.exit_code() {
            return Ok(code);
        }
    }
    Ok(Verdict::Valid.exit_code())
}

/// Says so if a run crashed or stalled only because it was simulated.
fn mention_simulator(spec: &TestSpec, seed: Seed, result: &RunResult) {
    if spec.options.is_simulated()
        && let Some(doubt) = fails_only_in_simulation(spec, seed, result)
    {
        say(format_args!(
            "INCONCLUSIVE: {doubt} Run the test without --simulate and --seeds."
        ));
    }
}

/// Writes the files of a run and prints its results, or with `--shrink` those of the smallest run that fails.
fn conclude(
    spec: &TestSpec,
    seed: Seed,
    judged: Judged,
    interrupts: &Interrupts,
    bench: &Workbench,
) -> Result<Finished> {
    let output = spec.options.output();
    let is_invalid = judged.finished().results.verdict() == Verdict::Invalid;
    if !(spec.options.shrink && is_invalid) || interrupts.arrived() {
        return Ok(judged.print_and_write_files(output));
    }
    let finished = judged.write_files();
    let why = finished
        .results
        .explanation()
        .as_deref()
        .and_then(first_statement);
    print(&format!(
        "The run is invalid: {}\nIts files are in {}",
        why.unwrap_or_default(),
        finished.directory.display()
    ));
    if !spec.options.is_simulated() {
        let smallest = shrink::statistically(spec, seed, &finished, bench);
        smallest.as_ref().unwrap_or(&finished).print(output);
    } else if !shrink::exactly(spec, seed)? {
        finished.print(output);
    }
    Ok(finished)
}

/// Simulates the seeds of a range that belong to this machine's shard, and reports them.
fn many_seeds(spec: &TestSpec, range: RangeInclusive<u64>, interrupts: &Interrupts) -> Result<u8> {
    let options = &spec.options;
    let shard = Shard::try_from_env().map_err(usage)?;
    let (began, clock) = (ZonedDateTime::now(), Instant::now());
    let write_junit = |cases: &[Case]| {
        junit::write(
            options.junit.as_deref(),
            spec.workload.name(),
            &began,
            cases,
        )
    };
    let name = format!("seeds {}..{}", range.start(), range.end());
    write_junit(&[Case::aborted(
        &name,
        "Eddy ended before all seeds had a verdict",
    )])?;

    // Machines may keep the program at different paths, so only the workload decides which shard has a seed.
    let seeds = shard.seeds(spec.workload.name(), range.clone());
    let count = shard.share_of((range.end() - range.start()).saturating_add(1));
    let mut results = run_seeds(spec, seeds, count)?;
    let (is_interrupted, wall_time) = (interrupts.arrived(), clock.elapsed());
    if let Some(first) = results
        .first()
        .filter(|_| results.iter().all(RunResult::has_failed))
    {
        mention_simulator(spec, Seed(first.seed.unwrap_or_default()), first);
    }
    let stored = store_failures(spec, &mut results);

    let mut cases: Vec<Case> = results.iter().map(Case::of_seed).collect();
    cases.extend(
        is_interrupted.then(|| Case::aborted(&name, "interrupted before all seeds had a verdict")),
    );
    write_junit(&cases)?;
    let report = Report {
        spec,
        range,
        shard,
        results: &results,
        is_interrupted,
        wall_time,
    };
    match options.output() {
        Output::Json => print(&format!("{:#}", report.to_json())),
        Output::Verbose => print(&format!(
            "{}\n{}",
            line_per_seed(&results),
            report.to_text()
        )),
        Output::Summary => print(&report.to_text()),
    }
    // An interrupted shard leaves no result, so that merging reports it as missing.
    if !is_interrupted {
        report.to_shard_result().append()?;
    }
    for seed in stored.into_iter().filter(|_| options.shrink) {
        shrink::exactly(spec, seed)?;
    }
    Ok(report.exit_code())
}
