//! The options of `eddy test`: Maelstrom's, and a few of ours.

mod simulation;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;

use super::console::Verbosity;
use super::node_names::node_names;
use super::run_plan::RunPlan;
use super::values::{
    Concurrency, count, parse_concurrency, parse_interval, parse_label, parse_milliseconds,
    parse_rate, parse_seed, positive, refuse_dashes,
};
use crate::Workbench;
use crate::check::Availability;
use crate::history::read_text;
use crate::nemesis::Faults;
use crate::net::{Distribution, Latency};
use crate::seed::Seed;
use crate::service::{Merges, ServiceOptions};
use crate::steering;
use crate::suite::Suite;
use crate::workload::{AnyWorkload, Settings};
use simulation::SimulationOptions;

/// The options of `eddy test`.
#[derive(Args, Clone, Debug)]
pub struct TestOptions {
    /// The program to run as each node
    #[arg(long, value_name = "FILE", required = true)]
    pub bin: Option<PathBuf>,

    /// The workload
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv")]
    pub workload: String,

    /// The fraction of operations that must succeed: total, or a number from 0 to 1
    #[arg(long, value_name = "X")]
    pub availability: Option<Availability>,

    /// Mean latency between servers, in milliseconds
    #[arg(long, value_name = "MS", default_value = "0", allow_negative_numbers = true, value_parser = parse_milliseconds)]
    pub latency: u64,

    /// Latency distribution: constant, uniform or exponential
    #[arg(long, value_name = "SHAPE", default_value = "constant")]
    pub latency_dist: Distribution,

    /// Log every message that is sent
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_net_send: bool,

    /// Log every message that is received
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_net_recv: bool,

    /// Show what nodes write to stderr
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_stderr: bool,

    /// Number of nodes, named n0, n1 and so on; overrides --node, --nodes and --nodes-file
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = count)]
    pub node_count: Option<u64>,

    /// Faults to inject, separated by commas
    #[arg(long, value_name = "LIST")]
    pub nemesis: Option<String>,

    /// Mean duration of a fault, and of the gap between two faults, in seconds
    #[arg(long, value_name = "S", default_value = "10", allow_negative_numbers = true, value_parser = parse_interval)]
    pub nemesis_interval: Duration,

    /// Run the timed commands in this file, such as the schedule.jsonl that `eddy live` writes
    #[arg(long, value_name = "FILE")]
    pub schedule: Option<PathBuf>,

    /// Whether lww-kv replicas discard what they merge, as in Maelstrom (upstream), or keep it (merging)
    #[arg(long, value_name = "MODE", default_value = "upstream", value_parser = ["upstream", "merging"])]
    pub lww_kv: String,

    /// Operations per second, over all clients; 0 for none
    #[arg(long, value_name = "HZ", default_value = "5", allow_negative_numbers = true, value_parser = parse_rate)]
    pub rate: f64,

    /// Name of a node; may be repeated [default: n1 n2 n3 n4 n5]
    #[arg(short = 'n', long = "node", value_name = "NAME")]
    pub node: Vec<String>,

    /// Names of nodes, separated by commas
    #[arg(long, value_name = "LIST")]
    pub nodes: Option<String>,

    /// A file with one node name per line
    #[arg(long, value_name = "FILE")]
    pub nodes_file: Option<PathBuf>,

    /// Number of clients; 2n means two per node [default: 1n; lin-kv: 2n; jobs: 400n]
    #[arg(long, value_name = "C", allow_negative_numbers = true, value_parser = parse_concurrency)]
    pub concurrency: Option<Concurrency>,

    /// How long clients send requests, in seconds; recovery and final reads follow
    #[arg(long, value_name = "S", default_value = "60", allow_negative_numbers = true, value_parser = positive)]
    pub time_limit: u64,

    /// How many times to run the test; stops at the first run that is not valid
    #[arg(long, value_name = "N", default_value = "1", allow_negative_numbers = true, value_parser = positive)]
    pub test_count: u64,

    /// Exit with code 1 if a valid run has warnings
    #[arg(long)]
    pub deny_warnings: bool,

    /// If a run fails, search for a smaller one that fails in the same way; exact with --simulate
    #[arg(long, conflicts_with = "json")]
    pub shrink: bool,

    /// Time limit of --shrink, in seconds [default: 300; none with --simulate]
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = positive)]
    pub shrink_for: Option<u64>,

    /// Seed for operations, latencies and faults; with --simulate, also for the program [default: random]
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: Option<u64>,

    /// A name for this run, such as a student's; shown by `eddy list` and `eddy serve`
    #[arg(long, value_name = "TEXT", value_parser = parse_label)]
    pub label: Option<String>,

    /// Print all results as EDN, before the summary
    #[arg(long, short = 'v', conflicts_with = "json")]
    pub verbose: bool,

    /// Print all results as JSON, and nothing else, to stdout
    #[arg(long)]
    pub json: bool,

    /// Print only the results, without the log and the progress bar
    #[arg(long, short)]
    pub quiet: bool,

    /// Write the verdict of each run as JUnit XML, for continuous integration
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,

    /// Arguments for the node program; put them after --
    #[arg(value_name = "ARGS")]
    pub node_args: Vec<String>,

    /// Flags of upstream, accepted for compatibility, without effect
    #[arg(long = "no-ssh", aliases = ["leave-db-running", "logging-json", "strict-host-key-checking"], hide = true, num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true")]
    pub ignored_flag: bool,

    /// Options of upstream, accepted for compatibility, without effect
    #[arg(long = "username", aliases = ["password", "ssh-private-key"], hide = true)]
    pub ignored_option: Option<String>,

    /// The options for runs in virtual time.
    #[command(flatten)]
    pub simulation: SimulationOptions,

    /// The options of workloads that were given, by name.
    #[arg(skip)]
    pub workload_options: BTreeMap<String, String>,

    /// Whether no workload was named, so that it is the default.
    #[arg(skip)]
    pub(super) is_default_workload: bool,
}

/// The form in which results are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// A summary that fits on a screen.
    Summary,
    /// All results as EDN, and the summary.
    Verbose,
    /// The content of `results.json`, and nothing else.
    Json,
}

impl Output {
    /// Returns the form that `--json` and `--verbose` ask for.
    pub fn of(json: bool, verbose: bool) -> Output {
        match (json, verbose) {
            (true, _) => Output::Json,
            (false, true) => Output::Verbose,
            (false, false) => Output::Summary,
        }
    }
}

/// A test that is ready to run: its options, resolved and checked.
#[derive(Clone, Debug)]
pub struct TestPlan {
    /// The options.
    pub options: TestOptions,
    /// The workload.
    pub workload: AnyWorkload,
    /// The faults that exist for this workload.
    pub faults: Faults,
    /// The settings of the workload.
    pub settings: Settings,
    /// The latency between servers.
    pub latency: Latency,
    /// The commands that the run follows, if there are any.
    pub commands: Option<steering::Schedule>,
    /// The suites with official targets whose test this is.
    pub official: Vec<Suite>,
    /// The number of messages from all nodes after which a run in memory aborts.
    pub message_limit: Option<u64>,
}

impl TestOptions {
    /// Resolves and checks the options.
    ///
    /// # Errors
    ///
    /// Options do not fit together, the workload is unknown, or a file of nodes cannot be read.
    pub fn plan(self, bench: &Workbench) -> Result<TestPlan, String> {
        let workload = bench.workloads.find(&self.workload)?;
        let nodes = node_names(&self)?;
        refuse_dashes(&self.node_args)?;
        let latency = Latency::new(self.latency, self.latency_dist)?;
        let mut settings = Settings {
            rate: self.rate,
            concurrency: match self.concurrency {
                Some(Concurrency { count, per_node }) if per_node => count * nodes.len(),
                Some(Concurrency { count, .. }) => count,
                None => workload.default_concurrency(nodes.len()),
            },
            latency: latency.mean(),
            time_limit: Duration::from_secs(self.time_limit),
            availability: self.availability,
            ..Settings::new(&*workload, nodes)
        };
        for spec in workload.options() {
            if let Some(value) = self.workload_options.get(&*spec.name) {
                settings.options.set(spec.name, value);
            }
        }
        let mut faults = bench.faults.clone();
        workload
            .faults(&settings)
            .into_iter()
            .for_each(|spec| faults.add(spec));
        super::values::check_clients(&settings)?;
        self.check_faults(&faults)?;
        workload.validate(&settings)?;
        let commands = match &self.schedule {
            Some(path) => Some(read_commands(path, &settings)?),
            None => None,
        };
        let plan = TestPlan {
            message_limit: None,
            workload,
            faults,
            settings,
            latency,
            commands,
            options: self,
            official: Vec::new(),
        };
        if plan.options.simulation.shrunk.is_some() {
            RunPlan::new(&plan, plan.options.seed_of(0))?;
        }
        Ok(plan)
    }

    /// Returns whether the program runs in virtual time.
    pub fn is_simulated(&self) -> bool {
        let SimulationOptions {
            simulate,
            seeds,
            swarm,
            shrunk,
        } = &self.simulation;
        *simulate || seeds.is_some() || *swarm || shrunk.is_some()
    }

    /// Returns the node program. Only a live cluster can do without, and is no test then.
    pub fn program(&self) -> &Path {
        self.bin.as_deref().unwrap_or(Path::new(""))
    }

    /// Returns the options of the services.
    pub fn services(&self) -> ServiceOptions {
        let lww_kv = match self.lww_kv.as_str() {
            "merging" => Merges::Kept,
            _ => Merges::default(),
        };
        ServiceOptions { lww_kv }
    }

    /// Returns the seed of a run, the first of which has the number 0.
    pub fn seed_of(&self, run: u64) -> Seed {
        let seed = self.seed.map(|seed| Seed(seed.wrapping_add(run)));
        seed.unwrap_or_else(Seed::from_entropy)
    }

    /// Returns what is shown while the run goes on.
    pub fn verbosity(&self) -> Verbosity {
        match self.quiet {
            true => Verbosity::Quiet,
            false => Verbosity::Log,
        }
    }

    /// Returns the form in which results are printed.
    pub fn output(&self) -> Output {
        Output::of(self.json, self.verbose)
    }

    /// Returns the names of the faults that the options name.
    pub fn faults(&self) -> Vec<String> {
        let names = self.nemesis.iter().flat_map(|names| names.split(','));
        let names = names.map(|name| name.trim().to_owned());
        names.filter(|name| !name.is_empty()).collect()
    }

    /// Checks that the faults that the options name exist, and can be injected.
    fn check_faults(&self, faults: &Faults) -> Result<(), String> {
        for name in self.faults() {
            if faults.find(&name)?.is_simulated_only && !self.is_simulated() {
                return Err(format!(
                    "the fault {name} exists in simulations only: add --simulate"
                ));
            }
        }
        Ok(())
    }
}

/// Reads a schedule of commands for a cluster.
fn read_commands(path: &Path, settings: &Settings) -> Result<steering::Schedule, String> {
    let named = |problem: String| format!("--schedule {}: {problem}", path.display());
    let text = read_text(path).map_err(|error| named(format!("{error:#}")))?;
    steering::Schedule::parse(&text, &settings.nodes).map_err(named)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::workload_args::parse_plan;

    fn plan(arguments: &str) -> Result<TestPlan, String> {
        let words = ["--bin", "node", "-w", "echo"]
            .into_iter()
            .chain(arguments.split_whitespace());
        let plan = parse_plan(words.map(Into::into), &Workbench::new());
        plan.map_err(|error| error.to_string())
    }

    #[test]
    fn nodes_are_n1_to_n5_unless_named_or_counted() {
        for (arguments, nodes) in [
            ("", "n1 n2 n3 n4 n5"),
            ("--node-count 2", "n0 n1"),
            ("-n a --node b", "a b"),
            ("-n 5", "5"),
            ("--nodes a,b -n d", "a b d"),
            ("--nodes a,b --node-count 1", "n0"),
        ] {
            assert_eq!(plan(arguments).unwrap().settings.nodes.join(" "), nodes);
        }
    }

    #[test]
    fn flags_take_true_and_false() {
        for (arguments, expected) in [
            ("", false),
            ("--log-stderr", true),
            ("--log-stderr=true", true),
            ("--log-stderr=false", false),
        ] {
            let plan = plan(arguments).unwrap();
            assert_eq!(plan.options.log_stderr, expected, "{arguments}");
        }
    }

    #[test]
    fn concurrency_counts_per_node_if_it_ends_in_n() {
        for (arguments, clients) in [
            ("--node-count 3", 3),
            ("--concurrency 4n", 20),
            ("--concurrency 7", 7),
            ("-w lin-kv", 10),
        ] {
            assert_eq!(plan(arguments).unwrap().settings.concurrency, clients);
        }
    }

    #[test]
    fn wrong_values_are_refused_with_what_was_expected() {
        for (arguments, expected) in [
            ("--latency 1.5", "whole number of milliseconds"),
            ("--latency 10ms", "whole number of milliseconds"),
            ("--seed abc", "whole number"),
            ("--time-limit -1", "positive"),
            ("--node-count -3", "positive"),
            ("--node-count 99999999999", "up to 2,000"),
            ("--concurrency 99999999999n", "up to 100,000"),
            ("--nodes ../x", "cannot be called"),
            ("--nodes 5", "did you mean --node-count 5?"),
            ("--nodes-file /dev/null", "names no nodes"),
            ("-n a -n a", "twice"),
            ("--concurrency n", "positive"),
            ("-w lin-kv --concurrency 1n", "try --concurrency 2n"),
            (
                "--consistency-models strict-serialisable",
                "did you mean strict-serializable?",
            ),
            (
                "--consistency-models read-committed,serializable",
                "space on both sides",
            ),
            ("-- –profile swift", "en dash"),
            ("--rate -1", "operations a second"),
            ("--rate 1/2", "operations a second"),
            ("--time-limit 0", "positive"),
            ("--nemesis storm", "there are partition"),
            ("--workload lin-mutex", "broadcast, echo"),
            ("--availability 2", "availability"),
            ("--latency-dist uniform", "needs a --latency"),
            ("--frobnicate", "--frobnicate"),
        ] {
            let error = plan(arguments).map(|_| ()).expect_err(arguments);
            assert!(error.contains(expected), "{arguments}: {error}");
        }
    }

    #[test]
    fn schedule_may_begin_with_a_byte_order_mark() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}{\"at\":1,\"do\":\"heal\"}").unwrap();
        let plan = plan(&format!("--schedule {}", file.path().display())).unwrap();
        assert_eq!(plan.commands.unwrap().len(), 1);
    }

    #[test]
    fn arguments_after_two_dashes_go_to_the_node() {
        let plan = plan("--nemesis-interval 1/2 -- --profile swift").unwrap();
        assert_eq!(plan.options.node_args, ["--profile", "swift"]);
        assert_eq!(plan.options.nemesis_interval, Duration::from_millis(500));
    }
}
