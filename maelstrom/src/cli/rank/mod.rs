//! `eddy rank`: compares the user's programs with this project's, with published results and with Fly.io's performance limits.
//!
//! Each challenge has a lesson that presents a series of solutions, called *steps*. Each step is ranked as a separate
//! program. Eddy ships with *reference results*, which were measured by running each step in simulation.

mod contest;

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use clap::Args;
use eddy_harness::tools::stderr::eprint_line;
use serde_json::Value as Json;

use super::console::print;
use super::harness_options::HarnessOptions;
use super::usage_error;
use crate::Workbench;
use crate::exit::EXIT_CRASH;
use crate::programs::{Programs, Terminal};
use crate::results::{Harness, Reference, SuiteResult};
use crate::scheduler::{HarnessChoice, Task};
use crate::views::json::write_file;
use crate::views::ranking::{Ranking, export, page, table};
use crate::views::slowest_values;
use contest::Contest;

/// The name that stands for [`ALL_CHALLENGES`].
const ALL: &str = "all";

/// The last of each group of Fly.io's challenges in which nodes send messages, and the other challenge with limits.
const ALL_CHALLENGES: [&[&str]; 4] = [&["3d", "3e"], &["4"], &["5c"], &["6c"]];

const PAGE: &str = "store/rank/all.html";

const EXAMPLES: &str = "\
Examples:
  eddy rank all                          # our programs and published results
  eddy rank all .                        # and the programs of your repository
  eddy rank all . --markdown >> README.md
  eddy rank broadcast                    # the steps of our lesson
  eddy rank broadcast --bin ./my-node    # and your program among them
  eddy rank 3c --bin ./my-node           # under partitions
  eddy rank kafka --bin ./old --bin ./new --svg kafka.svg
  eddy rank 3d --bin './node --fanout 2' --bin './node --fanout 5'
  eddy rank broadcast --bin ./my-node --bench maelstrom";

const NOTES: &str = "\
Without --seeds, each program runs once in real time, or in simulation with the
seeds of the shipped results.";

#[derive(Args)]
#[command(before_help = EXAMPLES, after_help = NOTES)]
pub(super) struct RankOptions {
    /// `all` (3d, 3e, 4, 5c and 6c), one of Maelstrom's workloads other than echo and unique-ids, or a test such as 3d
    /// or lin-kv-partition
    challenge: String,

    /// Your repository, or the directory of your programs, which are found as in `eddy scorecard`
    #[arg(value_name = "DIR", conflicts_with = "bin")]
    directory: Option<PathBuf>,

    /// Your program, or in quotes a program with its own arguments; may be repeated
    #[arg(long, value_name = "FILE")]
    bin: Vec<PathBuf>,

    /// Select the harness that runs your programs (and ours, with --measure) [default: `simulated` if possible,
    /// otherwise `eddy`]
    #[arg(long, value_enum, value_name = "HARNESS")]
    bench: Option<Harness>,

    #[command(flatten)]
    harness: HarnessOptions,

    /// Run our lesson's solutions too, instead of using the simulated results that ship with Eddy
    #[arg(long)]
    measure: bool,

    /// The directory of our programs, for --measure [default: the directory that contains eddy]
    #[arg(long, value_name = "DIR", requires = "measure")]
    bin_dir: Option<PathBuf>,

    /// Write the chart to this file [default: store/rank/<workload>.svg, or <test>.svg for a further test such as 3c]
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,

    /// Write a page with the tables and charts to this file [default: store/rank/all.html for `all`]
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Print Markdown, for a README
    #[arg(long, group = "format")]
    markdown: bool,

    /// Print CSV
    #[arg(long, group = "format")]
    csv: bool,

    /// Print JSON
    #[arg(long, group = "format")]
    json: bool,

    /// Also name the write that stayed invisible longest, for each program that runs
    #[arg(long, short, conflicts_with = "format")]
    verbose: bool,

    /// Arguments for all your programs
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,
}

pub(super) fn run(options: &RankOptions, workbench: &Workbench) -> Result<u8> {
    let contests = plan_contests(options).map_err(usage_error)?;
    let tasks = build_tasks(options, &contests, workbench).map_err(usage_error)?;
    let results = run_tasks(options, &tasks, workbench)?;
    let is_incomplete = results.iter().any(SuiteResult::is_incomplete);
    if options.verbose {
        for paragraph in slowest_values(&results) {
            print(&format!("{paragraph}\n"));
        }
    }
    let mut results = results.into_iter();
    let rankings = contests
        .into_iter()
        .map(|contest| contest.into_ranking(options, &mut results, workbench))
        .collect::<Result<Vec<Ranking>>>()?;
    // Print the tables first, so that the results are not lost if a file cannot be written.
    print(&format_rankings(options, &rankings));
    write_files(options, &rankings)?;
    Ok(if is_incomplete { EXIT_CRASH } else { 0 })
}

fn format_rankings(options: &RankOptions, rankings: &[Ranking]) -> String {
    if options.markdown {
        table::to_markdown(rankings)
    } else if options.csv {
        // The last line break is that of `print`.
        export::to_csv(rankings).trim_end_matches('\n').to_owned()
    } else if !options.json {
        table::to_text(rankings)
    } else if let [ranking] = rankings {
        format!("{:#}", ranking.programs_to_json())
    } else {
        format!(
            "{:#}",
            Json::from_iter(rankings.iter().map(Ranking::to_json))
        )
    }
}

/// Writes the chart of each ranking, and the page if there is to be one.
fn write_files(options: &RankOptions, rankings: &[Ranking]) -> Result<()> {
    let mut charts = Vec::new();
    for ranking in rankings {
        let default_file = Path::new("store/rank").join(ranking.chart_file_name());
        let file = options.svg.clone().unwrap_or(default_file);
        write_file(&file, &ranking.to_svg())?;
        charts.push(file.display().to_string());
    }
    let mut text = match &charts[..] {
        [chart] => format!("\nChart: {chart}"),
        _ => "\nCharts: store/rank/*.svg".to_owned(),
    };
    let default_page = (options.challenge == ALL).then_some(Path::new(PAGE));
    if let Some(file) = options.html.as_deref().or(default_page) {
        write_file(file, &page::to_html(rankings))?;
        text += &format!("\nPage: {}", file.display());
    }
    if !(options.markdown || options.csv || options.json) {
        print(&text);
    }
    Ok(())
}

/// Returns the tests to rank, each with the user's programs for it.
fn plan_contests(options: &RankOptions) -> Result<Vec<Contest>> {
    let mut contests = Vec::new();
    if options.challenge == ALL {
        ensure!(
            options.bin.is_empty(),
            "a program solves only one challenge: name that challenge, as in `eddy rank 3d --bin FILE`, or give the \
             directory of your programs, as in `eddy rank all DIR`"
        );
        ensure!(
            options.svg.is_none(),
            "--svg takes the chart of one challenge: name that challenge, or use --html for a page with all charts"
        );
        for names in ALL_CHALLENGES {
            let mut suites = Reference::ranked_suites(names[0], "ranking")?;
            suites.retain(|suite| names.contains(&suite.short_name()));
            contests.push(Contest::new(suites, options)?);
        }
    } else {
        let suites = Reference::ranked_suites(&options.challenge, "ranking")?;
        let mut contest = Contest::new(suites, options)?;
        contest.add_programs(&options.bin, &options.args);
        contests.push(contest);
    }
    if let Some(directory) = &options.directory {
        find_programs(directory, &mut contests, options)?;
    }
    Ok(contests)
}

/// Adds the programs in `directory` to their contests.
fn find_programs(directory: &Path, contests: &mut [Contest], options: &RankOptions) -> Result<()> {
    let suites = Vec::from_iter(contests.iter().flat_map(|contest| contest.suites.clone()));
    let selection = Programs::open(directory, None, options.harness.init_timeout)?
        .select(&suites, Terminal::if_interactive())?;
    if !selection.notes.is_empty() {
        eprint_line(&selection.notes);
    }
    let mut programs = selection.programs.into_iter();
    for contest in contests {
        for program in programs.by_ref().take(contest.suites.len()).flatten() {
            if !contest.programs.contains(&program) {
                contest.programs.push(program);
            }
        }
    }
    Ok(())
}

/// Returns the tasks of all contests, in their order.
fn build_tasks(
    options: &RankOptions,
    contests: &[Contest],
    workbench: &Workbench,
) -> Result<Vec<Task>> {
    let mut tasks = Vec::new();
    for contest in contests {
        tasks.extend(contest.tasks(options, workbench)?);
    }
    let has_run_options = options
        .bench
        .is_some_and(|bench| bench != Harness::Simulated)
        || options.harness.has_execution_options();
    ensure!(
        !has_run_options || !tasks.is_empty(),
        "there is nothing to run with these options: name your program with --bin, or add --measure to run our steps"
    );
    options.harness.apply(tasks, workbench)
}

/// Chooses a harness and runs the tasks, if there are any.
fn run_tasks(
    options: &RankOptions,
    tasks: &[Task],
    workbench: &Workbench,
) -> Result<Vec<SuiteResult>> {
    if tasks.is_empty() {
        return Ok(Vec::new());
    }
    let preferences = options.harness.run_preferences(options.bench);
    let harness = HarnessChoice::choose(tasks, preferences, workbench)?;
    eprint_line(harness.announcement_with_duration());
    harness.run()
}
