//! `eddy demo`: tests a broken node, explains its bug, and then tests the fixed node.

mod nodes;

use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::ValueEnum;

use super::console::print;
use crate::Workbench;
use crate::check::Verdict;
use crate::run::{perform_run, print_run};
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::{Output, TestSpec, Verbosity, own_program_name};
use eddy_harness::tools::stderr::eprint_line;

/// The test options for both the broken and the fixed node. The bug affects nearly every broadcast value, so a test of
/// a few seconds is enough to reveal it.
const OPTIONS: &str =
    "-w broadcast --node-count 5 --topology line --time-limit 3 --rate 30 --latency 20";

/// The seed of both runs.
const SEED: Seed = Seed(7);

const INTRODUCTION: &str = "\
Five nodes in a line, n0 - n1 - n2 - n3 - n4. Clients send numbers to any of them, and each number must
become readable on all of them. The first node program has a common mistake: it passes on what a client
sent, but not what a neighbor sent.

    if is_from_client {
        for neighbor in neighbors { cx.send(neighbor, …) }
    }
";

const FIX_EXPLANATION: &str = "
The explanation says which values are missing, and where: each value travels only one hop. The
second program passes on every value that is new to it, from clients and neighbors.

    if is_new {
        for neighbor in neighbors { cx.send(neighbor, …) }
    }
";

const NEXT_STEPS: &str = "
Next:
  eddy new --lang python my-node    # a starter node that solves echo. --help lists more languages
  eddy test 1 --bin ./my-node/node.py
  eddy workloads broadcast          # the messages to add next, and what the checker requires
  eddy test 3c --bin ./my-node/node.py --watch    # broadcast under partitions, after every change
  eddy serve                        # the pages of all runs in a browser";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum DemoNode {
    BrokenBroadcast,
    FixedBroadcast,
}

/// Runs this process as one of the demo nodes. The node sends its messages on standard output, so nothing else may be
/// printed there.
pub(super) fn run_as_node(name: DemoNode) -> ExitCode {
    nodes::run(name == DemoNode::FixedBroadcast)
}

/// Runs the demo and returns the exit code, which is 0 if the broken node fails and the fixed node passes.
pub(super) fn run(workbench: &Workbench) -> Result<u8> {
    print(INTRODUCTION);
    let broken_run = test_node("broken-broadcast", workbench)?;
    if broken_run.failure().is_some() {
        return Ok(super::EXIT_CRASH);
    }
    print(FIX_EXPLANATION);
    let fixed_run = test_node("fixed-broadcast", workbench)?;
    let [broken_dir, fixed_dir] =
        [&broken_run, &fixed_run].map(|run| run.directory().unwrap_or("".as_ref()).display());
    let next_steps = format!("{NEXT_STEPS}\n  eddy compare {broken_dir} {fixed_dir}\n");
    print(&next_steps.replace("\n  eddy ", &format!("\n  {} ", own_program_name())));
    let is_as_expected = broken_run.results().verdict() == Verdict::Invalid
        && fixed_run.results().verdict() == Verdict::Valid;
    Ok(u8::from(!is_as_expected))
}

/// Tests one of the demo nodes and prints the results.
fn test_node(name: &str, workbench: &Workbench) -> Result<Run> {
    let spec = demo_spec(name, workbench)?;
    eprint_line(format_args!("Running {name}; this takes about 15 s …"));
    let finished = perform_run(&spec, SEED, Verbosity::Progress)?;
    print_run(&finished, Output::Summary);
    Ok(finished)
}

fn demo_spec(name: &str, workbench: &Workbench) -> Result<TestSpec> {
    let eddy = std::env::current_exe().context("the path of eddy itself")?;
    let args = ["--bin".into(), eddy.into_os_string()]
        .into_iter()
        .chain(OPTIONS.split(' ').map(Into::into))
        .chain(["--", "node", name].map(Into::into));
    TestSpec::parse(args, workbench)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn demo_options_are_valid() {
        let spec = demo_spec("broken-broadcast", &Workbench::new()).unwrap();
        assert_eq!(spec.settings.nodes.len(), 5);
        assert_eq!(spec.config.node_args, ["node", "broken-broadcast"]);
    }
}
