//! `eddy rank`: compares the user's programs with this project's, with published results and with Fly.io's performance limits.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use clap::Args;
use eddy_harness::tools::stderr::eprint_line;
use eddy_inspect::drawing::Layout;
use serde_json::Value as Json;

use super::console::print;
use super::contest::{Contest, ContestOptions, Ours};
use super::usage_error;
use crate::Workbench;
use crate::exit::{EXIT_CRASH, usage_error_unless_interrupted};
use crate::programs::{Program, Programs, Terminal};
use crate::results::{Harness, SuiteResult, ranked_suites};
use crate::scheduler::{HarnessChoice, Task};
use crate::suite::Suite;
use crate::views::json::write_file;
use crate::views::ranking::{Entry, Ranking, console, export, markdown, page};
use crate::views::slowest_values;

/// The name that stands for [`ALL_CHALLENGES`].
const ALL: &str = "all";

/// The last part of challenges 3 to 6. Each stands for all parts that share its test.
const ALL_CHALLENGES: [&str; 4] = ["3e", "4", "5c", "6c"];

const PAGE: &str = "store/rank/all.html";

const EXAMPLES: &str = "\
Examples:
  eddy rank all                          # our solutions and published results
  eddy rank all .                        # and the programs of your repository
  eddy rank all . --markdown >> README.md
  eddy rank 3d --bin ./node              # one program among them
  eddy rank 3d -v                        # with every step of our lesson
  eddy rank 3d --bin ./node --rate 1000 --node-count 10
  eddy rank 3d --bin './node --fanout 2' --bin 'FANOUT=5 ./node'
  eddy rank kafka --bin ./old --bin ./new --svg kafka.svg
  eddy rank --file my-suites.toml";

const NOTES: &str = "\
Without --seeds, each program runs with the seeds of `eddy test`. Our results
ship with Eddy. With other options or seeds, Eddy runs our solutions too.";

#[derive(Args)]
#[command(before_help = EXAMPLES, after_help = NOTES)]
pub(super) struct RankOptions {
    /// A test such as 3d or lin-kv-partition, or one of Maelstrom's workloads other than echo and unique-ids. `all` ranks
    /// 3d, 3e, 4, 5b, 5c and 6c. With --file, name a test of that file, or omit this to rank all its tests
    #[arg(required_unless_present = "file")]
    challenge: Option<String>,

    /// Your repository, or the directory of your programs, which are found as in `eddy scorecard`
    #[arg(value_name = "DIR", conflicts_with_all = ["bin", "file"])]
    directory: Option<PathBuf>,

    /// Your program; may be repeated. To give a program variables or arguments, put its whole command in quotes
    #[arg(long, value_name = "FILE")]
    bin: Vec<PathBuf>,

    #[command(flatten)]
    pub contest: ContestOptions,

    /// Run our solutions and every step of our lesson, instead of using the simulated results that ship with Eddy
    #[arg(long)]
    measure: bool,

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

    /// Also show every step of our lesson, and name the slowest write of each program that runs
    #[arg(long, short)]
    verbose: bool,

    /// Arguments for all your programs
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,
}

/// A contest and its programs.
struct Field<'a> {
    contest: Contest<'a>,
    /// The name and the task of each of the user's programs.
    yours: Vec<(String, Task)>,
    ours: Ours,
}

impl RankOptions {
    fn is_all(&self) -> bool {
        self.challenge.as_deref() == Some(ALL) && self.contest.file.is_none()
    }

    fn prints_text(&self) -> bool {
        !(self.markdown || self.csv || self.json)
    }
}

pub(super) fn run(options: &RankOptions, workbench: &Workbench) -> Result<u8> {
    let fields = plan_fields(options, workbench).map_err(usage_error_unless_interrupted)?;
    let results = run_fields(options, &fields, workbench)?;
    let is_incomplete = results.iter().any(SuiteResult::is_incomplete);
    if options.verbose && options.prints_text() {
        for paragraph in slowest_values(&results) {
            print(&format!("{paragraph}\n"));
        }
    }
    let mut results = results.into_iter();
    let rankings: Vec<Ranking> = fields
        .into_iter()
        .map(|field| field.into_ranking(&mut results, options.verbose || options.measure))
        .collect();
    // Print the tables first, so that the results are not lost if a file cannot be written.
    print(&format_rankings(options, &rankings));
    write_files(options, &rankings)?;
    Ok(if is_incomplete { EXIT_CRASH } else { 0 })
}

impl Field<'_> {
    fn tasks(&self) -> impl Iterator<Item = Task> {
        self.yours
            .iter()
            .map(|(_, task)| task.clone())
            .chain(self.ours.tasks())
    }

    /// Takes the results of the [tasks](Field::tasks) from `results`, and ranks them.
    fn into_ranking(
        self,
        results: &mut impl Iterator<Item = SuiteResult>,
        shows_steps: bool,
    ) -> Ranking {
        let your_results = Vec::from_iter(results.take(self.yours.len()));
        let ours = self
            .contest
            .our_entries(self.ours, your_results.first(), results);
        let yours = self.yours.into_iter().zip(your_results);
        let entries = yours
            .map(|((name, _), result)| Entry::yours(name, result))
            .chain(ours);
        Ranking::new(self.contest.course, entries.collect(), shows_steps)
    }
}

fn format_rankings(options: &RankOptions, rankings: &[Ranking]) -> String {
    if options.markdown {
        markdown::to_markdown(rankings)
    } else if options.csv {
        // The last line break is that of `print`.
        export::to_csv(rankings).trim_end_matches('\n').to_owned()
    } else if !options.json {
        console::to_text(rankings)
    } else if let [ranking] = rankings {
        format!("{:#}", ranking.to_json())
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
        write_file(&file, &ranking.to_svg(Layout::Wide))?;
        charts.push(file.display().to_string());
    }
    let mut text = match &charts[..] {
        [chart] => format!("Chart: {chart}"),
        _ => "\nCharts: store/rank/*.svg".to_owned(),
    };
    let default_page = options.is_all().then_some(Path::new(PAGE));
    if let Some(file) = options.html.as_deref().or(default_page) {
        write_file(file, &page::to_html(rankings))?;
        text += &format!("\nPage: {}", file.display());
    }
    if options.prints_text() {
        print(&text);
    }
    Ok(())
}

/// Returns the tests to rank, each as the suites that run it.
fn select_tests(options: &RankOptions) -> Result<Vec<Vec<Suite>>> {
    if !options.is_all() {
        return options.contest.select(options.challenge.as_deref());
    }
    ensure!(
        options.bin.is_empty(),
        "a program solves only one challenge: name that challenge, as in `eddy rank 3d --bin FILE`, or give the \
         directory of your programs, as in `eddy rank all DIR`"
    );
    ALL_CHALLENGES.into_iter().map(ranked_suites).collect()
}

fn plan_fields<'a>(options: &'a RankOptions, workbench: &'a Workbench) -> Result<Vec<Field<'a>>> {
    let tests = select_tests(options)?;
    ensure!(
        options.svg.is_none() || tests.len() == 1,
        "--svg takes the chart of one challenge: name that challenge, or use --html for a page with all charts"
    );
    let mut found = match &options.directory {
        Some(directory) => find_programs(directory, &tests.concat(), options)?,
        None => Vec::new(),
    }
    .into_iter();
    let mut fields = Vec::new();
    for suites in tests {
        let contest = Contest::new(&suites, &options.contest, workbench)?;
        let mut programs = Program::of_commands(&options.bin, &options.args);
        for program in found.by_ref().take(suites.len()).flatten() {
            // The suites of one test usually have the same programs.
            if !programs.contains(&program) {
                programs.push(program);
            }
        }
        let mut yours = Vec::new();
        for program in programs {
            let (executable, args) = program.command_line_on(options.contest.bench);
            let task = contest.named_task(&program.name, &executable, &args)?;
            yours.push((program.name, task));
        }
        let suite = &suites[0];
        if yours.is_empty()
            && let Some(program) = contest.program_in_file(suite)
        {
            yours.push((
                suite.bin.clone(),
                contest.named_task(&suite.bin, &program, &suite.args)?,
            ));
        }
        let ours = if options.measure {
            contest.measure_ours(true)?
        } else {
            contest.plan_ours(options.verbose, !yours.is_empty())?
        };
        fields.push(Field {
            contest,
            yours,
            ours,
        });
    }
    Ok(fields)
}

/// Returns the programs in `directory` for each suite.
fn find_programs(
    directory: &Path,
    suites: &[Suite],
    options: &RankOptions,
) -> Result<Vec<Vec<Program>>> {
    let (programs, notes) = Programs::open(directory, None, options.contest.harness.init_timeout)?
        .select_with_ties(suites, Terminal::if_interactive())?;
    if !notes.is_empty() {
        eprint_line(&notes);
    }
    Ok(programs)
}

/// Chooses a harness and runs the tasks of all fields, if there are any.
fn run_fields(
    options: &RankOptions,
    fields: &[Field<'_>],
    workbench: &Workbench,
) -> Result<Vec<SuiteResult>> {
    let ContestOptions { bench, harness, .. } = &options.contest;
    let tasks = Vec::from_iter(fields.iter().flat_map(Field::tasks));
    if tasks.is_empty() {
        if bench.is_some_and(|bench| bench != Harness::Simulated) || harness.has_execution_options()
        {
            return Err(usage_error(
                "there is nothing to run with these options: name your program with --bin, or add --measure to run our steps",
            ));
        }
        return Ok(Vec::new());
    }
    harness
        .check_topology(&tasks, workbench)
        .map_err(usage_error)?;
    let choice = HarnessChoice::choose(&tasks, harness.run_preferences(*bench), workbench)?;
    eprint_line(choice.announcement_with_duration());
    choice.run()
}
