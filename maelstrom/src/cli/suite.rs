//! `eddy suite`: runs tests and checks their metrics against limits and goals.
//!
//! A `Suite` is a named test of one program. The built-in tests include Fly.io's official challenges. A *limit* is set
//! by Fly.io, and a *goal* by the test's author. A `Harness` is the harness that runs a test: Eddy in real time, Eddy in
//! virtual time, or Maelstrom.
//!
//! Each challenge has a lesson, which develops our solution in several *steps*. A command-line option of the node, such
//! as `--strategy star`, selects a step.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use clap::{Args, ValueEnum};
use eddy_harness::cluster::host::Command;
use eddy_harness::tools::stderr::eprint_line;
use jiff::ZonedDateTime;

use super::console::print;
use super::harness_options::HarnessOptions;
use super::usage_error;
use crate::Workbench;
use crate::exit::suite_exit_code;
use crate::programs::expand_home;
use crate::results::{Harness, SuiteResult};
use crate::scheduler::{HarnessChoice, Job, Purpose, RunPreferences, Storage, Task};
use crate::spec::TestConfig;
use crate::suite::{BUNDLED_PROGRAMS_ADVICE, Suite, directory_of_eddy, selects_step};
use crate::table::{line_width, wrap_text};
use crate::views::suites::both_solutions;
use crate::views::{json, junit, slowest_values, suites, tune_command};

const EXAMPLES: &str = "\
Examples:
  eddy suite broadcast --both-solutions    # what `make test-broadcast` runs
  eddy suite 3d --strategy star            # a step of our lesson
  eddy suite broadcast --seeds 20 --junit report.xml
  eddy suite all --bench both -- --time-limit 10
  eddy suite --file my-suites.toml

To test your own program on a challenge, use `eddy test`.";

const NOTES: &str = "\
Exit codes:
  0    every test is solved and meets its goals
  1    a test is not solved, is inconclusive or missed a goal; or none could run
  254  bad arguments
  255  a node crashed or did not start, you interrupted Eddy, or Eddy failed

If one of our solutions misses only a latency limit on an overloaded machine,
the test is inconclusive, but the exit code is 0.";

#[derive(Args)]
#[command(before_help = EXAMPLES, after_help = NOTES)]
pub(super) struct SuiteOptions {
    /// A challenge (3d, or 3 for 3a to 3e), a test (broadcast-3d), a group of tests (broadcast), or all [default with
    /// --file: all]
    name: Option<String>,

    /// Test this program. Without --file, only the official tests and Fly.io's limits apply
    #[arg(long, value_name = "FILE", conflicts_with = "bin_dir")]
    bin: Option<PathBuf>,

    /// Test this step of our lesson, such as `star`. Only the official tests and Fly.io's limits apply
    #[arg(long, value_name = "STEP")]
    strategy: Option<String>,

    /// Run our simple solution first, and compare it with the hardened solution. The simple solution runs the official
    /// tests and some of the harder ones
    #[arg(long, conflicts_with_all = ["bin", "strategy", "file"])]
    both_solutions: bool,

    /// Also name the slowest write. With --both-solutions, also print our goals, more metrics, every
    /// note and the conditions of each test
    #[arg(long, short)]
    verbose: bool,

    /// Select only the test with exactly this name, such as lin-kv but not lin-kv-partition
    #[arg(long, requires = "name")]
    exact: bool,

    /// Run the tests in this suite file instead of the built-in ones; maelstrom/docs/eddy.md describes the format
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// Select the harness; this is not a benchmark [default: the first available of `maelstrom`, `simulated` and
    /// `eddy`. Maelstrom is available after `make maelstrom`, or if the environment variable MAELSTROM is set]
    #[arg(long, value_enum, value_name = "HARNESS")]
    bench: Option<BenchOption>,

    #[command(flatten)]
    harness: HarnessOptions,

    /// Run each test N times on the default harness, and store every run. In contrast, --seeds prefers Eddy to
    /// Maelstrom, and in simulation it stores only the first run and one failed run
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    repeat: Option<u64>,

    /// The directory of the node programs [default: eddy's own directory; with --file: that file's directory]
    #[arg(long, value_name = "DIR")]
    bin_dir: Option<PathBuf>,

    /// Write the results as JSON to this file [default: store/suites/<time>.json]
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,

    /// Write the outcome of each run as JUnit XML, for continuous integration
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// More options for `eddy test` or Maelstrom. Put arguments for the node after a second `--`
    #[arg(last = true, value_name = "OPTIONS")]
    extra: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum BenchOption {
    /// Eddy in real time
    Eddy,
    /// Eddy in virtual time: fast, and the same results every time (Linux on x86-64 or aarch64)
    Simulated,
    /// Maelstrom
    Maelstrom,
    /// Eddy in real time, then Maelstrom
    Both,
}

impl BenchOption {
    fn benches(self) -> Vec<Harness> {
        match self {
            BenchOption::Eddy => vec![Harness::Eddy],
            BenchOption::Simulated => vec![Harness::Simulated],
            BenchOption::Maelstrom => vec![Harness::Maelstrom],
            BenchOption::Both => vec![Harness::Eddy, Harness::Maelstrom],
        }
    }
}

/// Splits the arguments that follow the first `--` on the command line. Returns `(options, node_args)`. Everything up
/// to a second `--` is an option for the test harness, and the rest is for the node. However, an option that selects a
/// lesson step goes to the node regardless of its position, so that `make test-NAME ARGS="--strategy star"` works.
fn split_extra_args(words: &[String]) -> (Vec<String>, Vec<String>) {
    let mut options = Vec::new();
    let mut node_args = Vec::new();
    let mut words = words.iter().cloned();
    while let Some(word) = words.next() {
        if word == "--" {
            node_args.extend(words.by_ref());
        } else if selects_step(&word) {
            let has_separate_value = !word.contains('=');
            node_args.push(word);
            if has_separate_value && let Some(value) = words.next() {
                node_args.push(value);
            }
        } else {
            options.push(word);
        }
    }
    (options, node_args)
}

/// Runs the selected suites, and returns the exit code. `workbench` provides the available workloads and faults.
pub(super) fn run(options: &SuiteOptions, workbench: &Workbench) -> Result<u8> {
    let tasks = build_tasks(options, workbench).map_err(usage_error)?;
    let benches = options.bench.map_or_default(BenchOption::benches);
    let preferences = RunPreferences {
        may_take_minutes: true,
        prints_each_result: !options.both_solutions,
        ..options.harness.run_preferences(benches)
    };
    let mut harness = HarnessChoice::choose(&tasks, preferences, workbench)?;
    check_programs_exist(options, &tasks).map_err(usage_error)?;
    for problem in harness.ineffective_options() {
        eprint_line(format_args!("warning: {problem}"));
    }
    let announcement = harness.announcement_with_duration();
    if options.both_solutions {
        print(&wrap_text(&announcement, ""));
    } else {
        print(&announcement);
    }
    let start_time = ZonedDateTime::now();
    harness.vary_replays()?;
    let results = if options.both_solutions {
        run_and_compare(&harness, options.verbose)?
    } else {
        let results = run_and_print(&harness)?;
        if options.verbose {
            slowest_values(&results).iter().for_each(|text| print(text));
        }
        results
    };
    let json_path = json::write(options.json.as_deref(), &results)?;
    junit::write(
        options.junit.as_deref(),
        "suite",
        &start_time,
        &junit::suite_cases(&results),
    )?;
    print_links(options, &harness.jobs, &results, &json_path);
    Ok(suite_exit_code(&results))
}

/// Prints where to find the details of the results.
fn print_links(options: &SuiteOptions, jobs: &[Job], results: &[SuiteResult], json_path: &Path) {
    if options.both_solutions {
        print(&both_solutions::links(results, json_path, options.verbose));
        return;
    }
    if let Some(note) = suites::simple_note(results, options.bench.is_some()) {
        print(&format!("\n{note}\n"));
    }
    print(&suites::links(results, json_path, options.file.is_none()));
    if options.file.is_none()
        && let Some(command) = results
            .iter()
            .zip(jobs)
            .find_map(|(result, job)| tune_command(result, &job.spec.config))
    {
        print(&format!("Next:   {command}"));
    }
}

/// Runs the suites and prints a table of the results. If any suite uses Maelstrom, each row is printed as soon as its
/// suite finishes, because a Maelstrom run takes minutes.
fn run_and_print(harness: &HarnessChoice) -> Result<Vec<SuiteResult>> {
    print("");
    if harness
        .jobs
        .iter()
        .all(|job| job.bench != Harness::Maelstrom)
    {
        let results = harness.run()?;
        print(&suites::to_text(&results));
        return Ok(results);
    }
    let planned_results = harness
        .jobs
        .iter()
        .map(|job| SuiteResult::new(job.suite.clone(), job.bench, Vec::new()));
    let mut rows = suites::RowPrinter::new(planned_results.collect());
    let mut print_row = |job_index: usize, result: &SuiteResult| {
        rows.add_result(job_index, result).lines().for_each(print);
    };
    let results = harness.run_each(&mut print_row)?;
    // After an interruption, also print the rows of the unfinished suites.
    for (job_index, result) in results.iter().enumerate() {
        print_row(job_index, result);
    }
    print(&format!("\n{}", suites::format_footer(&results)));
    Ok(results)
}

/// Runs both solutions and prints their comparison, after the details if those are wanted. On
/// Maelstrom, each suite also gets a line as soon as it finishes.
fn run_and_compare(harness: &HarnessChoice, is_verbose: bool) -> Result<Vec<SuiteResult>> {
    let results = harness.run_each(|_, result| {
        if result.bench == Harness::Maelstrom {
            print(&both_solutions::progress_line(result));
        }
    })?;
    print("");
    if is_verbose {
        print(&both_solutions::details(&harness.jobs, &results));
    }
    print(&both_solutions::to_text(
        &harness.jobs,
        &results,
        line_width(),
        is_verbose,
    ));
    Ok(results)
}

/// Returns one task per selected suite. A task combines the suite, the program to test, and the overrides from the
/// command line.
fn build_tasks(options: &SuiteOptions, workbench: &Workbench) -> Result<Vec<Task>> {
    let (extra_options, mut node_args) = split_extra_args(&options.extra);
    if let Some(step) = &options.strategy {
        node_args.extend(["--strategy".to_owned(), step.clone()]);
    }
    let mut suites = selected_suites(options)?;
    // Only built-in suites are adapted to the program under test. Suites from a file are used as written.
    if options.file.is_none() {
        suites = Suite::adapt(
            suites,
            options.bin.as_deref(),
            options.bin_dir.as_deref(),
            &node_args,
        );
    }
    if options.both_solutions {
        ensure!(
            node_args.is_empty(),
            "--both-solutions chooses the nodes' arguments itself: omit it, or omit `{}`",
            node_args.join(" ")
        );
        suites = Suite::with_simple_solution(suites);
    }
    let mut overrides = TestConfig::from_suite_options(&extra_options, workbench)?;
    overrides.node_args.append(&mut node_args);
    overrides.test_count = options.repeat.or(overrides.test_count);
    let directory = bin_dir(options)?;
    let storage = match options.repeat {
        Some(_) => Storage::Everything,
        None => Storage::FirstAndFailed,
    };
    let build_task = |suite: Suite| {
        let program = options
            .bin
            .clone()
            .unwrap_or_else(|| directory.join(expand_home(suite.bin.clone())));
        Ok(Task {
            purpose: Purpose::Assess(storage),
            ..Task::new(suite, &program, workbench)?.with_overrides(overrides.clone())
        })
    };
    let tasks = suites.into_iter().map(build_task);
    options
        .harness
        .apply(tasks.collect::<Result<_>>()?, workbench)
}

fn selected_suites(options: &SuiteOptions) -> Result<Vec<Suite>> {
    let name = options.name.as_deref();
    let mut suites = match &options.file {
        // If no name was given, look up the empty name. It matches nothing, and the resulting error lists the available
        // suites.
        None => Suite::named(name.unwrap_or_default())?,
        Some(file) => Suite::select(Suite::read(file)?, name.unwrap_or("all"))?,
    };
    if options.exact
        && let Some(name) = name
    {
        suites.retain(|suite| suite.has_name(name));
        if suites.is_empty() {
            bail!("{name} is a group, not a test: run it without --exact");
        }
    }
    Ok(suites)
}

/// Returns the base directory for the suites' program paths.
fn bin_dir(options: &SuiteOptions) -> Result<PathBuf> {
    match (&options.bin_dir, &options.file) {
        (Some(directory), _) => Ok(directory.clone()),
        (None, Some(file)) => Ok(file.parent().unwrap_or(Path::new("")).to_owned()),
        (None, None) => directory_of_eddy(),
    }
}

/// Checks up front that every suite's program exists.
fn check_programs_exist(options: &SuiteOptions, tasks: &[Task]) -> Result<()> {
    if let Some(program) = &options.bin {
        return Command::new(program, Vec::new()).map(drop);
    }
    let mut programs = tasks.iter().map(|task| task.config.program());
    if let Some(missing_program) = programs.find(|program| !program.is_file()) {
        let alternative = if options.bin_dir.is_some() {
            "put it there"
        } else {
            "the directory of the programs with --bin-dir"
        };
        bail!(
            "there is no node at {}: name your program with --bin, or {alternative}. {BUNDLED_PROGRAMS_ADVICE}",
            missing_program.display()
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::suite::{GoalPolicy, SIMPLE_STRATEGY_ARGS};

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        options: SuiteOptions,
    }

    fn tasks_of(line: &str) -> Vec<Task> {
        let words = ["suite"].into_iter().chain(line.split(' '));
        build_tasks(&CommandLine::parse_from(words).options, &Workbench::new()).unwrap()
    }

    #[test]
    fn user_program_gets_no_built_in_arguments_or_goals() {
        let tasks = tasks_of("broadcast --bin ./mine");
        assert_eq!(tasks.len(), 5);
        for Task { suite, config, .. } in tasks {
            assert_eq!(config.program(), Path::new("./mine"));
            assert!(suite.args.is_empty() && suite.goal_policy == GoalPolicy::Waived);
        }
        let built_in_suite = tasks_of("3e -- --seed 7").remove(0).suite;
        assert_eq!(built_in_suite.args, Suite::named("3e").unwrap()[0].args);
        assert!(built_in_suite.goal_policy.is_enforced());
    }

    #[test]
    fn hardened_strategy_keeps_the_suites_arguments_and_goals() {
        for option in ["--strategy hardened", "-- --policy=hardened"] {
            let tasks = tasks_of(&format!("broadcast {option}"));
            assert_eq!(tasks.len(), tasks_of("broadcast").len());
            let suite = &tasks[4].suite;
            assert_eq!(suite.args[..2], ["--profile", "frugal"]);
            assert!(suite.goal_policy.is_enforced() && suite.is_final_or_simple_solution);
        }
    }

    #[test]
    fn simple_strategy_is_recognized_as_a_solution_and_replaces_suite_arguments() {
        let simple_suite = tasks_of("3e --strategy simple").remove(0).suite;
        assert_eq!(simple_suite.args, SIMPLE_STRATEGY_ARGS);
        assert!(simple_suite.is_final_or_simple_solution);
        assert!(
            !tasks_of("3e --strategy star")[0]
                .suite
                .is_final_or_simple_solution
        );
    }

    #[test]
    fn simple_solution_runs_first_and_only_the_suites_that_it_can_pass() {
        let labels = |name: &str| {
            let tasks = tasks_of(&format!("{name} --both-solutions"));
            Vec::from_iter(tasks.iter().map(|task| task.suite.label())).join(", ")
        };
        assert_eq!(
            labels("g-counter"),
            "simple g-counter-4, g-counter-4, g-counter-local"
        );
        assert_eq!(
            labels("lin-kv"),
            "simple lin-kv, lin-kv, lin-kv-partition, lin-kv-kill"
        );
        assert_eq!(labels("kafka-pause"), "simple kafka-pause, kafka-pause");
        assert_eq!(labels("kafka-kill"), "kafka-kill");
        let tasks = tasks_of("3e --both-solutions");
        assert_eq!(tasks[0].config.node_args, SIMPLE_STRATEGY_ARGS);
        assert_eq!(tasks[1].config.node_args, ["--profile", "frugal"]);
    }

    #[test]
    fn step_option_reaches_the_node_from_any_position() {
        for line in [
            "3d --strategy star -- --rate 7",
            "3d -- --strategy star --rate 7",
            "3d -- --rate 7 --strategy star",
            "3d -- --rate 7 -- --strategy star",
        ] {
            let Task { suite, config, .. } = tasks_of(line).remove(0);
            assert_eq!(suite.args, ["--strategy", "star"], "{line}");
            assert_eq!(config.rate, Some(7.0), "{line}");
            assert!(suite.goal_policy == GoalPolicy::Waived, "{line}");
        }
        let jobs_suite = tasks_of("jobs -- --policy=random").remove(0).suite;
        assert_eq!(jobs_suite.args, ["--policy=random"]);
    }
}
