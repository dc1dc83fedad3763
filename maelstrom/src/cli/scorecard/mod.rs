//! `eddy scorecard`: challenges 1 to 6c on a directory of programs.

mod programs;

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;
use eddy_bench::stderr::say;

use super::console::print;
use super::harness_options::HarnessOptions;
use super::usage;
use crate::Workbench;
use crate::exit::exit_code;
use crate::harness::{Harness, Request, Task};
use crate::results::Bench;
use crate::suite::Suite;
use crate::views::scorecard::{Attempt, Card, Line};
use programs::{Program, Programs, fly_name};

const EXAMPLES: &str = "\
Programs are found by Fly.io's names (maelstrom-echo, maelstrom-unique-ids, maelstrom-broadcast,
maelstrom-counter, maelstrom-kafka, maelstrom-txn), by the names of the workloads, or in scorecard.toml:

  broadcast = \"bin/gossip\"
  3e = \"python3 gossip.py --interval 500\"

Examples:
  eddy scorecard ~/go/bin
  eddy scorecard --only 3 --seeds 20
  eddy scorecard --markdown >> \"$GITHUB_STEP_SUMMARY\"

Exit codes: 0 every attempted challenge is solved, 1 one is not, 254 bad arguments, 255 interrupted.";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ScorecardOptions {
    /// The directory of your programs
    #[arg(value_name = "DIR", default_value = ".")]
    directory: PathBuf,

    /// Read the command for each challenge from this file [default: DIR/scorecard.toml, if it exists]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// Run only these challenges, separated by commas: 3d, 3 or broadcast
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    only: Vec<String>,

    /// The test harness [default: simulated if possible, otherwise eddy]
    #[arg(long, value_enum)]
    bench: Option<Bench>,

    #[command(flatten)]
    harness: HarnessOptions,

    /// Print Markdown, for a README or a GitHub job summary
    #[arg(long, conflicts_with = "json")]
    markdown: bool,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &ScorecardOptions, workbench: &Workbench) -> Result<u8> {
    let challenges = challenges(options).map_err(usage)?;
    let tasks = tasks(options, &challenges, workbench).map_err(usage)?;
    let request = Request {
        limits_messages: true,
        ..options.harness.request(options.bench)
    };
    let harness = Harness::choose(&tasks, request, workbench)?;
    say(&harness.announcement);
    let results = harness.run()?;
    let code = exit_code(&results);
    let mut missing: Vec<String> = challenges
        .iter()
        .filter(|(_, program)| program.is_none())
        .map(|(suite, _)| fly_name(suite))
        .collect();
    missing.dedup();
    let notes =
        (!missing.is_empty()).then(|| format!("Programs not found: {}.", missing.join(", ")));
    let mut results = results.into_iter();
    let line = |(suite, program): (Suite, Option<Program>)| Line {
        suite,
        attempt: program.map(|program| Attempt {
            program: program.name,
            result: results.next().expect("every task has a result"),
        }),
    };
    let card = Card {
        lines: challenges.into_iter().map(line).collect(),
        notes: Vec::from_iter(notes),
    };
    print(&if options.json {
        format!("{:#}", card.to_json())
    } else if options.markdown {
        card.to_markdown()
    } else {
        card.to_text()
    });
    Ok(code)
}

/// Returns a task for each challenge that has a program.
fn tasks(
    options: &ScorecardOptions,
    challenges: &[(Suite, Option<Program>)],
    workbench: &Workbench,
) -> Result<Vec<Task>> {
    let (mut suites, programs): (Vec<Suite>, Vec<&Program>) = challenges
        .iter()
        .filter_map(|(suite, program)| {
            let program = program.as_ref()?;
            Some((suite.for_program_with(&program.args), program))
        })
        .unzip();
    options.harness.apply(&mut suites)?;
    suites
        .into_iter()
        .zip(programs)
        .map(|(suite, program)| Task::new(suite, &program.path, workbench))
        .collect()
}

/// Returns the selected challenges, each with its program if it has one.
fn challenges(options: &ScorecardOptions) -> Result<Vec<(Suite, Option<Program>)>> {
    let mut suites = Suite::official();
    let programs = Programs::open(&options.directory, options.file.as_deref(), &suites)?;
    if !options.only.is_empty() {
        let mut selected = Vec::new();
        for name in &options.only {
            selected.extend(Suite::select(suites.clone(), name)?);
        }
        suites.retain(|suite| selected.iter().any(|other| other.name == suite.name));
    }
    let found = suites
        .iter()
        .map(|suite| programs.find(suite))
        .collect::<Result<Vec<_>>>()?;
    if found.iter().all(Option::is_none) {
        let mut names: Vec<String> = suites.iter().map(fly_name).collect();
        names.dedup();
        bail!(
            "there is no program for any challenge in {}: expected executables such as {}, or a {} that names \
             them (see --help)",
            options.directory.display(),
            names.join(", "),
            programs::FILE
        );
    }
    Ok(suites.into_iter().zip(found).collect())
}
