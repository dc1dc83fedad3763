//! `eddy test`: a challenge with its official options, or a workload with any options.

mod challenge;
mod swarm;
mod watch;
mod workload;

use std::ffi::OsString;

use anyhow::Result;
use clap::Args;

use super::usage;
use crate::Workbench;
use crate::results::Bench;
use crate::spec::TestOptions;
use challenge::Challenge;

/// The first line of `eddy test --help`.
pub(super) const USAGE: &str = "\
eddy test <CHALLENGE> --bin <FILE> [OPTIONS] [-- <ARGS>...]
       eddy test -w <NAME> --bin <FILE> [OPTIONS] [-- <ARGS>...]";

/// The end of `eddy test --help`.
pub(super) const EXAMPLES: &str = "\
Examples:
A challenge (1 to 6c) or the name of a suite selects the official options, and answers whether it is solved:
  eddy test 3c --bin ./my-node
  eddy test 3c --bin ./my-node --watch
  eddy test 4 --bin /usr/bin/python3 --seeds 20 -- node.py
The exit code is then 0 if it is solved, and 1 if it is not.

Once it is solved, --swarm searches for deeper bugs for a minute. It takes a challenge or a workload:
  eddy test 3c --bin ./my-node --swarm
  eddy test lin-kv --bin ./my-raft --swarm --nemesis kill --shrink

With -w, the options and the exit codes are Maelstrom's:
  eddy test -w echo --bin ./my-node --node-count 1 --time-limit 10
  eddy test -w broadcast --bin ./my-node --node-count 25 --rate 100 --latency 100 --time-limit 20
  eddy test -w kafka --bin ./my-node --test-count 10 --quiet --junit report.xml

In virtual time, with exact replay:
  eddy test --simulate -w lin-kv --bin ./my-node --nemesis partition,kill --seed 7
  eddy test --simulate -w lin-kv --bin ./my-node --nemesis adversary --rate 0 --seeds 200 --shrink
  eddy test --simulate -w broadcast --bin ./my-node --swarm --nemesis partition,loss --seeds 200

Arguments after -- go to the node. The last run is in store/latest; `eddy serve` shows all runs in a browser.";

#[derive(Args)]
pub(super) struct TestCommand {
    #[command(flatten)]
    pub test: TestOptions,

    /// Run again whenever the program, or a file among its arguments, changes
    #[arg(long)]
    watch: bool,

    /// The test harness for a challenge [default: simulated if possible, otherwise eddy]
    #[arg(long, value_enum)]
    bench: Option<Bench>,

    /// The words of the command line after `test`.
    #[arg(skip)]
    pub words: Vec<OsString>,

    /// The options that were given, each as one word such as `--rate=7`.
    #[arg(skip)]
    pub given: Vec<String>,
}

pub(super) fn run(mut command: TestCommand, workbench: &Workbench) -> Result<u8> {
    let challenge = Challenge::take_from(&mut command, workbench).map_err(usage)?;
    match command.bench.filter(|_| challenge.is_none()) {
        Some(Bench::Simulated) => command.test.simulation.simulate = true,
        Some(Bench::Eddy) if !command.test.is_simulated() => {}
        Some(Bench::Eddy) => {
            return Err(usage(
                "--bench eddy runs in real time, but another option asks for simulation. For several runs in real time, \
                 use --test-count",
            ));
        }
        Some(Bench::Maelstrom) => {
            return Err(usage(
                "--bench maelstrom needs a challenge, as in `eddy test 3c`",
            ));
        }
        None => {}
    }
    let has_interval = |word: &String| challenge::option_name(word) == "--nemesis-interval";
    if command.test.adversary().is_some()
        && command.test.timed_faults().is_empty()
        && command.given.iter().any(has_interval)
    {
        return Err(usage(
            "--nemesis-interval has no effect on the adversary, which chooses its own times: leave it out",
        ));
    }
    let once = || match &challenge {
        Some(challenge) if command.test.simulation.swarm => {
            swarm::run(challenge, &command, workbench)
        }
        Some(challenge) => challenge.run(&command, workbench),
        None => workload::run(command.test.clone(), workbench),
    };
    if command.watch {
        watch::repeat(&command.test, once)
    } else {
        once()
    }
}
