//! `eddy live`: runs a cluster that the user can watch, disrupt and query.

mod challenge;
mod simulated;
mod used_values;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use serde_json::json;

use super::console::print;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::Workbench;
use crate::live::Live;
use crate::net::{Body, body_text};
use crate::results::RunResult;
use crate::run::{LiveSession, metrics_line, print_run, run_and_check};
use crate::simulation::Run;
use crate::spec::values::{Concurrency, parse_interval};
use crate::spec::{
    ENDLESS_TIME_LIMIT, Reporting, TestArgs, TestConfig, TestSpec, has_option, own_program_name,
};
use crate::workload::DataModel;
use eddy_harness::run::phases::RecordedPrefix;
use eddy_harness::run::store::RunDirectory;

/// The examples of `eddy live --help`.
pub(super) const EXAMPLES: &str = "\
Examples:
  eddy live raft               # a built-in solution, in virtual time
  eddy live broadcast flood    # one step of a lesson
  eddy live --simulate -w broadcast --bin ./my-node --node-count 5 --latency 100
  eddy live -w orders --bin ./my-node --node-count 5 --rate 0
  eddy live --from store/latest --at 3.2";

/// The text that `eddy live --help` prints after the options.
pub(super) const NOTES: &str = "\
Open the printed address in a browser. In virtual time you can inject a fault at
any moment, also an earlier one, and move it. In real time you can also use
curl: the address serves POST /nodes/NAME, POST /nodes, POST /commands,
GET /state and GET /events.

With --bin or --from, Ctrl-C checks the run and stores it. Your commands are in
its schedule.jsonl, which `eddy test --schedule` replays.

`eddy workloads NAME` lists the options of a workload, such as --topology.
`eddy man` also describes the rarely used options, such as --nodes.";

/// The name of the option that selects the consistency models for transactions.
const CONSISTENCY_MODELS_OPTION: &str = "consistency-models";

#[derive(Args)]
pub(super) struct LiveOptions {
    #[command(flatten)]
    pub args: TestArgs,

    /// The port to listen on; 0 picks a free one
    #[arg(short, long, value_name = "PORT", default_value_t = 0)]
    port: u16,

    /// Resume this stored run, or the latest run of a test such as 3d, at the time given by --at. To restore a node,
    /// Eddy replays the messages that the node had received by then. The run keeps its options, but --bin can name
    /// another program
    #[arg(long, value_name = "RUN", requires = "at", conflicts_with = "simulate")]
    from: Option<PathBuf>,

    /// The time at which --from resumes, in seconds since the start of the history
    #[arg(long, value_name = "S", requires = "from", value_parser = parse_interval)]
    at: Option<Duration>,
}

/// Runs the command, and returns the exit code. `workbench` holds the available workloads and faults.
pub(super) fn run(options: LiveOptions, workbench: &Workbench) -> Result<u8> {
    let LiveOptions {
        args,
        port,
        from,
        at,
    } = options;
    let (config, reporting) = args.into_parts();
    reject_unsupported_options(&config, &reporting).map_err(usage_error)?;
    if from.is_none() && config.bin.is_none() {
        return challenge::run(&config, port, workbench).map_err(usage_error);
    }
    let (config, prefix) = match from.zip(at) {
        Some((from, at)) => prepare_to_resume(config, &from, at).map_err(usage_error)?,
        None => (config, None),
    };
    let config = with_default_consistency_model(config, workbench);
    let spec = config
        .resolve(workbench)
        .and_then(validate_for_live)
        .map_err(usage_error)?;
    if spec.config.is_simulated() {
        return simulated::run(&spec, &reporting, port);
    }
    run_in_real_time(&spec, &reporting, port, prefix)
}

/// Serves a real-time cluster until Ctrl-C, checks the run, and returns the exit code. `prefix` is
/// from [`prepare_to_resume`], if the run resumes a stored one.
fn run_in_real_time(
    spec: &TestSpec,
    reporting: &Reporting,
    port: u16,
    prefix: Option<(RecordedPrefix, String)>,
) -> Result<u8> {
    let (live, commands) = Live::start(spec, port, prefix.is_some())?;
    let base_url = live.page_url();
    let greeting = format!(
        "The cluster runs until Ctrl-C. Watch it at\n\n  {base_url}/\n\nor ask a node:\n\n  curl {base_url}/nodes/{} \
         -d '{}'\n",
        spec.settings.nodes[0],
        example_request(spec)
    );
    live.reporter.print_once_started(greeting);
    let session = LiveSession {
        live: &live,
        commands,
        prefix,
    };
    let finished_run = run_and_check(
        spec,
        spec.config.first_seed(),
        reporting.verbosity(),
        reporting.output(),
        Some(session),
        |_| {},
    );
    live.publish_final_verdict(match &finished_run {
        Ok(finished_run) => {
            let result = RunResult::of(finished_run);
            let directory = finished_run.directory();
            json!({
                "verdict": result.reported_verdict().name(),
                "explanation": result.explanation().map(str::to_owned).or(result.cause()),
                "metrics": metrics_line(finished_run),
                "directory": directory,
                // Include the HTML of the page that replays the messages. The browser could not load that page later: Eddy
                // is about to exit, and a web page cannot open local files.
                "player": directory.and_then(|directory| std::fs::read_to_string(directory.join("messages.html")).ok()),
            })
        }
        Err(failure) => json!({ "verdict": "unknown", "explanation": format!("{failure:#}") }),
    });
    Ok(conclude(&finished_run?, reporting))
}

/// Prints the results of the session's run, and returns the exit code.
fn conclude(run: &Run, reporting: &Reporting) -> u8 {
    print_run(run, reporting.output());
    let result = RunResult::of(run);
    if run.abort_cause().is_some() || result.is_harness_error() {
        super::EXIT_CRASH
    } else {
        result.reported_verdict().exit_code()
    }
}

/// Prepares to resume a stored run at the time `at`. `from` is the run's directory.
///
/// Returns `(config, Some((prefix, command)))`. `prefix` holds the events that were recorded before `at`, and `command`
/// is a shell command that resumes the run from the same point.
fn prepare_to_resume(
    user_config: TestConfig,
    from: &Path,
    at: Duration,
) -> Result<(TestConfig, Option<(RecordedPrefix, String)>)> {
    let from = &run_argument::resolve(from, DEFAULT_STORE.as_ref())?;
    let run = RunDirectory::open(from);
    // Only Eddy's runs have a known seed. Maelstrom's runs do not.
    let record = run
        .record()?
        .filter(|record| record.known_seed().is_some())
        .with_context(|| format!("{}: expected a run of Eddy", from.display()))?;
    let prefix = RecordedPrefix::read(&run, at)?;
    let program = record.program.first().map(PathBuf::from);
    let config = TestConfig {
        bin: user_config.bin.or(program),
        node_args: record.program.into_iter().skip(1).collect(),
        workload: Some(record.workload),
        node: record.nodes,
        nodes: None,
        nodes_file: None,
        node_count: None,
        concurrency: Some(Concurrency::total(record.concurrency)),
        rate: Some(record.rate),
        latency: Some(record.latency_ms as u64),
        latency_dist: record.latency_dist.and_then(|shape| shape.parse().ok()),
        seed: Some(record.seed),
        workload_options: record.options,
        ..user_config
    };
    let from = resolve_run_path(from)?;
    let from = from.display();
    let at = at.as_secs_f64();
    let bin = config.program().display();
    let command = format!(
        "{} live --from {from} --at {at} --bin {bin}",
        own_program_name()
    );
    Ok((config, Some((prefix, command))))
}

/// Returns the canonical path of a run's directory, relative to the working directory if possible. Symbolic links are
/// resolved, because `store/latest` is a link that changes with every new run.
fn resolve_run_path(run: &Path) -> Result<PathBuf> {
    let absolute = run.canonicalize()?;
    let working_directory = std::env::current_dir()?.canonicalize()?;
    Ok(absolute
        .strip_prefix(working_directory)
        .map(Path::to_owned)
        .unwrap_or(absolute))
}

/// Makes read committed the default consistency model for transactions on registers, because Fly.io's challenge 6c
/// requires that model. No totally available program can satisfy Maelstrom's default model.
fn with_default_consistency_model(mut config: TestConfig, workbench: &Workbench) -> TestConfig {
    let workload = workbench.workloads.find(config.workload());
    let takes_models = workload.is_ok_and(|workload| {
        workload.data_model() == Some(DataModel::TxnRegisters)
            && has_option(&workload, CONSISTENCY_MODELS_OPTION)
    });
    let options = &mut config.workload_options;
    if takes_models && !options.contains_key(CONSISTENCY_MODELS_OPTION) {
        print(
            "Transactions are checked against read-committed; --consistency-models selects other models.",
        );
        options.insert(
            CONSISTENCY_MODELS_OPTION.to_owned(),
            "read-committed".to_owned(),
        );
    }
    config
}

/// Adjusts the options that `eddy live` inherits from `eddy test`: hides the unsupported ones, and changes some
/// defaults and help texts.
pub(super) fn adapt_test_options(command: clap::Command) -> clap::Command {
    let unsupported_options = [
        "test_count",
        "shrink",
        "shrink_for",
        "jobs",
        "junit",
        "seeds",
        "swarm",
        "crashes",
        "preempt",
        "timer_scale",
        "require_failover",
        "shrunk",
        "vary",
    ];
    unsupported_options
        .into_iter()
        .fold(command, |command, name| command.mut_arg(name, |option| option.hide(true)))
        .mut_arg("time_limit", |limit| {
            limit.default_value(ENDLESS_TIME_LIMIT.as_secs().to_string()).hide_default_value(true).help(
                "How long the cluster runs, in seconds [default: one day; with --simulate: 20, extended as you watch]",
            )
        })
        .mut_arg("simulate", |simulate| {
            simulate.help(
                "Run the program in virtual time, so that you can go back in time and move a fault (Linux on x86-64 or aarch64)",
            )
        })
        .mut_arg("schedule", |schedule| {
            schedule.help("With --simulate, start with the timed commands in this file")
        })
        .mut_arg("verbose", |verbose| verbose.help("Also print all results as EDN"))
        // `--bin` is not needed for a built-in solution. It is not needed with `--from` either, because a stored run
        // records its program.
        .mut_arg("bin", |bin| {
            bin.required(false).required_unless_present_any(["from", "words", "node_args"])
        })
        // `words` holds the positional arguments.
        .mut_arg("words", |words| {
            words.value_name("SOLUTION").help("A built-in solution, and optionally a step of its lesson")
        })
        // `mut_arg` moves its argument to the end of the argument list, and clap requires `node_args` to be last. The
        // only purpose of this call is to move `node_args` back to the end.
        .mut_arg("node_args", |node_args| node_args)
        .mut_arg("workload", |workload| workload.help("The workload"))
}

/// Rejects the `eddy test` options that a live cluster does not support.
fn reject_unsupported_options(
    config: &TestConfig,
    reporting: &Reporting,
) -> Result<(), &'static str> {
    if config.crashes.is_some() {
        return Err("--crashes is an option of eddy test, not of eddy live");
    }
    if config.seeds.is_some() || config.swarm || config.shrunk.is_some() || config.vary {
        return Err(
            "--seeds, --swarm, --shrunk and --vary are options of eddy test, not of eddy live",
        );
    }
    if config.require_failover {
        return Err("--require-failover is an option of eddy test, not of eddy live");
    }
    if config.timer_scale.is_some() {
        return Err("--timer-scale is an option of eddy test, not of eddy live");
    }
    if config.preempt {
        return Err("--preempt is an option of eddy test, not of eddy live");
    }
    if config.test_count.is_some_and(|count| count > 1)
        || reporting.shrink
        || reporting.jobs.is_some()
        || reporting.junit.is_some()
    {
        return Err(
            "--test-count, --shrink, --jobs and --junit are options of eddy test, not of eddy live",
        );
    }
    Ok(())
}

/// Returns `spec` unchanged, or an error if a live cluster cannot run it.
fn validate_for_live(spec: TestSpec) -> Result<TestSpec, String> {
    let threads = spec.settings.concurrency;
    let nodes = spec.settings.nodes.len();
    if spec.config.schedule.is_some() && !spec.config.is_simulated() {
        return Err(
            "a real-time live cluster cannot follow a schedule: replay it with eddy test"
                .to_owned(),
        );
    }
    if threads < nodes {
        return Err(format!(
            "a live cluster needs at least one client thread for each node: {threads} is less than {nodes}"
        ));
    }
    Ok(spec)
}

/// Returns the body of an example request, preferably one without side effects.
fn example_request(spec: &TestSpec) -> Body {
    let requests = spec.workload.requests();
    let request_without_fields = requests
        .iter()
        .find(|request_spec| request_spec.fields.is_empty());
    let request = request_without_fields
        .or(requests.last())
        .map(|request_spec| &request_spec.request);
    request.map_or_else(|| r#"{"type":"read"}"#.into(), body_text)
}
