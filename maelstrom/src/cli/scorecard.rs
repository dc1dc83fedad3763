//! `eddy scorecard`: finds the user's programs in a directory, and tests them on Fly.io's challenges 1 to 6c.

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use eddy_harness::tools::stderr::eprint_line;

use super::console::print;
use super::harness_options::HarnessOptions;
use super::usage_error;
use crate::Workbench;
use crate::exit::{exit_code, usage_error_unless_interrupted};
use crate::programs::{Program, Programs, Terminal, other_workload_suites};
use crate::results::Harness;
use crate::scheduler::{HarnessChoice, Task};
use crate::suite::Suite;
use crate::views::scorecard::Scorecard;

const EXAMPLES: &str = "\
Examples:
  eddy scorecard ~/go/bin
  eddy scorecard --only 3 --seeds 20
  eddy scorecard --markdown >> \"$GITHUB_STEP_SUMMARY\"

To test one program on a challenge, use `eddy test`.";

const NOTES: &str = "\
Run it in the root of your repository, after your usual build. It starts only
files that are clearly nodes, such as maelstrom-echo, target/debug/unique_ids or
3b-broadcast/main, and lists the others. On a terminal it asks about those once,
and saves the answers in scorecard.toml. You can also write that file yourself:

  broadcast = \"bin/gossip\"
  3e = \"python3 gossip.py --interval 500\"
  lin-kv = \"bin/raft\"

Maelstrom's other workloads (g-set, pn-counter, lin-kv and txn-list-append) get
a row if that file names a program.

Exit codes:
  0    every attempted challenge is solved
  1    an attempted challenge is not solved, or is inconclusive
  254  bad arguments
  255  interrupted, or Eddy failed";

#[derive(Args)]
#[command(before_help = EXAMPLES, after_help = NOTES)]
pub(super) struct ScorecardOptions {
    /// Your repository, or the directory that contains your programs
    #[arg(value_name = "DIR", default_value = ".")]
    directory: PathBuf,

    /// A file that maps each challenge to the command that starts its node [default: DIR/scorecard.toml, if it exists]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// Run only the challenges in this comma-separated list. An entry is a name such as `3d`, `3` or `broadcast`
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    only: Vec<String>,

    /// Select the harness; this is not a benchmark [default: `simulated` if possible, otherwise `eddy`]
    #[arg(long, value_enum, value_name = "HARNESS")]
    bench: Option<Harness>,

    #[command(flatten)]
    harness: HarnessOptions,

    /// Print Markdown, for a README or a GitHub job summary
    #[arg(long, conflicts_with = "json")]
    markdown: bool,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

/// Runs the command and returns its exit code. `workbench` holds the available workloads and faults.
pub(super) fn run(options: &ScorecardOptions, workbench: &Workbench) -> Result<u8> {
    let challenges = selected_challenges(options).map_err(usage_error_unless_interrupted)?;
    let tasks = build_tasks(options, &challenges, workbench).map_err(usage_error)?;
    let chosen_harness = HarnessChoice::choose(
        &tasks,
        options.harness.run_preferences(options.bench),
        workbench,
    )?;
    eprint_line(chosen_harness.announcement_with_duration());
    let results = chosen_harness.run()?;
    let code = exit_code(&results);
    let program_names = challenges
        .into_iter()
        .map(|(suite, program)| (suite, program.map(|program| program.name)));
    let card = Scorecard::new(program_names, results);
    print(&if options.json {
        format!("{:#}", card.to_json())
    } else if options.markdown {
        card.to_markdown()
    } else {
        card.to_text()
    });
    Ok(code)
}

/// Returns a test task for each challenge. Skips the challenges for which no program was found.
fn build_tasks(
    options: &ScorecardOptions,
    challenges: &[(Suite, Option<Program>)],
    workbench: &Workbench,
) -> Result<Vec<Task>> {
    let mut tasks = Vec::new();
    for (suite, program) in challenges {
        let Some(program) = program else {
            continue;
        };
        let (executable, args) = program.command_line_on(options.bench);
        tasks.push(Task::new(
            suite.adapt_to_program(&args),
            &executable,
            workbench,
        )?);
    }
    options.harness.apply(tasks, workbench)
}

/// Returns the test suite of each selected challenge, paired with the user's program for that challenge, if any. Also
/// prints the names of the executables that were found but not used.
fn selected_challenges(options: &ScorecardOptions) -> Result<Vec<(Suite, Option<Program>)>> {
    let mut suites = Suite::official();
    let programs = Programs::open(
        &options.directory,
        options.file.as_deref(),
        options.harness.init_timeout,
    )?;
    for suite in other_workload_suites() {
        if programs.has_entry(&suite) {
            suites.push(suite);
        } else if options.only.contains(&suite.name) {
            bail!(
                "{} is not one of Fly.io's challenges: name its program in scorecard.toml",
                suite.name
            );
        }
    }
    if !options.only.is_empty() {
        let mut selected = Vec::new();
        for name in &options.only {
            selected.extend(Suite::select(suites.clone(), name)?);
        }
        suites.retain(|suite| selected.iter().any(|other| other.name == suite.name));
    }
    let selection = programs.select(&suites, Terminal::if_interactive())?;
    if !selection.notes.is_empty() {
        eprint_line(&selection.notes);
    }
    Ok(suites.into_iter().zip(selection.programs).collect())
}
