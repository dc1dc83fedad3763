//! Turns the command line of a test into a plan for each run.
//!
//! This takes three steps. First, the arguments are parsed into a [`TestConfig`]. Second, the configuration is
//! *resolved* into a [`TestSpec`]: defaults are filled in, and the options are validated. Third, the `TestSpec` is
//! combined with a seed to give the [`RunPlan`] for one run. Nothing here starts a node.

pub(crate) mod args;
mod command_line;
mod config;
mod node_names;
mod official;
mod partitions;
mod record;
mod reporting;
mod run_plan;
mod seeds;
mod suite_tag;
mod swarm;
mod unique_values;
pub(crate) mod values;

use std::ffi::OsString;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use args::TestArgs;
pub(crate) use command_line::shell_quote;
pub(crate) use command_line::{
    command_line, command_line_without_seed, own_program_name, own_program_name_elsewhere,
    set_own_program_name, with_flag,
};
pub(crate) use config::{RUNS_HEADING, TestConfig};
pub(crate) use official::{Conditions, OfficialTest, displayed_options, official_tests};
pub(crate) use record::build_record;
pub(crate) use reporting::{Output, Reporting, Verbosity};
pub(crate) use run_plan::RunPlan;
pub(crate) use seeds::Seeds;
pub(crate) use suite_tag::SuiteTag;
pub(crate) use unique_values::UsedValues;

use crate::Workbench;
use crate::history::read_text;
use crate::nemesis::Faults;
use crate::net::Latency;
use crate::session::{Monitor, Program, Session};
use crate::steering;
use crate::suite::Suite;
use crate::workload::{AnyWorkload, DataModel, Settings};
use eddy_harness::generator::Access;
use eddy_harness::tools::text::counted;
use node_names::node_names;
use values::{Concurrency, reject_typographic_dashes};

/// The time limit for an interactive cluster (`eddy live`). Such a cluster should run until the user stops it, so the
/// limit is a full day.
pub(crate) const ENDLESS_TIME_LIMIT: Duration = Duration::from_secs(86_400);

/// A test whose options have been resolved and validated.
#[derive(Clone, Debug)]
pub(crate) struct TestSpec {
    /// The options that were explicitly specified. Defaults are not filled in.
    pub config: TestConfig,
    /// The workload.
    pub workload: AnyWorkload,
    /// The faults that every workload has.
    pub common_faults: Faults,
    /// The settings of the workload.
    pub settings: Settings,
    /// The latency between servers.
    pub latency: Latency,
    /// The timed commands to execute during the run, such as the contents of the `--schedule` file.
    pub commands: Option<steering::Schedule>,
    /// The official Fly.io challenges that match this test. Each `Suite` holds one challenge's performance targets,
    /// which the run summary shows.
    pub official_suites: Vec<Suite>,
    /// The suites that the test was started as. They are stored with each run.
    pub suite_tags: Vec<SuiteTag>,
    /// The maximum number of messages that the nodes may send in total. A simulated run aborts when it reaches this
    /// limit.
    pub message_limit: Option<u64>,
    /// Whether a real-time run continues in a message storm, because it must end with the verdict that Maelstrom gives.
    pub outlasts_storms: bool,
    /// See [`PassRules::looks_only_for_bugs`](crate::check::PassRules::looks_only_for_bugs).
    pub looks_only_for_bugs: bool,
    /// The command that the test belongs to.
    pub session: Session,
    /// Where a run of this test reports its progress.
    pub monitor: Monitor,
}

impl TestSpec {
    /// Parses and resolves the arguments of `eddy test`.
    ///
    /// # Errors
    ///
    /// Returns an error if the arguments are not valid test options, or if they conflict.
    pub(crate) fn parse(
        arguments: impl IntoIterator<Item = OsString>,
        workbench: &Workbench,
    ) -> anyhow::Result<TestSpec> {
        let (config, _) = TestArgs::parse(arguments, workbench)?.into_parts();
        config.resolve(workbench).map_err(anyhow::Error::msg)
    }

    /// Returns the build that the session tests.
    ///
    /// # Errors
    ///
    /// Returns an error if the program could not be run at any time since the test was resolved.
    pub(crate) fn program(&self) -> anyhow::Result<Arc<Program>> {
        self.session
            .program(self.config.program(), &self.config.node_args)
    }

    /// Returns whether a node may have run another build than the one under test. If so, the command is canceled.
    pub(crate) fn has_lost_build(&self) -> bool {
        self.program()
            .is_ok_and(|program| program.build.locate().is_err())
    }

    /// Returns the faults that are available to a run of this test with these settings.
    pub(crate) fn faults_for(&self, settings: &Settings) -> Faults {
        available_faults(&self.common_faults, &self.workload, settings)
    }

    /// Returns a warning for each specified option that has no effect on this test.
    pub(crate) fn ineffective_options(&self) -> Vec<String> {
        let config = &self.config;
        let mut warnings: Vec<String> = config
            .workload_options
            .keys()
            .filter(|name| !has_option(&self.workload, name))
            .map(|name| format!("--{name} has no effect on this workload"))
            .collect();
        let has_quorums = self
            .workload
            .data_model()
            .is_some_and(DataModel::allows_redirects);
        let can_fail_over = has_quorums && self.settings.nodes.len() >= 3;
        if config.require_failover && !can_fail_over {
            warnings.push("--require-failover needs at least three nodes, and a workload such as lin-kv that may have a leader".to_owned());
        }
        let has_faults = !config.faults().is_empty() || config.swarm;
        if !has_faults && config.nemesis_interval() != config::DEFAULT_NEMESIS_INTERVAL {
            warnings.push("--nemesis-interval has no effect without --nemesis".to_owned());
        }
        let log_flags = [
            ("--log-stderr", config.log_stderr),
            ("--log-net-send", config.log_net_send),
            ("--log-net-recv", config.log_net_recv),
        ];
        for (name, is_set) in log_flags {
            if is_set && config.seeds.is_some() {
                warnings.push(format!(
                    "{name} has no effect on the seeds that pass; use --seed for one run"
                ));
            }
        }
        warnings
    }
}

impl TestConfig {
    /// Checks that the user has not set an interval for a nemesis that has none.
    ///
    /// # Errors
    ///
    /// Returns an error if `--nemesis-interval` is set, and the adversary is the only fault.
    pub(crate) fn check_interval(&self) -> Result<(), &'static str> {
        if self.adversary().is_some()
            && self.periodic_faults().is_empty()
            && self.nemesis_interval.is_some()
        {
            return Err(
                "--nemesis-interval has no effect on the adversary, which chooses its own times: leave it out",
            );
        }
        Ok(())
    }

    /// Fills in the defaults and validates the options.
    ///
    /// # Errors
    ///
    /// Returns an error if options conflict, the workload is unknown, or the file for `--nodes-file` cannot be read.
    pub(crate) fn resolve(self, workbench: &Workbench) -> Result<TestSpec, String> {
        let workload = workbench.workloads.find(self.workload())?;
        let nodes = node_names(&self)?;
        reject_typographic_dashes(&self.node_args)?;
        let latency = Latency::new(
            self.latency.unwrap_or(0),
            self.latency_dist.unwrap_or_default(),
        )?;
        let settings = self.workload_settings(&workload, nodes, latency);
        values::check_client_count(&settings)?;
        self.check_faults(&available_faults(&workbench.faults, &workload, &settings))?;
        self.check_adversary(&settings)?;
        self.check_crashes(&workload, &settings)?;
        workload.validate(&settings)?;
        let commands = match &self.schedule {
            Some(path) => Some(read_commands(path, &settings)?),
            None => None,
        };
        let spec = TestSpec {
            message_limit: None,
            outlasts_storms: false,
            looks_only_for_bugs: false,
            session: workbench.session.clone(),
            monitor: Monitor::default(),
            workload,
            common_faults: workbench.faults.clone(),
            settings,
            latency,
            commands,
            config: self,
            official_suites: Vec::new(),
            suite_tags: Vec::new(),
        };
        // The session keeps the build that it sees now. If there is none, a run reports that.
        let _ = spec.program();
        // `--shrunk TOKEN` replays a minimized run. Build a plan now, only to check that the token is valid.
        if spec.config.shrunk.is_some() {
            RunPlan::new(&spec, spec.config.first_seed())?;
        }
        Ok(spec)
    }

    /// Returns the workload's default settings, overridden by these options.
    fn workload_settings(
        &self,
        workload: &AnyWorkload,
        nodes: Vec<String>,
        latency: Latency,
    ) -> Settings {
        let defaults = Settings::with_unknown_nodes(&**workload);
        let mut settings = Settings {
            rate: self.rate.unwrap_or(defaults.rate),
            latency: latency.mean(),
            time_limit: self
                .time_limit
                .map_or(defaults.time_limit, Duration::from_secs),
            availability: self.availability,
            nodes,
            ..defaults
        };
        for option in workload.options() {
            if let Some(value) = self.workload_options.get(&*option.name) {
                settings.options.set(option.name, value);
            }
        }
        settings.rate = workload.derived_rate(&settings).unwrap_or(settings.rate);
        settings.concurrency = match self.concurrency {
            Some(Concurrency { count, per_node }) if per_node => count * settings.nodes.len(),
            Some(Concurrency { count, .. }) => count,
            None => workload.default_concurrency(&settings),
        };
        settings
    }

    /// If the test uses the *adversary*, checks that there is at least one client per node. The adversary is a nemesis
    /// that watches the run to choose its faults. It also uses the clients to send requests of its own.
    fn check_adversary(&self, settings: &Settings) -> Result<(), String> {
        let clients = settings.concurrency;
        let nodes = settings.nodes.len();
        if self.adversary().is_some() && clients < nodes {
            return Err(format!(
                "--nemesis adversary needs a client for each node, but --concurrency is {clients} with {nodes} nodes \
                 (try --concurrency 1n)"
            ));
        }
        Ok(())
    }

    /// Checks that `--crashes` has enough nodes, a client for each, and writes to aim at.
    fn check_crashes(&self, workload: &AnyWorkload, settings: &Settings) -> Result<(), String> {
        let Some(crashes) = self.crashes else {
            return Ok(());
        };
        let clients = settings.concurrency;
        let nodes = settings.nodes.len();
        if workload
            .probe(Access::Write(0, 1), &settings.nodes[0], settings)
            .is_empty()
        {
            return Err(format!(
                "--crashes needs a workload with writes, and {} has none: use --swarm --nemesis kill to crash its nodes",
                workload.name()
            ));
        }
        if crashes > nodes as u64 {
            return Err(format!(
                "--crashes {crashes} is impossible with {}: expected at most {nodes}, or a higher --node-count",
                counted(nodes, "node")
            ));
        }
        if clients < nodes {
            return Err(format!(
                "--crashes needs a client for each node, but --concurrency is {clients} with {nodes} nodes \
                 (try --concurrency 2n)"
            ));
        }
        Ok(())
    }

    /// Checks that the requested faults exist and can be injected.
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

/// Returns the common faults and the workload's own. The latter fit only a cluster with these `settings`.
fn available_faults(common: &Faults, workload: &AnyWorkload, settings: &Settings) -> Faults {
    let mut faults = common.clone();
    for fault in workload.faults(settings) {
        faults.add(fault);
    }
    faults
}

/// Returns whether a workload declares the option `name`.
pub(crate) fn has_option(workload: &AnyWorkload, name: &str) -> bool {
    workload.options().iter().any(|option| option.name == name)
}

/// Reads the timed commands in a `--schedule` file.
fn read_commands(path: &Path, settings: &Settings) -> Result<steering::Schedule, String> {
    let with_path = |problem: String| format!("--schedule {}: {problem}", path.display());
    let text = read_text(path).map_err(|error| with_path(format!("{error:#}")))?;
    steering::Schedule::parse(&text, &settings.nodes).map_err(with_path)
}

#[cfg(test)]
mod tests {
    use super::*;

    impl TestSpec {
        /// Parses options that are separated by spaces.
        pub(crate) fn example(options: &str) -> anyhow::Result<TestSpec> {
            let words = options.split_whitespace().map(Into::into);
            TestSpec::parse(words, &Workbench::new())
        }
    }

    fn spec(arguments: &str) -> Result<TestSpec, String> {
        TestSpec::example(&format!("-w echo {arguments}")).map_err(|error| error.to_string())
    }

    #[test]
    fn node_names_come_from_the_options_or_default_to_n1_through_n5() {
        for (arguments, nodes) in [
            ("", "n1 n2 n3 n4 n5"),
            ("--node-count 2", "n0 n1"),
            ("-n a --node b", "a b"),
            ("-n 5", "5"),
            ("--nodes a,b -n d", "a b d"),
            ("--nodes a,b --node-count 1", "n0"),
        ] {
            assert_eq!(spec(arguments).unwrap().settings.nodes.join(" "), nodes);
        }
    }

    #[test]
    fn rate_and_clients_follow_the_options_of_an_open_loop_workload() {
        let settings = |options: &str| spec(&format!("-w jobs {options}")).unwrap().settings;
        for (options, rate) in [("", 465.0), ("--load 1.4", 929.0), ("--rate 0", 0.0)] {
            let settings = settings(options);
            assert_eq!(settings.rate, rate, "{options}");
            // The first of five nodes gets 80% of the jobs, and each can occupy a client for 10 s.
            assert!(settings.concurrency as f64 / 5.0 > 0.8 * rate * 10.0);
        }
        assert_eq!(settings("--node-count 100").concurrency, 100_000);
        assert_eq!(settings("--concurrency 2n").concurrency, 10);
    }

    #[test]
    fn ineffective_options_are_reported() {
        for (arguments, expected) in [
            ("--topology line", Some("--topology")),
            ("--topology line -w broadcast", None),
            ("--nemesis-interval 3", Some("--nemesis-interval")),
            ("--nemesis-interval 3 --nemesis partition", None),
            ("--log-stderr --seeds 3", Some("--log-stderr")),
            ("--log-stderr", None),
        ] {
            let warnings = spec(arguments).unwrap().ineffective_options();
            let name = warnings.first().and_then(|text| text.split(' ').next());
            assert_eq!(name, expected, "{arguments}");
        }
    }

    #[test]
    fn boolean_flags_accept_explicit_values() {
        for (arguments, expected) in [
            ("", false),
            ("--log-stderr", true),
            ("--log-stderr=true", true),
            ("--log-stderr=false", false),
        ] {
            let spec = spec(arguments).unwrap();
            assert_eq!(spec.config.log_stderr, expected, "{arguments}");
        }
    }

    #[test]
    fn concurrency_with_n_suffix_is_per_node() {
        for (arguments, clients) in [
            ("--node-count 3", 3),
            ("--concurrency 4n", 20),
            ("--concurrency 7", 7),
            ("-w lin-kv", 10),
        ] {
            assert_eq!(spec(arguments).unwrap().settings.concurrency, clients);
        }
    }

    #[test]
    fn invalid_values_are_rejected_with_a_hint() {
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
            ("--rate -1", "operations per second"),
            ("--rate 1/2", "operations per second"),
            ("--time-limit 0", "positive"),
            ("--nemesis storm", "there are partition"),
            ("--workload lin-mutex", "broadcast, echo"),
            ("--availability 2", "availability"),
            ("--latency-dist uniform", "needs a --latency"),
            ("--frobnicate", "--frobnicate"),
        ] {
            let error = spec(arguments).map(|_| ()).expect_err(arguments);
            assert!(error.contains(expected), "{arguments}: {error}");
        }
    }

    #[test]
    fn schedule_may_begin_with_a_byte_order_mark() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "\u{feff}{\"at\":1,\"do\":\"heal\"}").unwrap();
        let spec = spec(&format!("--schedule {}", file.path().display())).unwrap();
        assert_eq!(spec.commands.unwrap().len(), 1);
    }

    #[test]
    fn arguments_after_double_dash_are_passed_to_the_node() {
        let spec = spec("--nemesis-interval 1/2 -- --profile swift").unwrap();
        assert_eq!(spec.config.node_args, ["--profile", "swift"]);
        assert_eq!(spec.config.nemesis_interval(), Duration::from_millis(500));
    }
}
