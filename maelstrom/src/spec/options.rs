//! The options of `eddy test`: Maelstrom's, and a few of ours.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;

use super::simulation::SimulationOptions;
use super::values::{
    Concurrency, count, parse_concurrency, parse_interval, parse_label, parse_milliseconds,
    parse_rate, parse_seed, positive,
};
use crate::check::Availability;
use crate::nemesis::Adversary;
use crate::net::Distribution;
use crate::seed::Seed;
use crate::service::{Merges, ServiceOptions};

/// The name of the fault that kills nodes.
const KILL: &str = "kill";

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

    /// How long a node may take to answer init, in seconds [default: 10]
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = parse_interval)]
    pub init_timeout: Option<Duration>,

    /// How many times to run the test; stops at the first run that is not valid [default: 1]
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = positive)]
    pub test_count: Option<u64>,

    /// Exit with code 1 if a valid run has warnings
    #[arg(long)]
    pub deny_warnings: bool,

    /// If a run fails, search for a smaller one that fails in the same way; exact with --simulate
    #[arg(long, conflicts_with = "json")]
    pub shrink: bool,

    /// Time limit of --shrink, in seconds [default: 300; none with --simulate]
    #[arg(long, value_name = "S", allow_negative_numbers = true, value_parser = positive, requires = "shrink")]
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

    /// Flags of Maelstrom, accepted for compatibility, without effect
    #[arg(long = "no-ssh", aliases = ["leave-db-running", "logging-json", "strict-host-key-checking"], hide = true, num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true")]
    pub ignored_flag: bool,

    /// Options of Maelstrom, accepted for compatibility, without effect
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
    pub is_default_workload: bool,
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

/// What is shown on standard error while a run goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verbosity {
    /// The log, and a progress bar on a terminal.
    Log,
    /// Warnings, and a progress bar on a terminal.
    Progress,
    /// Nothing. Warnings are counted in the results.
    Quiet,
}

impl TestOptions {
    /// Returns whether the program runs in virtual time.
    pub fn is_simulated(&self) -> bool {
        let SimulationOptions {
            simulate,
            seeds,
            swarm,
            preempt,
            shrunk,
        } = &self.simulation;
        *simulate || seeds.is_some() || *swarm || *preempt || shrunk.is_some()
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

    /// Returns the adversary, if it is among the faults. It then also makes the kills.
    pub fn adversary(&self) -> Option<Adversary> {
        let is_named = |name: &str| self.faults().iter().any(|fault| fault == name);
        let adversary = is_named(Adversary::NAME).then(Adversary::new)?;
        Some(if is_named(KILL) {
            adversary.with_kills()
        } else {
            adversary
        })
    }

    /// Returns the names of the faults that start and stop on a timer: all but the adversary and its kills.
    pub fn timed_faults(&self) -> Vec<String> {
        let mut faults = self.faults();
        if self.adversary().is_some() {
            faults.retain(|name| name != Adversary::NAME && name != KILL);
        }
        faults
    }
}
