//! `eddy scorecard`: challenges 1 to 6c on a directory of programs.

mod card;
mod programs;

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Args;

use super::console::print;
use super::harness::{Harness, Seeding, Task};
use super::usage;
use crate::Workbench;
use crate::check::Verdict;
use crate::suite::{Bench, Suite, default_seeds};
use card::{Attempt, Card, Line};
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

    /// The test harness
    #[arg(long, value_enum, default_value_t = Bench::Simulated)]
    bench: Bench,

    /// Run each test with N seeds [default: 1 in real time; in simulation up to 10, depending on its size]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,

    /// Print Markdown, for a README or a GitHub job summary
    #[arg(long, conflicts_with = "json")]
    markdown: bool,

    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(options: &ScorecardOptions, workbench: &Workbench) -> Result<u8> {
    let challenges = challenges(options).map_err(usage)?;
    let harness = Harness::open(options.bench, workbench)?;
    let mut tasks = Vec::new();
    for (suite, program) in &challenges {
        let Some(program) = program else { continue };
        let mut task = Task::new(suite.clone(), program.path.clone());
        task.suite.args.clone_from(&program.args);
        task.seeding = Seeding::Demanding;
        task.gives_up = true;
        task.runs = match (options.seeds, options.bench) {
            (Some(seeds), _) => seeds,
            (None, Bench::Simulated) => default_seeds(&task.plan(workbench)?.settings),
            (None, Bench::Eddy | Bench::Maelstrom) => 1,
        };
        tasks.push(task);
    }
    let mut rows = harness.measure(&tasks)?.into_iter();
    let line = |(suite, program): (Suite, Option<Program>)| Line {
        suite,
        attempt: program.map(|program| Attempt {
            program: program.name,
            row: rows.next().expect("every task has a row"),
        }),
    };
    let card = Card {
        bench: options.bench,
        lines: challenges.into_iter().map(line).collect(),
    };
    print(&if options.json {
        format!("{:#}", card.to_json())
    } else if options.markdown {
        card.to_markdown()
    } else {
        card.to_text()
    });
    let verdict = if card.are_attempts_solved() {
        Verdict::Valid
    } else {
        Verdict::Invalid
    };
    Ok(verdict.exit_code())
}

/// Returns the selected challenges, each with its program if it has one.
fn challenges(options: &ScorecardOptions) -> Result<Vec<(Suite, Option<Program>)>> {
    let mut suites = Suite::for_any_program(Suite::named("all")?);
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
