//! `eddy test`: tests a node program. The test is either a Gossip Glomers challenge with its official options, or a
//! workload with custom options.

mod challenge;
mod watch;
mod workload;

use std::ffi::OsString;

use anyhow::Result;
use clap::Args;
use eddy_harness::tools::stderr::eprint_line;

use super::usage_error;
use crate::Workbench;
use crate::results::Harness;
use crate::session::Session;
use crate::simulation::shrink_budget;
use crate::spec::{RUNS_HEADING, TestArgs};

/// The usage lines of `eddy test --help`.
pub(super) const USAGE: &str = "\
eddy test <CHALLENGE> --bin <FILE> [OPTIONS] [-- <ARGS>...]
       eddy test -w <NAME> --bin <FILE> [OPTIONS] [-- <ARGS>...]";

/// The examples of `eddy test -h`.
pub(super) const SHORT_EXAMPLES: &str = "\
Examples:
  eddy test 3c --bin ./my-node --watch
  eddy test 4 --bin /usr/bin/python3 -- node.py";

/// The examples of `eddy test --help`.
pub(super) const EXAMPLES: &str = "\
Examples:
  eddy test 3c --bin ./my-node                     # is challenge 3c solved?
  eddy test 3c --bin ./my-node --nemesis kill-all  # does it survive a restart?
  eddy test 3c --bin ./my-node --swarm             # search for rare bugs
  eddy test 5b --bin ./my-node --crashes 2         # search for a lost write
  eddy test 4 --bin /usr/bin/python3 --watch -- node.py
  eddy test -w lin-kv --bin ./my-node --simulate --nemesis partition,kill";

/// The text that `eddy test --help` prints below the list of options.
pub(super) const NOTES: &str = "\
A challenge sets the workload, the nodes, the load, the latency and the faults.
Your options override them. Without a challenge or -w, the workload is lin-kv.
The last run is in store/latest, and `eddy serve` shows all runs in a browser.

`eddy workloads NAME` lists the options of a workload, such as --topology.
`eddy man` also describes --node, --nodes, --nodes-file, --test-count, --lww-kv,
--log-net-send and --log-net-recv.

Exit codes:
       with a challenge                   with -w
  0    solved, or the swarm found no bug  valid, even if a suspicion remains
  1    not solved, or inconclusive        invalid, or Eddy proved a bug
  2                                       unknown, or otherwise inconclusive
  254  bad arguments                      bad arguments
  255  interrupted, or Eddy failed        the same, or a node crashed

maelstrom/docs/scripting.md lists the exit code of every outcome.";

/// The options with a heading that `eddy test -h` shows nevertheless.
const SHORT_HELP_OPTIONS: [&str; 2] = ["swarm", "crashes"];

const SHRINK_NEEDS_SIMULATION: &str = "--shrink with a challenge or --seeds needs simulation. In real time, add it to \
     the replay command of a failed run";

#[derive(Args)]
pub(super) struct TestCommand {
    #[command(flatten)]
    pub args: TestArgs,

    /// Run again whenever the program or its files change
    #[arg(long, display_order = 1)]
    watch: bool,

    /// Select the harness; this is not a benchmark [default: `eddy`. With a challenge or --swarm, the default is
    /// `simulated` if possible]
    #[arg(long, value_enum, value_name = "HARNESS", help_heading = RUNS_HEADING)]
    bench: Option<Harness>,

    /// The command-line argument that directly follows `test`, such as `3c` in `eddy test 3c`.
    #[arg(skip)]
    pub first_argument: OsString,
}

/// Hides the advanced options from `eddy test -h`, so that the short help fits on one screen. An option counts as
/// advanced if it has a `help_heading`, except for [`SHORT_HELP_OPTIONS`].
pub(super) fn with_short_help(command: clap::Command) -> clap::Command {
    command
        .mut_args(|option| {
            let is_advanced = option.get_help_heading().is_some()
                && !SHORT_HELP_OPTIONS.contains(&option.get_id().as_str());
            option.hide_short_help(is_advanced)
        })
        .mut_arg("workload", |workload| {
            let full_help = workload.get_help().cloned().unwrap_or_default();
            workload
                .long_help(full_help)
                .help("Run a workload with any options, instead of a challenge")
        })
}

/// Runs `eddy test`, and returns the exit code.
pub(super) fn run(mut command: TestCommand, workbench: &Workbench) -> Result<u8> {
    let challenge =
        challenge::take_challenge_argument(&mut command, workbench).map_err(usage_error)?;
    let (config, reporting) = command.args.into_parts();
    config.check_interval().map_err(usage_error)?;
    for problem in config.options_overridden_by_swarm(challenge.is_some()) {
        eprint_line(format_args!("warning: {problem}"));
    }
    if reporting.shrink {
        // Reject an invalid `EDDY_SHRINK` variable now, before any test runs.
        shrink_budget().map_err(usage_error)?;
    }
    let bench = command.bench;
    let run_once = |workbench: &Workbench| match &challenge {
        Some(challenge) => challenge::run(challenge, &config, bench, &reporting, workbench),
        None => workload::run(config.clone(), bench, &reporting, workbench),
    };
    if command.watch {
        watch::run_on_every_change(&config, workbench, run_once)
    } else {
        workbench.in_session(&Session::new(), run_once)
    }
}
