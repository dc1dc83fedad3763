//! `eddy test`: one run after the other.

use anyhow::Result;
use jiff::Zoned;

use super::console;
use super::junit::{self, Case, CaseOutcome};
use super::options::{Output, TestOptions, TestPlan};
use super::perform::{Crashed, Finished, Judged, judge_run};
use super::summary::Summary;
use super::warnings::{by_kind, denial};
use super::{EXIT_CRASH, seeds, shrink, targets, usage};
use crate::Workbench;
use crate::check::Verdict;
use crate::report::RunSummary;
use crate::seed::Seed;
use eddy_bench::host::{Command, Interrupts, SupervisedHost};
use eddy_bench::stderr::say;

/// The end of `eddy test --help`.
pub(super) const EXAMPLES: &str = "\
Examples:
  eddy test -w echo --bin ./my-node --node-count 1 --time-limit 10
  eddy test -w broadcast --bin ./my-node --node-count 25 --rate 100 --latency 100 --time-limit 20
  eddy test -w g-counter --bin /usr/bin/python3 -- node.py
  eddy test -w kafka --bin ./my-node --test-count 10 --quiet --junit report.xml

In virtual time, with exact replay:
  eddy test --simulate -w lin-kv --bin ./my-node --nemesis partition,kill --seed 7
  eddy test --simulate -w lin-kv --bin ./my-node --nemesis partition --seeds 200 --shrink
  eddy test --simulate -w broadcast --bin ./my-node --swarm --nemesis partition,loss --seeds 200

Arguments after -- go to the node. The last run is in store/latest; `eddy serve` shows all runs in a browser.";

pub(super) fn run(options: TestOptions, bench: &Workbench) -> Result<u8> {
    // A missing program matters more than options that do not fit together.
    Command::new(options.program(), Vec::new())?;
    let mut plan = options.plan(bench).map_err(usage)?;
    if plan.options.is_simulated() {
        SupervisedHost::check_available()?;
    }
    // From the first run to the last report, whatever signals come.
    let interrupts = Interrupts::watch()?;
    plan.official = targets::suites_of(&plan, bench);
    if let Some(seeds) = &plan.options.simulation.seeds {
        return seeds::run(&plan, seeds.resolve(plan.options.seed).map_err(usage)?);
    }
    let (began, mut cases) = (Zoned::now(), Vec::new());
    let path = plan.options.junit.as_deref();
    let report = |cases: &[Case]| junit::write(path, plan.workload.name(), &began, cases);
    for round in 0..plan.options.test_count {
        let seed = plan.options.seed_of(round);
        let name = format!("seed {seed}");
        // A program that is killed leaves a report with this run.
        let no_verdict = "Eddy ended before this run had a verdict";
        cases.push(Case::broke_off(&name, no_verdict));
        report(&cases)?;
        let (case, code) = match judge_run(&plan, seed, plan.options.verbosity(), None) {
            Ok(judged) => {
                let finished = conclude(judged, plan.options.output());
                if let Some(denial) = denial(&finished).filter(|_| plan.options.deny_warnings) {
                    say(format_args!("eddy: {denial}"));
                    let case =
                        Case::new(&name, finished.history.end(), CaseOutcome::Failed(denial));
                    (case, Verdict::Invalid.exit_code())
                } else {
                    let case = Case::of_run(&name, &finished);
                    (case, judge(&plan, seed, finished, &interrupts, bench)?)
                }
            }
            Err(failure) => {
                say(format_args!("eddy: {failure:#}"));
                if failure.is::<Crashed>() && plan.options.shrink && plan.options.is_simulated() {
                    shrink::exactly(&plan, seed)?;
                }
                (Case::broke_off(&name, &format!("{failure:#}")), EXIT_CRASH)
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

/// Prints the results of a run and writes its files. The verdict comes first, since the files of a large run take a
/// while; other outputs have what the files record, too.
fn conclude(judged: Judged, output: Output) -> Finished {
    if output != Output::Summary {
        let finished = judged.write_files();
        print(&finished, output);
        return finished;
    }
    print(judged.finished(), output);
    let mentioned = judged.finished().unwritten.len();
    let finished = judged.write_files();
    for problem in &finished.unwritten[mentioned..] {
        console::print(&format!("warning: {problem}"));
    }
    finished
}

/// Returns the exit code of a run, after the search for a smaller test if it is asked for.
fn judge(
    plan: &TestPlan,
    seed: Seed,
    finished: Finished,
    interrupts: &Interrupts,
    bench: &Workbench,
) -> Result<u8> {
    if finished.is_interrupted {
        return Ok(EXIT_CRASH);
    }
    let verdict = finished.results.verdict();
    if verdict == Verdict::Invalid && plan.options.shrink && !interrupts.arrived() {
        if plan.options.is_simulated() {
            shrink::exactly(plan, seed)?;
        } else {
            shrink::statistically(plan, seed, finished, bench);
        }
    }
    Ok(verdict.exit_code())
}

/// Prints the results of a run.
pub(super) fn print(finished: &Finished, output: Output) {
    let warnings = finished.unwritten.iter().cloned();
    let warnings: Vec<String> = warnings.chain(by_kind(&finished.warnings)).collect();
    let summary = Summary {
        run: &RunSummary::of(&finished.record, &finished.history),
        results: &finished.results,
        warnings: &warnings,
        page: finished.page(),
        directory: Some(&finished.directory),
    };
    summary.print(output, || finished.to_json());
}
