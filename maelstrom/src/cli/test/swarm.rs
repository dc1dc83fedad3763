//! `eddy test 3c --swarm`: the search for bugs that the official test misses.

use anyhow::{Context, Result, bail, ensure};
use eddy_bench::host::{Command, SupervisedHost};
use eddy_bench::stderr::say;
use jiff::ZonedDateTime;

use super::TestCommand;
use super::challenge::{Challenge, added_options, option_name, with_shrink_options};
use crate::Workbench;
use crate::exit::{exit_code, usage};
use crate::harness::{SWARM_TIME, Swarm};
use crate::results::{Bench, RunResult};
use crate::run::console::print;
use crate::run::shrink;
use crate::seed::Seed;
use crate::spec::{Output, Seeds, this_program};
use crate::views::swarm::SwarmScreen;
use crate::views::{junit, seeds};

/// The options that a swarm cannot honor, with what to do instead.
const REFUSED: [(&str, &str); 3] = [
    ("--test-count", "--seeds sets the number of runs"),
    (
        "--nemesis-interval",
        "each seed chooses the times of its faults",
    ),
    (
        "--shrunk",
        "use the whole replay command that has the token",
    ),
];

pub(super) fn run(
    challenge: &Challenge,
    command: &TestCommand,
    workbench: &Workbench,
) -> Result<u8> {
    let options = &command.test;
    let mut extra_options = added_options(command).map_err(usage)?;
    extra_options.retain(|word| !["--swarm", "--seed"].contains(&option_name(word)));
    let swarm = prepare(challenge, command, &extra_options, workbench).map_err(usage)?;
    let seeds = match (&options.simulation.seeds, options.seed) {
        (None, None) => None,
        (seeds, first) => {
            let seeds = seeds.as_ref().unwrap_or(&Seeds::Count(1));
            Some(seeds.resolve(first).map_err(usage)?)
        }
    };
    SupervisedHost::check_available().map_err(|refusal| {
        usage(format_args!(
            "{refusal}\nThe adversary alone also works in real time: {} test {} --nemesis adversary --bin FILE",
            this_program(),
            challenge.name
        ))
    })?;
    if !options.quiet {
        say(match &seeds {
            Some(seeds) if seeds.start() == seeds.end() => {
                format!("Simulating seed {}.", seeds.start())
            }
            Some(seeds) => format!(
                "Simulating seeds {} to {}, up to the first bug.",
                seeds.start(),
                seeds.end()
            ),
            None => format!(
                "Simulating for {} s, up to the first bug.",
                SWARM_TIME.as_secs()
            ),
        });
    }
    let began = ZonedDateTime::now();
    let result = swarm.run(seeds, options.quiet)?;
    let screen = SwarmScreen {
        name: &challenge.name,
        options,
        extra_options: &extra_options,
        result: &result,
    };
    match options.output() {
        Output::Json => print(&format!("{:#}", screen.to_json())),
        Output::Verbose => {
            let runs = result.runs.iter().map(|run| run.result.clone());
            print(&seeds::line_per_seed(&Vec::from_iter(runs)));
            screen.print();
        }
        Output::Summary => screen.print(),
    }
    let results = [result.counted];
    let cases = junit::cases(&results);
    junit::write(options.junit.as_deref(), "test", &began, &cases)?;
    let failed = results[0].witness().map(|index| &results[0].runs[index]);
    if let Some(RunResult {
        seed: Some(seed), ..
    }) = failed.filter(|_| options.shrink)
    {
        let (_, spec) = swarm.test_of(Seed(*seed));
        shrink::exactly(&with_shrink_options(&spec, options), Seed(*seed))?;
    }
    Ok(exit_code(&results))
}

fn prepare(
    challenge: &Challenge,
    command: &TestCommand,
    extra_options: &[String],
    workbench: &Workbench,
) -> Result<Swarm> {
    let options = &command.test;
    Command::new(options.program(), Vec::new())?;
    if let Some(bench) = command.bench.filter(|bench| *bench != Bench::Simulated) {
        bail!(
            "--bench {} runs in real time, but --swarm simulates",
            bench.name()
        );
    }
    for (name, instead) in REFUSED {
        let is_given = command.given.iter().any(|word| option_name(word) == name);
        ensure!(!is_given, "{name} cannot be used with a swarm: {instead}");
    }
    // The last part of a challenge asks for the most.
    let suite = challenge.suites.last().context("no suite has that name")?;
    ensure!(
        challenge.suites.iter().all(|other| other.bin == suite.bin),
        "--swarm tests one program, but {} names several challenges: expected one, such as 3c",
        challenge.name
    );
    let is_workload = workbench.workloads.find(&challenge.name).is_ok();
    let mut overrides = extra_options.to_vec();
    overrides.retain(|word| option_name(word) != "--nemesis");
    Swarm::new(
        &suite.for_program_with(&options.node_args),
        options.program(),
        is_workload || suite.follows_partitions(),
        [&options.faults(), &overrides],
        workbench,
    )
}
