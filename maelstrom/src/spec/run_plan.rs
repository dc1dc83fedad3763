//! Plans one run of a test from the test's options, a seed and an optional [`Reduction`].
//!
//! A reduction describes a smaller version of a failing run. `--shrink` finds a reduction and prints it as a short
//! string, its *token*. `--shrunk TOKEN` replays the reduced run, and `config.shrunk` then holds the reduction.
//!
//! A *swarm* (`--swarm`) is a test in which each seed also chooses the cluster, the load and the faults.
//!
//! A run is either stored on disk or kept in memory. Both kinds start from [`RunPlan::runner_plan`], so they behave
//! identically.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::{Error, Result};
use rustix::io::Errno;

use super::SuiteTag;
use super::{ENDLESS_TIME_LIMIT, TestSpec};
use crate::nemesis::{Adversary, Fault, Nemesis, Schedule};
use crate::net::{InFlight, Latency};
use crate::seed::Seed;
use crate::simulation::{Configuration, FaultKind, Outage, Reduction, Run};
use crate::steering;
use crate::suite::Suite;
use crate::workload::Settings;
use eddy_harness::generator::PinnedOperation;
use eddy_harness::host::{Host, Interrupted, ProcessHost, scratch_directory};
use eddy_harness::observer::NoopObserver;
use eddy_harness::phases::{Plan, StormPolicy};
use eddy_harness::text::counted;
use eddy_supervised_host::{CannotSimulate, SupervisedHost};

/// In a real-time run, nodes report their state only if the workload has at most this many operations per second. At
/// higher rates, reporting would distort the latencies.
const MAX_RATE_FOR_STATE_REPORTING: f64 = 20.0;

/// The parameters of one run of a test.
pub struct RunPlan<'a> {
    pub test: &'a TestSpec,
    pub seed: Seed,
    pub settings: Settings,
    pub latency: Latency,
    /// The length of the period without faults at the end of the run.
    fault_free_tail: Duration,
    /// The timed requests and faults from the test's schedule file, if it has one.
    commands: Option<steering::Schedule>,
    /// The configuration that was sampled from the seed, if the test is a swarm.
    swarm_sample: Option<Configuration>,
}

impl TestSpec {
    /// Returns a copy of this test with `reduction` applied.
    pub fn reduced(&self, reduction: &Reduction) -> TestSpec {
        let mut reduced = self.clone();
        reduced.config.shrunk = Some(reduction.clone());
        reduced
    }

    /// Simulates and checks the run for `seed`, without storing it. A node crash is not an error; [`Run::failure`]
    /// reports it.
    ///
    /// # Errors
    ///
    /// Returns an error if the user interrupts the run, the program cannot be simulated, or the workload cannot run
    /// with the test's reduction.
    pub fn simulate(&self, seed: Seed) -> Result<Run> {
        let run_plan = RunPlan::new(self, seed).map_err(Error::msg)?;
        run_plan.simulate(run_plan.runner_plan())
    }

    /// Like [`TestSpec::simulate`], but an interrupted run is no error if it has already shown a bug.
    pub fn simulate_for_verdict(&self, seed: Seed) -> Result<Run> {
        let run_plan = RunPlan::new(self, seed).map_err(Error::msg)?;
        run_plan
            .run_in_memory(run_plan.runner_plan(), run_plan.supervised_host(None)?)
            .keep_proven_bug()
            .error_if_fatal(is_fatal_to_all_runs)
    }
}

impl RunPlan<'_> {
    /// Plans the run of `test` with `seed`.
    ///
    /// # Errors
    ///
    /// Returns an error if the test's reduction is incompatible with the workload or the timed commands.
    pub fn new(test: &TestSpec, seed: Seed) -> Result<RunPlan<'_>, String> {
        let mut run_plan = RunPlan {
            test,
            seed,
            settings: test.settings.clone(),
            latency: test.latency,
            fault_free_tail: Duration::ZERO,
            commands: test.commands.clone(),
            swarm_sample: None,
        };
        if test.config.swarm {
            let swarm_sample = test.swarm().sample(seed);
            run_plan.fault_free_tail = swarm_sample.fault_free_tail();
            run_plan.latency = swarm_sample.latency();
            run_plan.settings = Settings {
                latency: run_plan.latency.mean(),
                ..test.settings_for_cluster(swarm_sample.nodes, swarm_sample.clients_per_node())
            };
            // In some samples, the only requests come from the adversary, a nemesis that also acts as a client.
            if swarm_sample.has_adversary() && swarm_sample.rate() == 0.0 {
                run_plan.settings.rate = 0.0;
            }
            run_plan.swarm_sample = Some(swarm_sample);
        }
        if let Some(reduction) = &test.config.shrunk {
            run_plan
                .apply_reduction(reduction)
                .map_err(|problem| format!("--shrunk {reduction}: {problem}"))?;
        }
        Ok(run_plan)
    }

    fn apply_reduction(&mut self, reduction: &Reduction) -> Result<(), String> {
        // Lower the node count, the client count and the time limit to the reduction's values.
        reduction.bound(&mut self.settings, &mut self.fault_free_tail);
        if let Some(commands) = self.commands.take() {
            let kept_commands = reduction.kept_commands(commands);
            kept_commands
                .iter()
                .try_for_each(|scheduled| scheduled.command.validate(&self.settings.nodes))?;
            self.commands = Some(steering::Schedule::exact(kept_commands));
        }
        self.test.workload.validate(&self.settings)?;
        reduction
            .pinned
            .iter()
            .try_for_each(|operation| self.validate_pinned_operation(operation))
    }

    /// Checks that the workload supports a pinned operation. A *pinned* operation is not generated by the workload.
    /// Instead, the reduction specifies the operation, its time and its client thread.
    ///
    /// A reduction comes from the command line, so it can contain any value. This check is needed because the
    /// workload's client panics on values that the workload never generates.
    fn validate_pinned_operation(&self, operation: &PinnedOperation) -> Result<(), String> {
        let (workload, invocation) = (&self.test.workload, operation.invocation());
        let invoke = AssertUnwindSafe(|| workload.client(&self.settings).invoke(&invocation));
        if workload.functions().contains(&&*invocation.f) && catch_unwind(invoke).is_ok() {
            return Ok(());
        }
        Err(format!(
            "`{operation}` is not an operation of {}: expected the token of a replay command, unchanged",
            workload.name()
        ))
    }

    /// Returns the plan that the runner executes. Message recording is turned off in this plan.
    pub fn runner_plan(&self) -> Plan {
        let TestSpec {
            config, workload, ..
        } = self.test;
        let mut plan = Plan {
            latency: self.latency,
            fault_free_tail: self.fault_free_tail,
            // In a swarm, this lets the network deliver messages in any order.
            in_flight: self.swarm_sample.is_some().then(InFlight::default),
            nemesis: Nemesis::new(self.schedules()),
            steering: self
                .commands
                .clone()
                .map(|commands| Box::new(commands) as _),
            services: config.services(),
            // In a swarm, a lost value is a bug but a late value is not. If a value is missing from the final reads,
            // the run must therefore wait to see whether it still arrives.
            is_patient: self.swarm_sample.is_some(),
            storms: if self.test.outlasts_storms {
                StormPolicy::Warn
            } else {
                StormPolicy::Abort
            },
            outages: if config.require_failover {
                Outage::with_each_minority(self.outages())
            } else {
                self.outages()
            },
            requires_failover: config.require_failover,
            ..Plan::new(workload.clone(), self.settings.clone(), self.seed)
        };
        if let Some(timeout) = config.init_timeout {
            plan.init_timeout = timeout;
        }
        if let Some(reduction) = &config.shrunk {
            // Skip the operations and faults that the reduction omits.
            reduction.filter(&mut plan);
        }
        plan
    }

    /// Returns the runner's plan without the convergence check. This suits a replay that needs only the history and the
    /// messages.
    pub fn replay_plan(&self) -> Plan {
        Plan {
            checks_convergence: false,
            ..self.runner_plan()
        }
    }

    /// Returns the *outages*, the faults that are injected into the idle cluster after the run. Outages are limited to
    /// the kinds of faults that the nodes must already tolerate in this test.
    fn outages(&self) -> Vec<Outage> {
        // The final partition heals as soon as the load ends, so a node that sends each update only once, but after a
        // delay, gets its last update through. A partition without any later write exposes such a node.
        if self.test.config.is_simulated() && self.test.seed_that_ends_split() == Some(self.seed) {
            return vec![Outage::Partition(self.test.config.nemesis_interval())];
        }
        let kinds = self.test.swarm_fault_kinds();
        let has_adversary = self.test.config.adversary().is_some();
        if self.swarm_sample.is_none() || (kinds.is_empty() && !has_adversary) {
            return Vec::new();
        }
        Outage::sample(
            self.seed,
            has_adversary || kinds.contains(&FaultKind::Partition),
            kinds.contains(&FaultKind::Kill),
        )
    }

    /// Simulates a plan from [`runner_plan`](RunPlan::runner_plan) in memory, as [`TestSpec::simulate`] does.
    pub fn simulate(&self, plan: Plan) -> Result<Run> {
        self.run_in_memory(plan, self.supervised_host(None)?)
            .error_if_fatal(is_fatal_to_all_runs)
    }

    /// Performs `plan` in real time without storing it. Setting `is_canceled` to true has the same effect as Ctrl-C.
    pub fn run_in_real_time(&self, plan: Plan, is_canceled: Arc<AtomicBool>) -> Result<Run> {
        let scratch = scratch_directory()?;
        let host = self.process_host(&scratch.path().join("node-logs"))?;
        self.run_in_memory(plan, host.cancel_on(is_canceled))
            .error_if_fatal(is_fatal_to_all_runs)
    }

    fn run_in_memory(&self, mut plan: Plan, host: impl Host) -> Run {
        plan.keeps_states = true;
        Run::perform_with(plan, host, self.summary(), |plan, host| {
            self.test.monitor.run(plan, host, &mut NoopObserver)
        })
    }

    /// Returns the host that runs the nodes in virtual time. The host writes the nodes' logs to `log_dir`, if it is
    /// given.
    pub fn supervised_host(&self, log_dir: Option<&Path>) -> Result<SupervisedHost> {
        let config = &self.test.config;
        let seed = config
            .shrunk
            .as_ref()
            .map_or(self.seed, |reduction| reduction.seed_of_nodes(self.seed));
        let host = SupervisedHost::new(config.command()?, &self.settings.nodes, log_dir, seed)?;
        Ok(host
            .preempt(config.preempt)
            .limit_messages(self.test.message_limit))
    }

    /// Returns the host that runs the nodes in real time.
    pub fn process_host(&self, log_dir: &Path) -> Result<ProcessHost> {
        let host = ProcessHost::new(self.test.config.command()?, &self.settings.nodes, log_dir)?;
        Ok(host.watch_states(self.settings.rate <= MAX_RATE_FOR_STATE_REPORTING))
    }

    /// Returns the official suites that this run matches. An *official suite* is one of Fly.io's challenges, with its
    /// options and its limits on the metrics. The list is empty for a swarm run or a reduced run, because such runs
    /// deviate from the test's options.
    pub fn official_suites(&self) -> &[Suite] {
        if self.deviates_from_options() {
            &[]
        } else {
            &self.test.official_suites
        }
    }

    /// Returns the suites to store with this run. Like [`RunPlan::official_suites`], the list is empty for a swarm run
    /// or a reduced run.
    pub fn suite_tags(&self) -> &[SuiteTag] {
        if self.deviates_from_options() {
            &[]
        } else {
            &self.test.suite_tags
        }
    }

    fn deviates_from_options(&self) -> bool {
        self.swarm_sample.is_some() || self.test.config.shrunk.is_some()
    }

    /// Returns the fault schedules.
    ///
    /// In a swarm, each seed selects a random subset of the requested faults. This applies only to the faults that
    /// `FaultKind` lists. Any other periodic fault that the user requested is injected in every run.
    pub(super) fn schedules(&self) -> Vec<Schedule> {
        let TestSpec { config, faults, .. } = self.test;
        let mut periodic_fault_names = config.periodic_faults();
        if self.swarm_sample.is_some() {
            periodic_fault_names
                .retain(|name| FaultKind::ALL.iter().all(|kind| kind.option_name() != name));
        }
        let adversary = config.adversary().filter(|_| self.swarm_sample.is_none());
        let periodic_schedules = periodic_fault_names
            .iter()
            .map(|name| faults.find(name).expect("the test's faults exist"))
            .map(|spec| spec.schedule(config.nemesis_interval()));
        adversary
            .map(Adversary::always)
            .into_iter()
            .chain(periodic_schedules)
            .chain(self.swarm_sample.iter().flat_map(Configuration::schedules))
            .collect()
    }

    /// Returns a one-line description of the run's parameters, except for the seed.
    pub fn summary(&self) -> String {
        let (config, settings) = (&self.test.config, &self.settings);
        let duration = if self.test.settings.time_limit == ENDLESS_TIME_LIMIT {
            "until it was ended".to_owned()
        } else {
            format!("for {} s", settings.time_limit.as_secs_f64())
        };
        let has_adversary = match &self.swarm_sample {
            Some(sample) => sample.has_adversary(),
            None => config.adversary().is_some(),
        };
        let load = if has_adversary && settings.rate == 0.0 {
            "only the adversary's requests".to_owned()
        } else {
            format!("{} op/s", settings.rate)
        };
        let default_note = if config.workload.is_none() {
            " (the default workload; -w names another)"
        } else {
            ""
        };
        let simulation_note = match &config.shrunk {
            Some(_) => ", simulated, shrunk",
            None if config.is_simulated() => ", simulated",
            None => "",
        };
        let preemption_note = if config.preempt {
            ", with preemption"
        } else {
            ""
        };
        format!(
            "{}{default_note}, {}, {}, {load} {duration}, latency {}, {}{simulation_note}{preemption_note}",
            self.test.workload.name(),
            counted(settings.nodes.len(), "node"),
            counted(settings.concurrency, "client"),
            self.latency,
            self.fault_descriptions().join(", ")
        )
    }

    /// Returns the names of the faults. In a swarm, each name includes the sampled severity and timing.
    pub fn fault_names(&self) -> Vec<String> {
        if self.swarm_sample.is_some() {
            self.schedules().iter().map(Schedule::to_string).collect()
        } else {
            self.test.config.faults()
        }
    }

    /// Describes the run's faults and its timed commands.
    fn fault_descriptions(&self) -> Vec<String> {
        let config = &self.test.config;
        let mut fault_descriptions = self.fault_names();
        if self.swarm_sample.is_none() {
            fault_descriptions = config.periodic_faults();
            if let Some(last) = fault_descriptions.last_mut() {
                *last += &format!(" every {:?}", config.nemesis_interval());
            }
            fault_descriptions.extend(config.adversary().map(|adversary| adversary.name()));
        }
        match (&config.schedule, &self.commands) {
            (Some(file), Some(commands)) => {
                let count = counted(commands.len(), "command");
                fault_descriptions.push(format!("{count} of {}", file.display()));
            }
            (Some(_), None) => fault_descriptions.push("commands by hand".to_owned()),
            (None, _) => {}
        }
        if fault_descriptions.is_empty() {
            fault_descriptions.push("no faults".to_owned());
        }
        fault_descriptions
    }
}

/// Returns whether a failure makes further runs pointless. That is the case if the user interrupted the test, the
/// program cannot be simulated, or the machine has run out of resources.
pub fn is_fatal_to_all_runs(failure: &Error) -> bool {
    let resource_errors = [Errno::MFILE, Errno::NFILE, Errno::NOSPC, Errno::AGAIN];
    let lacks_resources = failure
        .chain()
        .filter_map(|cause| Errno::from_io_error(cause.downcast_ref()?))
        .any(|errno| resource_errors.contains(&errno));
    failure.is::<Interrupted>() || failure.is::<CannotSimulate>() || lacks_resources
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Workbench;

    fn parse_spec(options: &str) -> Result<TestSpec> {
        let words = ["--bin", "node"].into_iter().chain(options.split(' '));
        TestSpec::parse(words.map(Into::into), &Workbench::new())
    }

    #[test]
    fn swarm_samples_vary_within_the_option_bounds() {
        let test =
            parse_spec("-w lin-kv --swarm --node-count 4 --concurrency 4n --latency 20 --nemesis loss,latency-spike")
                .unwrap();
        let (mut cluster_sizes, mut clients_per_node) = (BTreeSet::new(), BTreeSet::new());
        let mut faults = BTreeSet::new();
        for seed in 0..50 {
            let run_plan = RunPlan::new(&test, Seed(seed)).unwrap();
            clients_per_node.insert(run_plan.settings.concurrency / run_plan.settings.nodes.len());
            assert!(run_plan.latency.mean() <= Duration::from_millis(20));
            cluster_sizes.insert(run_plan.settings.nodes.len());
            let first_word = |text: &String| text.split(' ').next().unwrap().to_owned();
            faults.insert(
                run_plan
                    .fault_descriptions()
                    .iter()
                    .map(first_word)
                    .collect::<Vec<_>>()
                    .join(" "),
            );
        }
        assert_eq!(cluster_sizes, (2..=4).collect());
        assert_eq!(Vec::from_iter(clients_per_node), [2, 4]);
        // `loss` is a `FaultKind`, so only some seeds select it. `latency-spike` is not, so every run has that fault.
        // Its description starts with the word "latency".
        assert_eq!(Vec::from_iter(faults), ["latency", "latency loss"]);
    }

    #[test]
    fn outages_occur_only_in_a_swarm_and_match_its_faults() {
        let outages = |options: &str| -> Vec<Outage> {
            let test = parse_spec(&format!("-w g-set {options}")).unwrap();
            let outages_for_seed = |seed| RunPlan::new(&test, Seed(seed)).unwrap().outages();
            (1..=60).flat_map(outages_for_seed).collect()
        };
        assert_eq!(outages("--nemesis partition"), []);
        // Only every fourth seed has outages, so 15 of the 60 seeds do.
        assert_eq!(outages("--swarm --nemesis delay"), [Outage::Lag; 15]);
        // The adversary only partitions the network, so `Outage::Restart` must not occur. `Outage::Crash` may occur,
        // because crashed nodes never return, which looks like a partition to the other nodes.
        let adversary_outages = outages("--swarm --nemesis adversary");
        assert!(adversary_outages.contains(&Outage::Crash));
        assert!(!adversary_outages.contains(&Outage::Restart));
        assert!(outages("--swarm --nemesis kill").contains(&Outage::Restart));
    }

    #[test]
    fn summary_says_when_only_the_adversary_sends_requests() {
        let test =
            parse_spec("-w lin-kv --simulate --swarm --nemesis adversary --rate 10").unwrap();
        let summaries: Vec<String> = (1..=20)
            .map(|seed| RunPlan::new(&test, Seed(seed)).unwrap().summary())
            .collect();
        let count = |text: &str| summaries.iter().filter(|line| line.contains(text)).count();
        let adversary_only_count = count(", only the adversary's requests for ");
        assert!((1..20).contains(&adversary_only_count), "{summaries:#?}");
        assert_eq!(adversary_only_count + count(", 10 op/s for "), 20);
    }

    #[test]
    fn every_swarm_fault_kind_is_accepted_by_nemesis_option() {
        for kind in FaultKind::ALL {
            let test = parse_spec(&format!(
                "-w echo --simulate --swarm --nemesis {}",
                kind.option_name()
            ));
            assert_eq!(test.unwrap().swarm_fault_kinds(), [kind]);
        }
    }

    #[test]
    fn pinned_operation_from_another_workload_is_rejected() {
        let test = parse_spec("-w lin-kv --seed 1").unwrap();
        let problem =
            |token: &str| RunPlan::new(&test.reduced(&token.parse().unwrap()), Seed(1)).err();
        // The part of a token after `;` is a pinned operation, in the form `TIME_MS THREAD FUNCTION VALUE`.
        assert_eq!(problem("0;10 0 write [0 5]"), None);
        for token in ["0;10 0 add [0 5]", "0;10 0 write 5"] {
            assert!(
                problem(token)
                    .unwrap()
                    .contains("is not an operation of lin-kv")
            );
        }
    }

    #[test]
    fn reduction_incompatible_with_workload_is_rejected() {
        // In the token, `c5` limits the run to five clients. With three nodes, lin-kv requires the client count to be a
        // multiple of six.
        let problem = parse_spec("-w lin-kv --node-count 3 --seed 1 --shrunk 0,c5").unwrap_err();
        assert!(
            problem
                .to_string()
                .starts_with("--shrunk 0,c5: lin-kv needs")
        );
    }
}
