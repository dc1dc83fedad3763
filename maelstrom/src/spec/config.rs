//! The configuration of a test. A `TestConfig` can come from command-line flags, from a suite (a named, predefined
//! test), or from the random search that `--swarm` performs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use clap::builder::ArgPredicate;
use eddy_harness::cluster::host::{Command, TimerScale};

use super::Seeds;
use super::values::{
    Concurrency, FaultNames, parse_concurrency, parse_faults, parse_interval, parse_label,
    parse_milliseconds, parse_node_count, parse_positive, parse_rate, parse_seed,
};
use crate::check::Availability;
use crate::nemesis::Adversary;
use crate::net::Distribution;
use crate::seed::Seed;
use crate::service::{Merges, ServiceOptions};
use crate::simulation::Reduction;

/// The name of the fault that kills nodes.
const KILL_FAULT: &str = "kill";

/// The default of `--nemesis-interval`.
pub(super) const DEFAULT_NEMESIS_INTERVAL: Duration = Duration::from_secs(10);

// The headings of `eddy test --help`.
pub(super) const RARE_BUGS_HEADING: &str = "Find rare bugs";
const LOAD_HEADING: &str = "Load";
const CLUSTER_HEADING: &str = "Cluster";
const FAULTS_HEADING: &str = "Network and faults";
pub(crate) const RUNS_HEADING: &str = "Runs and seeds";
pub(super) const OUTPUT_HEADING: &str = "Output";

/// The options of a test. An option that was not given is `None`, `false` or empty. One configuration can therefore be
/// [layered over](TestConfig::layered_over) another, and override only the options that were given.
/// [`resolve`](TestConfig::resolve) fills in the defaults.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub(crate) struct TestConfig {
    /// The program to run as each node
    #[arg(long, value_name = "FILE", required = true, display_order = 0)]
    pub bin: Option<PathBuf>,

    /// Let each seed choose the cluster, the load and the faults
    ///
    /// For a challenge, Eddy decides what a seed may choose, and --nemesis allows more faults. Eddy stops at the first
    /// bug, or after 1 minute (3 minutes if not simulated). With -w, the options --node-count, --concurrency, --latency
    /// and --nemesis limit what a seed may choose.
    #[arg(
        long,
        conflicts_with = "schedule",
        default_value_if("crashes", ArgPredicate::IsPresent, "true"),
        help_heading = RARE_BUGS_HEADING
    )]
    pub swarm: bool,

    /// Search for a write that the crash of N nodes destroys
    ///
    /// At most N different nodes crash in a run, each any number of times. They lose their memory, and keep
    /// $EDDY_DATA_DIR. Eddy aims the crashes at the nodes that hold an acknowledged write, and mixes them with
    /// partitions. The cluster has 2N + 1 nodes unless you give --node-count. Implies --swarm.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_node_count, conflicts_with_all = ["schedule", "nemesis", "nemesis_interval"], help_heading = RARE_BUGS_HEADING)]
    pub crashes: Option<u64>,

    /// Run N seeds, or seeds A to B, in parallel
    ///
    /// Seeds start at 1, or at --seed. If a named test has partitions, Eddy skips seeds that would not
    /// exercise them. With -w, failures are grouped by anomaly, and --simulate is implied unless --swarm is given.
    /// To repeat a -w test in real time, use --test-count.
    #[arg(long, value_name = "N|A..B", allow_hyphen_values = true, conflicts_with_all = ["test_count", "shrunk"], display_order = 3)]
    pub seeds: Option<Seeds>,

    /// Run a workload instead of a challenge, with Maelstrom's defaults
    #[arg(short, long, value_name = "NAME", display_order = 5)]
    pub workload: Option<String>,

    /// Operations per second, over all clients; 0 for none [default with -w: 5]
    #[arg(long, help_heading = LOAD_HEADING, value_name = "HZ", allow_negative_numbers = true, value_parser = parse_rate)]
    pub rate: Option<f64>,

    /// How long clients send requests, in seconds; recovery and final reads follow [default with -w: 60]
    #[arg(long, help_heading = LOAD_HEADING, value_name = "S", allow_negative_numbers = true, value_parser = parse_positive)]
    pub time_limit: Option<u64>,

    /// Number of clients; 2n means two per node [default with -w: 1n; lin-kv: 2n; jobs: 400n]
    #[arg(long, help_heading = LOAD_HEADING, value_name = "C", allow_negative_numbers = true, value_parser = parse_concurrency)]
    pub concurrency: Option<Concurrency>,

    /// The fraction of operations that must succeed: a number from 0 to 1, or "total" for all
    #[arg(long, help_heading = LOAD_HEADING, value_name = "X")]
    pub availability: Option<Availability>,

    /// Number of nodes, named n0, n1 and so on [default with -w: 5, named n1 to n5]
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "N", allow_negative_numbers = true, value_parser = parse_node_count)]
    pub node_count: Option<u64>,

    /// Name of a node; may be repeated. --node-count overrides this option, --nodes and --nodes-file
    /// [default with -w: n1 n2 n3 n4 n5]
    #[arg(short = 'n', long = "node", help_heading = CLUSTER_HEADING, value_name = "NAME")]
    pub node: Vec<String>,

    /// Names of nodes, separated by commas
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "LIST")]
    pub nodes: Option<String>,

    /// A file with one node name per line
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "FILE")]
    pub nodes_file: Option<PathBuf>,

    /// How long a node may take to answer init, in seconds [default: 10]
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "S", allow_negative_numbers = true, value_parser = parse_interval)]
    pub init_timeout: Option<Duration>,

    /// Run the program as if all its timers and timeouts were FACTOR times as long, from 0.05 to 20.
    /// Such a run never solves a challenge. `eddy tune` searches for a good factor
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "FACTOR", allow_negative_numbers = true)]
    pub timer_scale: Option<TimerScale>,

    /// Whether the replicas of the lww-kv service keep the result of a merge ("merging") or discard it, as in Maelstrom
    /// ("upstream") [default: upstream]
    #[arg(long, help_heading = CLUSTER_HEADING, value_name = "MODE", value_parser = ["upstream", "merging"])]
    pub lww_kv: Option<String>,

    /// Mean latency between servers, in milliseconds [default with -w: 0]
    #[arg(long, help_heading = FAULTS_HEADING, value_name = "MS", allow_negative_numbers = true, value_parser = parse_milliseconds)]
    pub latency: Option<u64>,

    /// Latency distribution: constant, uniform or exponential [default: constant]
    #[arg(long, help_heading = FAULTS_HEADING, value_name = "SHAPE")]
    pub latency_dist: Option<Distribution>,

    /// Faults to inject, separated by commas, or "none"
    #[arg(long, help_heading = FAULTS_HEADING, value_name = "LIST", value_parser = parse_faults)]
    pub nemesis: Option<FaultNames>,

    /// Mean duration of a fault, and of the gap between two faults, in seconds [default with -w: 10]
    #[arg(long, help_heading = FAULTS_HEADING, value_name = "S", allow_negative_numbers = true, value_parser = parse_interval)]
    pub nemesis_interval: Option<Duration>,

    /// Run the timed commands in this file, such as the schedule.jsonl that `eddy live` writes. A test's own faults
    /// continue, unless you add --nemesis none
    #[arg(long, help_heading = FAULTS_HEADING, value_name = "FILE")]
    pub schedule: Option<PathBuf>,

    /// Expose races within a node by randomly pausing its threads and goroutines at lock and write operations. Implies
    /// --simulate. Use several clients per node, such as --concurrency 4n, so that requests overlap
    #[arg(long, help_heading = RARE_BUGS_HEADING)]
    pub preempt: bool,

    /// Fail if a connected majority serves no requests. After the run, Eddy cuts off each minority in turn. Use this for
    /// Raft and other programs that fail over. Implies --simulate
    #[arg(long, help_heading = RARE_BUGS_HEADING)]
    pub require_failover: bool,

    /// Run the program in virtual time, so that the same seed replays the same run (Linux on x86-64 or aarch64)
    #[arg(long, help_heading = RUNS_HEADING)]
    pub simulate: bool,

    /// Seed for operations, latencies and faults; in simulation, it also seeds the program [default with -w: random]
    #[arg(long, help_heading = RUNS_HEADING, value_name = "N", allow_negative_numbers = true, value_parser = parse_seed)]
    pub seed: Option<u64>,

    /// Run the test N times. Unlike --seeds, this never implies --simulate, and with -w Eddy stops at the first run
    /// that is not valid, as Maelstrom does
    #[arg(long, help_heading = RUNS_HEADING, value_name = "N", allow_negative_numbers = true, value_parser = parse_positive)]
    pub test_count: Option<u64>,

    /// Replay the smaller run that --shrink found; copy TOKEN from the command that --shrink printed
    #[arg(long, help_heading = RARE_BUGS_HEADING, value_name = "TOKEN", requires = "seed", display_order = 102)]
    pub shrunk: Option<Reduction>,

    /// If the run of --seed passes, try its requests and faults with 50 other sets of random numbers for the nodes. A
    /// change to the program can hide a bug that a seed has found. Implies --simulate
    #[arg(long, help_heading = RARE_BUGS_HEADING, requires = "seed", conflicts_with_all = ["seeds", "test_count"])]
    pub vary: bool,

    /// Treat warnings as failures
    #[arg(long, help_heading = RUNS_HEADING)]
    pub deny_warnings: bool,

    /// A label for this run, such as a student's name; shown by `eddy list` and `eddy serve`
    #[arg(long, help_heading = OUTPUT_HEADING, value_name = "TEXT", value_parser = parse_label)]
    pub label: Option<String>,

    /// Log every message that is sent
    #[arg(long, help_heading = OUTPUT_HEADING, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_net_send: bool,

    /// Log every message that is received
    #[arg(long, help_heading = OUTPUT_HEADING, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_net_recv: bool,

    /// Show what nodes write to stderr
    #[arg(long, help_heading = OUTPUT_HEADING, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_value_t = false, default_missing_value = "true", hide_default_value = true, hide_possible_values = true)]
    pub log_stderr: bool,

    /// Arguments for the node program
    #[arg(index = 2, last = true, value_name = "ARGS")]
    pub node_args: Vec<String>,

    /// The values of workload-specific options, by option name.
    #[arg(skip)]
    pub workload_options: BTreeMap<String, String>,
}

impl TestConfig {
    /// Returns these options with partitions, for one run with `seed`.
    pub(crate) fn with_partitions(&self, seed: Option<u64>) -> TestConfig {
        TestConfig {
            nemesis: Some(vec!["partition".to_owned()]),
            seed,
            seeds: None,
            test_count: None,
            ..self.clone()
        }
    }

    /// Combines two configurations. The options that are set in `self` override those in `base`. The exceptions are the
    /// lists `node` and `node_args`, which are appended to the lists in `base`.
    pub(crate) fn layered_over(self, base: TestConfig) -> TestConfig {
        let mut workload_options = base.workload_options;
        workload_options.extend(self.workload_options);
        TestConfig {
            bin: self.bin.or(base.bin),
            swarm: self.swarm || base.swarm,
            crashes: self.crashes.or(base.crashes),
            seeds: self.seeds.or(base.seeds),
            workload: self.workload.or(base.workload),
            rate: self.rate.or(base.rate),
            time_limit: self.time_limit.or(base.time_limit),
            concurrency: self.concurrency.or(base.concurrency),
            availability: self.availability.or(base.availability),
            node_count: self.node_count.or(base.node_count),
            node: [base.node, self.node].concat(),
            nodes: self.nodes.or(base.nodes),
            nodes_file: self.nodes_file.or(base.nodes_file),
            init_timeout: self.init_timeout.or(base.init_timeout),
            timer_scale: self.timer_scale.or(base.timer_scale),
            lww_kv: self.lww_kv.or(base.lww_kv),
            latency: self.latency.or(base.latency),
            latency_dist: self.latency_dist.or(base.latency_dist),
            nemesis: self.nemesis.or(base.nemesis),
            nemesis_interval: self.nemesis_interval.or(base.nemesis_interval),
            schedule: self.schedule.or(base.schedule),
            preempt: self.preempt || base.preempt,
            require_failover: self.require_failover || base.require_failover,
            simulate: self.simulate || base.simulate,
            seed: self.seed.or(base.seed),
            test_count: self.test_count.or(base.test_count),
            shrunk: self.shrunk.or(base.shrunk),
            vary: self.vary || base.vary,
            deny_warnings: self.deny_warnings || base.deny_warnings,
            label: self.label.or(base.label),
            log_net_send: self.log_net_send || base.log_net_send,
            log_net_recv: self.log_net_recv || base.log_net_recv,
            log_stderr: self.log_stderr || base.log_stderr,
            node_args: [base.node_args, self.node_args].concat(),
            workload_options,
        }
    }

    /// Returns whether the program runs in virtual time.
    pub(crate) fn is_simulated(&self) -> bool {
        self.simulation_option().is_some()
    }

    /// Returns the first option that makes the program run in virtual time, if there is one.
    pub(crate) fn simulation_option(&self) -> Option<&'static str> {
        [
            ("--simulate", self.simulate),
            ("--preempt", self.preempt),
            ("--require-failover", self.require_failover),
            ("--shrunk", self.shrunk.is_some()),
            ("--vary", self.vary),
        ]
        .into_iter()
        .find_map(|(name, is_set)| is_set.then_some(name))
    }

    /// Returns the path of the node program. The path is empty only for `eddy live NAME`, which runs a built-in
    /// solution.
    pub(crate) fn program(&self) -> &Path {
        self.bin.as_deref().unwrap_or(Path::new(""))
    }

    /// Returns the command that starts a node, or an error if the program cannot run.
    pub(crate) fn command(&self) -> anyhow::Result<Command> {
        Command::new(self.program(), self.node_args.clone())
    }

    /// Returns the name of the workload. As in Maelstrom, the default is `lin-kv`.
    pub(crate) fn workload(&self) -> &str {
        self.workload.as_deref().unwrap_or("lin-kv")
    }

    /// Returns the options for the built-in services, such as `lww-kv`.
    pub(super) fn services(&self) -> ServiceOptions {
        let lww_kv = match self.lww_kv.as_deref() {
            Some("merging") => Merges::Kept,
            _ => Merges::default(),
        };
        ServiceOptions { lww_kv }
    }

    /// Returns the value of `--seed`, or a random seed if the option is not set.
    pub(crate) fn first_seed(&self) -> Seed {
        self.seed.map_or_else(Seed::from_entropy, Seed)
    }

    /// Returns the value of `--timer-scale`, which is 1 by default.
    pub(crate) fn timer_scale(&self) -> TimerScale {
        self.timer_scale.unwrap_or(TimerScale::ONE)
    }

    /// Returns whether `--timer-scale` changes the test.
    pub(crate) fn scales_timers(&self) -> bool {
        self.timer_scale() != TimerScale::ONE
    }

    /// Returns the names of the faults.
    pub(crate) fn faults(&self) -> Vec<String> {
        self.nemesis.clone().unwrap_or_default()
    }

    /// Returns whether `--nemesis` includes this fault.
    pub(crate) fn has_fault(&self, name: &str) -> bool {
        self.nemesis.iter().flatten().any(|fault| fault == name)
    }

    /// Returns whether this configuration injects a kind of fault that `base` does not. A schedule and preemption count
    /// as faults.
    pub(crate) fn adds_faults_to(&self, base: &TestConfig) -> bool {
        self.faults().iter().any(|name| !base.has_fault(name))
            || self.schedule.is_some()
            || self.preempt
    }

    /// Returns whether any fault kills or pauses nodes. A killed or paused node cannot answer its clients.
    pub(crate) fn stops_nodes(&self) -> bool {
        self.crashes.is_some()
            || self.has_fault(KILL_FAULT)
            || self.has_fault("kill-all")
            || self.has_fault("pause")
            || self.pauses_first_node()
    }

    /// Returns whether the first node is paused for the rest of the load. That fault is the same in every run.
    pub(crate) fn pauses_first_node(&self) -> bool {
        self.has_fault("pause-first")
    }

    /// Returns the mean duration of a fault, and of the gap between two faults.
    pub(super) fn nemesis_interval(&self) -> Duration {
        self.nemesis_interval.unwrap_or(DEFAULT_NEMESIS_INTERVAL)
    }

    /// Returns the adversary if `--nemesis` includes it. The adversary is a nemesis that watches the run to choose its
    /// faults. If `--nemesis` also includes `kill`, the adversary decides when to kill nodes.
    pub(super) fn adversary(&self) -> Option<Adversary> {
        if !self.has_fault(Adversary::NAME) {
            None
        } else if self.has_fault(KILL_FAULT) {
            Some(Adversary::new().with_kills())
        } else {
            Some(Adversary::new())
        }
    }

    /// Returns the names of the faults that start and stop on a timer. The adversary is not such a fault. If the
    /// adversary is enabled, `kill` is excluded too, because the adversary then decides when to kill nodes.
    pub(crate) fn periodic_faults(&self) -> Vec<String> {
        let mut faults = self.faults();
        if self.adversary().is_some() {
            faults.retain(|name| name != Adversary::NAME && name != KILL_FAULT);
        }
        faults
    }
}
