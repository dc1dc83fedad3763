//! `eddy rank`: the user's programs beside every step of our lesson and Fly.io's limits.

mod ranking;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;
use eddy_bench::drawing::frontier::Kind;
use eddy_bench::host::Command;
use eddy_bench::trace::counted;

use super::console::print;
use super::harness::{Harness, Seeding, Task, directory_of_eddy};
use super::options::TestPlan;
use super::usage;
use crate::Workbench;
use crate::suite::{Bench, Reference, Suite};
use ranking::{Entry, Ranking};

const EXAMPLES: &str = "\
Examples:
  eddy rank broadcast                      the steps of our lesson
  eddy rank broadcast --bin ./my-node      and your program among them
  eddy rank kafka --bin ./old --bin ./new --svg kafka.svg
  eddy rank broadcast --bin ./my-node --bench maelstrom";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RankOptions {
    /// broadcast, g-counter, kafka or txn-rw-register, or the number of the challenge, such as 3d
    challenge: String,

    /// Your program; may be repeated
    #[arg(long, value_name = "FILE")]
    bin: Vec<PathBuf>,

    /// The test harness for your programs, and with --measure for ours
    #[arg(long, value_enum, default_value_t = Bench::Simulated)]
    bench: Bench,

    /// Run our steps too, instead of using the simulated results that ship with Eddy
    #[arg(long)]
    measure: bool,

    /// The directory of our programs, for --measure [default: that of eddy itself]
    #[arg(long, value_name = "DIR", requires = "measure")]
    bin_dir: Option<PathBuf>,

    /// Run each program with N seeds [default: the seeds of the shipped results]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,

    /// Write the chart to this file [default: store/rank/<workload>.svg]
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,

    /// Print JSON instead of the table
    #[arg(long)]
    json: bool,

    /// Arguments for your programs
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,
}

pub(super) fn run(options: &RankOptions, workbench: &Workbench) -> Result<u8> {
    let suites = suites(&options.challenge).map_err(usage)?;
    let suite = &suites[0];
    let steps = Reference::for_suite(suite);
    let seeds = seeds(options, &steps[0]).map_err(usage)?;
    let tasks = tasks(options, suite, &steps, seeds).map_err(usage)?;
    let mut rows = Vec::new();
    if !tasks.is_empty() {
        rows = Harness::open(options.bench, workbench)?.measure(&tasks)?;
    }
    if !options.measure {
        rows.extend(steps.iter().map(|step| step.to_row(suite, seeds)));
    }
    let own = options
        .bin
        .iter()
        .map(|bin| (name_among(bin, &options.bin), Kind::Own));
    let ours = steps.iter().map(|step| {
        let kind = if step.is_solution() {
            Kind::Solution
        } else {
            Kind::Step
        };
        (step.name.clone(), kind)
    });
    let plan = Task::new(suite.clone(), PathBuf::from("node")).plan(workbench)?;
    let default_file = Path::new("store/rank").join(format!("{}.svg", suite.bin));
    let ranking = Ranking {
        conditions: conditions(&plan),
        seeds,
        entries: own
            .chain(ours)
            .zip(rows)
            .map(|((name, kind), row)| Entry { name, kind, row })
            .collect(),
        suites,
    };
    // The table comes first, so that a chart that cannot be written does not cost the results.
    print(&if options.json {
        format!("{:#}", ranking.to_json())
    } else {
        ranking.to_text()
    });
    let file = options.svg.as_ref().unwrap_or(&default_file);
    write(file, &ranking.to_svg()).with_context(|| format!("the chart {}", file.display()))?;
    if !options.json {
        print(&format!("\nChart: {}", file.display()));
    }
    Ok(0)
}

/// Returns the challenges of the test on which the steps of a lesson are compared.
fn suites(name: &str) -> Result<Vec<Suite>> {
    let mut ranked = Suite::named("all")?;
    ranked.retain(|suite| Reference::for_suite(suite).len() > 1);
    let Ok(named) = Suite::select(ranked.clone(), name) else {
        let known: Vec<&str> = ranked.iter().map(|suite| &*suite.name).collect();
        bail!(
            "there is no ranking for {name}: expected one of {}, or its workload or number. `eddy suite` runs any \
             other test",
            known.join(", ")
        );
    };
    if named.iter().any(|suite| suite.options != named[0].options) {
        bail!("{name} selects several tests: name one challenge, such as broadcast");
    }
    ranked.retain(|suite| suite.options == named[0].options);
    Ok(ranked)
}

fn seeds(options: &RankOptions, shipped: &Reference) -> Result<u64> {
    let available = shipped.runs.len() as u64;
    let seeds = options.seeds.unwrap_or(available);
    if seeds > available && !options.measure {
        bail!(
            "--seeds {seeds}: the shipped results have {available} seeds. Add --measure to run our steps with more"
        );
    }
    Ok(seeds)
}

/// Returns the tasks of the user's programs, followed by those of our steps if they are to be measured.
fn tasks(
    options: &RankOptions,
    suite: &Suite,
    steps: &[Reference],
    seeds: u64,
) -> Result<Vec<Task>> {
    let task = |program: &Path, args: &[String], name: String| {
        Command::new(program, Vec::new())?;
        Ok(Task {
            suite: Suite {
                name,
                args: args.to_vec(),
                ..suite.clone()
            },
            program: program.to_owned(),
            runs: seeds,
            seeding: Seeding::Demanding,
            gives_up: false,
        })
    };
    let mut tasks = options
        .bin
        .iter()
        .map(|bin| task(bin, &options.args, bin.display().to_string()))
        .collect::<Result<Vec<Task>>>()?;
    if options.measure {
        let directory = options.bin_dir.clone().map_or_else(directory_of_eddy, Ok)?;
        for step in steps {
            let task = task(&directory.join(&suite.bin), &step.args, step.name.clone());
            tasks.push(
                task.context("--measure needs our programs: name their directory with --bin-dir")?,
            );
        }
    }
    Ok(tasks)
}

/// Returns the file name of a program, or its whole path if another program has the same file name.
fn name_among(program: &Path, all: &[PathBuf]) -> String {
    let namesakes = all
        .iter()
        .filter(|other| other.file_name() == program.file_name());
    match program.file_name().filter(|_| namesakes.count() == 1) {
        Some(name) => name.to_string_lossy().into_owned(),
        None => program.display().to_string(),
    }
}

fn conditions(plan: &TestPlan) -> String {
    let settings = &plan.settings;
    let mut parts = vec![
        counted(settings.nodes.len(), "node"),
        format!("{} ops/s", settings.rate),
    ];
    if !settings.latency.is_zero() {
        parts.push(format!("{} ms per hop", settings.latency.as_millis()));
    }
    parts.extend(
        plan.options
            .faults()
            .iter()
            .map(|fault| format!("{fault}s")),
    );
    parts.join(", ")
}

fn write(file: &Path, text: &str) -> std::io::Result<()> {
    if let Some(directory) = file.parent() {
        fs::create_dir_all(directory)?;
    }
    fs::write(file, text)
}
