//! `eddy suite`: tests with targets, among them the challenges with their official options.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::{Args, ValueEnum};
use eddy_bench::host::Command;
use jiff::Zoned;

use super::console::print;
use super::harness::{Harness, Seeding, Task, directory_of_eddy, run_tasks};
use super::junit::{self, Case, CaseOutcome};
use super::{EXIT_CRASH, usage};
use crate::Workbench;
use crate::check::Verdict;
use crate::history::read_text;
use crate::suite::{Bench, Row, Suite, Table, summary};

/// The options with which our programs select a step of their lesson.
const STEP_OPTIONS: [&str; 2] = ["--strategy", "--policy"];

const EXAMPLES: &str = "\
Examples:
  eddy suite 3d --bin ./my-node            an official test on your program
  eddy suite broadcast --bin ./my-node     3a to 3e
  eddy suite 3d --strategy star            a step of our lesson
  eddy suite broadcast --bench simulated --repeat 10 --junit report.xml
  eddy suite all --bench both -- --time-limit 10
  eddy suite --file my-suites.toml

Exit codes: 0 every suite is met, 1 a suite is not met, 254 bad arguments, 255 a run aborted.";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct SuiteOptions {
    /// A challenge (3d, or 3 for 3a to 3e), a suite (broadcast-3d), a group of suites (broadcast), or all [default with
    /// --file: all]
    name: Option<String>,

    /// Test this program. Built-in suites then run only the official tests and apply only Fly.io's limits
    #[arg(long, value_name = "FILE", conflicts_with = "bin_dir")]
    bin: Option<PathBuf>,

    /// Test this step of our lesson, such as star. Only the official tests and Fly.io's limits apply
    #[arg(long, value_name = "STEP")]
    strategy: Option<String>,

    /// Run only the suite with exactly this name: lin-kv without lin-kv-partition
    #[arg(long, requires = "name")]
    exact: bool,

    /// Read suites from this TOML file instead of using the built-in ones; docs/suites.md describes the format
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// The test harness
    #[arg(long, value_enum, default_value_t = Benches::Eddy)]
    bench: Benches,

    /// Run each suite N times; every run must meet the targets
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    repeat: u64,

    /// The directory of the node programs [default: that of eddy itself; with --file: that of the file]
    #[arg(long, value_name = "DIR")]
    bin_dir: Option<PathBuf>,

    /// Write the results as JSON to this file [default: store/suites/<time>.json]
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,

    /// Write the outcome of each run as JUnit XML, for continuous integration
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// More options for `eddy test` or Maelstrom. Arguments for the node follow after a second --
    #[arg(last = true, value_name = "OPTIONS")]
    extra: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Benches {
    /// Eddy in real time
    Eddy,
    /// Eddy in virtual time: fast, and the same results every time (Linux only)
    Simulated,
    /// Maelstrom
    Maelstrom,
    /// Eddy in real time, then Maelstrom
    Both,
}

impl Benches {
    fn list(self) -> &'static [Bench] {
        match self {
            Benches::Eddy => &[Bench::Eddy],
            Benches::Simulated => &[Bench::Simulated],
            Benches::Maelstrom => &[Bench::Maelstrom],
            Benches::Both => &[Bench::Eddy, Bench::Maelstrom],
        }
    }
}

/// What the command line adds to every suite.
#[derive(Debug, Default, PartialEq)]
struct Additions {
    /// Options of the test harness.
    options: Vec<String>,
    /// Arguments of the node.
    args: Vec<String>,
}

impl Additions {
    /// Splits words at the first `--`. An option that selects a step is the node's on either side, so that
    /// `make test-NAME ARGS="--strategy star"` works.
    fn parse(words: &[String]) -> Additions {
        let mut additions = Additions::default();
        let mut words = words.iter().cloned();
        while let Some(word) = words.next() {
            if word == "--" {
                additions.args.extend(words.by_ref());
            } else if selects_step(&word) {
                let value = if word.contains('=') {
                    None
                } else {
                    words.next()
                };
                additions.args.push(word);
                additions.args.extend(value);
            } else {
                additions.options.push(word);
            }
        }
        additions
    }
}

fn selects_step(word: &str) -> bool {
    let name = word.split_once('=').map_or(word, |(name, _)| name);
    STEP_OPTIONS.contains(&name)
}

pub(super) fn run(options: &SuiteOptions, workbench: &Workbench) -> Result<u8> {
    let tasks = tasks(options).map_err(usage)?;
    let benches = options.bench.list();
    let harnesses = benches
        .iter()
        .map(|&bench| Harness::open(bench, workbench))
        .collect::<Result<Vec<_>>>()?;
    check_programs(options, &tasks).map_err(usage)?;
    if options.bench != Benches::Maelstrom {
        check_options(&tasks, workbench).map_err(usage)?;
    }
    let suites: Vec<Suite> = tasks.iter().map(|task| task.suite.clone()).collect();
    let mut table = Table::new(&suites, options.repeat, benches.len() > 1);
    let mut rows = Vec::new();
    run_tasks(&harnesses, &tasks, &mut |row| {
        print(&table.add(&row));
        rows.push(row);
    })?;
    print("");
    write_json(options.json.as_deref(), &rows)?;
    let cases: Vec<Case> = rows.iter().flat_map(cases).collect();
    junit::write(options.junit.as_deref(), "suite", &Zoned::now(), &cases)?;
    print(&summary(&rows));
    let mut runs = rows.iter().flat_map(|row| &row.runs);
    Ok(if runs.any(|run| run.result.is_err()) {
        EXIT_CRASH
    } else if rows.iter().all(Row::is_met) {
        Verdict::Valid.exit_code()
    } else {
        Verdict::Invalid.exit_code()
    })
}

/// Returns the suites that the options name, each with its program and with what the command line adds.
fn tasks(options: &SuiteOptions) -> Result<Vec<Task>> {
    let mut additions = Additions::parse(&options.extra);
    if let Some(step) = &options.strategy {
        let step = ["--strategy".to_owned(), step.clone()];
        additions.args.extend(step);
    }
    let mut suites = named_suites(options)?;
    // The arguments and goals of built-in suites belong to our final solution. Those of a file belong to its author.
    if options.file.is_none() {
        let is_foreign = options.bin.is_some();
        if is_foreign || additions.args.iter().any(|word| selects_step(word)) {
            suites = Suite::for_any_program(suites);
        }
        for suite in &mut suites {
            suite.are_goals_waived = is_foreign || !additions.args.is_empty();
            if is_foreign {
                suite.args.clear();
            }
        }
    }
    let directory = bin_dir(options)?;
    let task = |mut suite: Suite| {
        suite.options.extend_from_slice(&additions.options);
        suite.args.extend_from_slice(&additions.args);
        let program = options.bin.clone();
        Task {
            program: program.unwrap_or_else(|| directory.join(&suite.bin)),
            suite,
            runs: options.repeat,
            seeding: if options.bench == Benches::Simulated {
                Seeding::Consecutive
            } else {
                Seeding::Random
            },
            gives_up: false,
        }
    };
    Ok(suites.into_iter().map(task).collect())
}

fn named_suites(options: &SuiteOptions) -> Result<Vec<Suite>> {
    let name = options.name.as_deref();
    let mut suites = match &options.file {
        // Without a name nothing is found, and the error lists what there is.
        None => Suite::named(name.unwrap_or_default())?,
        Some(file) => {
            let named = || format!("the suites of {}", file.display());
            let text = read_text(file).with_context(named)?;
            let known = Suite::parse(&text).with_context(named)?;
            Suite::select(known, name.unwrap_or("all"))?
        }
    };
    if let (Some(name), true) = (name, options.exact) {
        suites.retain(|suite| suite.is_called(name));
        if suites.is_empty() {
            bail!("{name} is a group, not a suite: run it without --exact");
        }
    }
    Ok(suites)
}

/// Returns the directory that the node programs of the suites are relative to.
fn bin_dir(options: &SuiteOptions) -> Result<PathBuf> {
    match (&options.bin_dir, &options.file) {
        (Some(directory), _) => Ok(directory.clone()),
        (None, Some(file)) => Ok(file.parent().unwrap_or(Path::new("")).to_owned()),
        (None, None) => directory_of_eddy(),
    }
}

/// Checks that the program of every suite exists, before the first one runs.
fn check_programs(options: &SuiteOptions, tasks: &[Task]) -> Result<()> {
    if let Some(program) = &options.bin {
        return Command::new(program, Vec::new()).map(drop);
    }
    if let Some(missing) = tasks.iter().find(|task| !task.program.is_file()) {
        bail!(
            "there is no node at {}: name your program with --bin, or the directory of the programs with \
             --bin-dir. A release archive has our programs beside eddy, and `make build` puts them into \
             target/release",
            missing.program.display()
        );
    }
    Ok(())
}

/// Refuses options with which no suite can run. If only some cannot, their rows say so and the others run.
fn check_options(tasks: &[Task], workbench: &Workbench) -> Result<()> {
    let mut plans = tasks.iter().map(|task| task.plan(workbench));
    match plans.next() {
        Some(Err(problem)) if plans.all(|plan| plan.is_err()) => {
            // The rest of clap's message is about the usage of `eddy test`.
            let problem = format!("{problem:#}");
            let problem = problem.lines().next().unwrap_or_default();
            bail!(
                "the options of {}: {}\nExpected options of `eddy test`. Arguments for the node follow after a \
                 second --",
                tasks[0].suite.name,
                problem.trim_start_matches("error: ")
            )
        }
        _ => Ok(()),
    }
}

/// Returns the cases of a row for JUnit: one for each run.
fn cases(row: &Row) -> Vec<Case> {
    let name = format!("{} on {}", row.suite.name, row.bench.name());
    if let Some(reason) = &row.skipped {
        let skipped = CaseOutcome::Skipped(reason.clone());
        return vec![Case::new(&name, Duration::ZERO, skipped)];
    }
    let cases = row.runs.iter().enumerate().map(|(round, run)| {
        let name = format!("{name}, run {}", round + 1);
        match &run.result {
            Ok(metrics) => Case::measured(&name, metrics, row.shortfall(metrics)),
            Err(problem) => Case::broke_off(&name, problem),
        }
    });
    cases.collect()
}

fn write_json(path: Option<&Path>, rows: &[Row]) -> Result<()> {
    let path = match path {
        Some(path) => path.to_owned(),
        None => {
            let name = Zoned::now()
                .strftime("%Y%m%dT%H%M%S.%3f%z.json")
                .to_string();
            Path::new("store/suites").join(name)
        }
    };
    let named = || path.display().to_string();
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory).with_context(named)?;
    }
    let json = serde_json::Value::Array(rows.iter().map(Row::to_json).collect());
    std::fs::write(&path, format!("{json:#}\n")).with_context(named)?;
    print(&format!("The same as JSON: {}", path.display()));
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        options: SuiteOptions,
    }

    fn tasks_of(line: &str) -> Vec<Task> {
        let words = ["suite"].into_iter().chain(line.split(' '));
        tasks(&CommandLine::parse_from(words).options).unwrap()
    }

    #[test]
    fn options_of_every_suite_fit_together() {
        for task in tasks_of("all") {
            let plan = task.plan(&Workbench::new());
            plan.unwrap_or_else(|problem| panic!("{}: {problem:#}", task.suite.name));
        }
    }

    #[test]
    fn foreign_program_gets_neither_our_arguments_nor_our_goals() {
        let tasks = tasks_of("broadcast --bin ./mine");
        assert_eq!(tasks.len(), 5);
        for Task { suite, program, .. } in tasks {
            assert_eq!(program, Path::new("./mine"));
            assert!(suite.args.is_empty() && suite.are_goals_waived);
        }
        let ours = tasks_of("3e -- --seed 7").remove(0).suite;
        assert_eq!(ours.args, ["--profile", "frugal"]);
        assert!(!ours.are_goals_waived);
    }

    #[test]
    fn step_is_passed_to_the_node_wherever_it_is_named() {
        for line in [
            "3d --strategy star -- --rate 7",
            "3d -- --strategy star --rate 7",
            "3d -- --rate 7 --strategy star",
            "3d -- --rate 7 -- --strategy star",
        ] {
            let suite = tasks_of(line).remove(0).suite;
            assert_eq!(suite.args, ["--strategy", "star"], "{line}");
            assert!(suite.options.join(" ").ends_with("100 --rate 7"), "{line}");
            assert!(suite.are_goals_waived, "{line}");
        }
        let jobs = tasks_of("jobs -- --policy=random").remove(0).suite;
        assert_eq!(jobs.args, ["--policy=random"]);
    }

    #[test]
    fn unknown_option_is_refused_before_anything_runs() {
        let tasks = tasks_of("3 -- --profile swift");
        let error = check_options(&tasks, &Workbench::new()).unwrap_err();
        let error = error.to_string();
        assert!(error.contains("'--profile'") && error.contains("second --"));
    }
}
