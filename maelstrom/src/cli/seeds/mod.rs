//! `eddy test --seeds`: many simulated runs of one test, on all cores.

#![expect(
    clippy::disallowed_methods,
    reason = "the report shows how long the seeds took"
)]

mod report;
mod result;

use std::ops::{ControlFlow, RangeInclusive};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use indicatif::{ProgressBar, ProgressStyle};
use jiff::Zoned;
use serde_json::json;

use super::command_line::command_line_without_seed;
use super::console::print;
use super::junit::{self, Case};
use super::options::{Output, TestPlan};
use super::run_plan::RunPlan;
use super::{shrink, usage};
use crate::seed::Seed;
use crate::simulation::{Shard, ShardResult, on_all_cores};
use eddy_bench::host::{Interrupted, Interrupts};
use report::Report;

pub(super) use result::SeedResult;

/// Simulates the seeds of a range that belong to this machine's shard, and reports them. Returns the exit code.
pub(super) fn run(plan: &TestPlan, range: RangeInclusive<u64>) -> Result<u8> {
    let interrupts = Interrupts::watch()?;
    let options = &plan.options;
    let shard = Shard::try_from_env().map_err(usage)?;
    let (began, clock) = (Zoned::now(), Instant::now());
    let write_junit = |cases: &[Case]| {
        junit::write(
            options.junit.as_deref(),
            plan.workload.name(),
            &began,
            cases,
        )
    };
    let name = format!("seeds {}..{}", range.start(), range.end());
    write_junit(&[Case::broke_off(
        &name,
        "Eddy ended before all seeds had a verdict",
    )])?;

    // Machines may keep the program at different paths, so only the workload decides which shard has a seed.
    let seeds = shard.seeds(plan.workload.name(), range.clone());
    let bar = if options.quiet {
        ProgressBar::hidden()
    } else {
        let count = (range.end() - range.start()).saturating_add(1);
        progress_bar(shard.share_of(count), "")
    };
    let results = run_seeds(plan, seeds, &bar);
    bar.finish_and_clear();
    let results = results?;
    let is_interrupted = interrupts.arrived();

    let mut cases: Vec<Case> = results.iter().map(SeedResult::to_case).collect();
    if is_interrupted {
        cases.push(Case::broke_off(
            &name,
            "interrupted before all seeds had a verdict",
        ));
    }
    write_junit(&cases)?;
    let description = describe(plan, &name, shard, Seed(*range.start()))?;
    let report = Report::new(plan, description, &results, is_interrupted, clock.elapsed());
    match options.output() {
        Output::Json => print(&format!("{:#}", report.to_json())),
        Output::Verbose => print(&[report.line_per_seed(), report.to_text()].join("\n\n")),
        Output::Summary => print(&report.to_text()),
    }
    // An interrupted shard leaves no result, so that merging reports it as missing.
    if !is_interrupted {
        let scenario = format!("{name} of {}", command_line_without_seed(plan));
        shard_result(scenario, shard, &results, clock.elapsed()).append()?;
    }
    if options.shrink {
        for seed in report.kept_seeds() {
            shrink::exactly(plan, seed)?;
        }
    }
    Ok(report.exit_code())
}

/// Simulates these seeds on all cores. Returns their results in the order of the seeds. After an interrupt, the seeds
/// that had not finished are missing.
///
/// # Errors
///
/// The program cannot be simulated. The error names the smallest seed that shows it.
pub(super) fn run_seeds(
    plan: &TestPlan,
    seeds: impl Iterator<Item = u64> + Send,
    bar: &ProgressBar,
) -> Result<Vec<SeedResult>> {
    const UNPOISONED: &str = "the lock is not held while a seed runs";
    let finished = Mutex::new((Vec::new(), 0));
    on_all_cores(seeds, |seed| {
        let result = SeedResult::of(plan, Seed(seed));
        if result
            .as_ref()
            .is_err_and(|error| error.is::<Interrupted>())
        {
            return ControlFlow::Break(());
        }
        let (results, failed) = &mut *finished.lock().expect(UNPOISONED);
        let flow = match &result {
            Ok(result) => {
                *failed += u64::from(result.has_failed());
                ControlFlow::Continue(())
            }
            Err(_) => ControlFlow::Break(()),
        };
        bar.set_message(format!("{failed} failed"));
        bar.inc(1);
        results.push((seed, result));
        flow
    });
    let (mut results, _) = finished.into_inner().expect(UNPOISONED);
    results.sort_by_key(|(seed, _)| *seed);
    results
        .into_iter()
        .map(|(seed, result)| result.with_context(|| format!("seed {seed}")))
        .collect()
}

/// Returns a bar that counts seeds after a title. It is drawn only on a terminal.
pub(super) fn progress_bar(count: u64, title: &str) -> ProgressBar {
    let style =
        ProgressStyle::with_template("{prefix}{bar:32} {pos}/{len} seeds  {msg}  {eta} left")
            .expect("the template is well-formed");
    let bar = ProgressBar::new(count)
        .with_style(style)
        .with_prefix(title.to_owned())
        .with_message("0 failed");
    bar.tick();
    bar
}

/// Describes what all seeds have in common, in one line.
fn describe(plan: &TestPlan, name: &str, shard: Shard, first: Seed) -> Result<String> {
    let test = if plan.options.simulation.swarm {
        format!(
            "{}, {} op/s for {} s; each seed chooses up to {} nodes, the latency and the faults",
            plan.workload.name(),
            plan.settings.rate,
            plan.options.time_limit,
            plan.settings.nodes.len(),
        )
    } else {
        RunPlan::new(plan, first).map_err(usage)?.summary()
    };
    Ok(if shard.is_whole() {
        format!("{name}: {test}")
    } else {
        format!("{name}, shard {shard}: {test}")
    })
}

fn shard_result(
    scenario: String,
    shard: Shard,
    results: &[SeedResult],
    wall_time: Duration,
) -> ShardResult {
    let failure = results.iter().find(|result| result.has_failed());
    ShardResult {
        scenario,
        shard,
        runs: results.len() as u64,
        schedules: None,
        virtual_s: results.iter().map(|result| result.virtual_time.as_secs_f64()).sum(),
        wall_s: wall_time.as_secs_f64(),
        failure: failure.map(|failure| {
            json!({ "seed": failure.seed.0, "message": failure.explanation, "replay": failure.replay })
        }),
    }
}
