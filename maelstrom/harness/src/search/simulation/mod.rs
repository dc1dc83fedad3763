//! Runs tests in virtual time. A simulation uses the same nodes, network, workloads, nemesis and checkers as a
//! real-time test.
//!
//! ```
//! use eddy_harness::simulation::{Load, Simulation, for_each_seed, ms, secs};
//! use eddy_harness::workload::Echo as EchoWorkload;
//! use eddy_harness::net::Latency;
//! # use glomers::prelude::*;
//! # #[derive(Deserialize)]
//! # #[serde(rename_all = "snake_case")]
//! # enum Request { Echo { echo: Value } }
//! # #[derive(Serialize)]
//! # #[serde(tag = "type", rename_all = "snake_case")]
//! # enum Reply { EchoOk { echo: Value } }
//! # #[derive(Clone)]
//! # struct Echo;
//! # impl Node for Echo {
//! #     type Request = Request;
//! #     type Reply = Reply;
//! #     async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
//! #         Ok(Reply::EchoOk { echo })
//! #     }
//! # }
//! for_each_seed(|seed| {
//!     let run = Simulation::new(seed)
//!         .nodes(3, |_: &Context| Echo)
//!         .latency(Latency::exponential(ms(100)))
//!         .run(Load::of(EchoWorkload).rate(50.0).time_limit(secs(5)));
//!     run.assert_valid();
//! });
//! ```

#![expect(clippy::print_stderr, reason = "the test harness captures it")]

mod closure;
mod control;
mod delta_debug;
mod difference;
mod env;
mod excerpt;
mod explain;
pub mod explore;
mod fault_kind;
mod load;
mod parallel;
mod reduction;
mod run;
mod same_failure;
mod scenario;
mod script;
mod seeds;
mod shard;
mod shrink;
mod smaller_attack;
mod swarm;
mod tally;
#[cfg(unix)]
mod test;
mod watchdog;

use std::cell::RefCell;
use std::fmt;
use std::future::Future;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use anyhow::Result;
use glomers::{Context, IntoNode};

#[doc(inline)]
pub use crate::analysis::run::Run;
pub use crate::run::phases::{Failover, Outage, Recovery};
pub use crate::run::warning::{RecoveryStatus, Warning, WarningKind};
pub use control::NetworkControl;
#[doc(hidden)]
pub use explain::explain;
pub use explain::story;
pub use fault_kind::FaultKind;
pub use load::Load;
pub use seeds::{for_each_seed, for_seeds};
pub use shrink::shrink;
pub use swarm::{ADVERSARY_LATENCY_MAX, Configuration, Swarm};
pub use tally::Totals;

#[doc(hidden)]
pub use {
    crate::tools::decisions::Kept,
    difference::first_differing_message,
    parallel::find_on_all_cores,
    reduction::Reduction,
    same_failure::is_same_failure,
    seeds::select_seeds,
    shard::{Shard, ShardResult},
    shrink::{Shrunk, shrink_budget, shrink_replays, shrink_with_reference},
};

use crate::analysis::run::PendingRun;
use crate::cluster::host::{Host, NodeFactory, SimulatedHost};
use crate::cluster::nemesis::{Nemesis, Schedule};
use crate::cluster::net::{Faults, InFlight, Latency, Recording};
use crate::cluster::service::ServiceOptions;
use crate::cluster::steering;
use crate::run::observer::NoopObserver;
use crate::run::phases::{self, Outcome, Plan, StormPolicy};
use crate::run::workload::Settings;
use crate::tools::seed::Seed;
use crate::tools::text::counted;

use explore::Order;
use script::Script;

/// Returns a duration of `count` milliseconds.
pub const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns a duration of `count` seconds.
pub const fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

type FaultScript = Box<dyn FnOnce(NetworkControl) -> std::pin::Pin<Box<dyn Future<Output = ()>>>>;

/// A test that runs Rust nodes in virtual time. The workload and its settings, together called the [`Load`], are passed
/// to [`run`](Simulation::run).
pub type Simulation = Builder<()>;

/// A test whose workload is chosen at construction. It can either run Rust nodes in virtual time, or run an arbitrary
/// program in real time.
#[cfg(unix)]
pub type Test = Builder<Load>;

/// Describes one run: its seed, its nodes, its network and its faults.
///
/// Use this type through one of its two aliases, which have the same options. A [`Test`] takes its load (the workload
/// and its settings) when it is constructed, and reports errors through a `Result`. A [`Simulation`] takes its load as
/// an argument to `run`, and panics on errors. Use `Simulation` to run several loads on the same cluster configuration.
#[must_use = "a test does nothing until it runs"]
#[cfg_attr(
    not(unix),
    allow(dead_code, reason = "only a `Test` reads `load` and `program`")
)]
pub struct Builder<L> {
    load: L,
    seed: Seed,
    node_count: usize,
    node_factory: Option<NodeFactory>,
    /// The program and its arguments, if the nodes run as processes.
    program: Option<(PathBuf, Vec<String>)>,
    latency: Latency,
    /// If this is `Some`, messages can be delivered in any order. The value is a handle for listing and controlling the
    /// messages in transit.
    in_flight: Option<InFlight>,
    /// The network faults that are in effect. The async functions in `fault_scripts` can change them during the run.
    faults: Rc<RefCell<Faults>>,
    fault_schedules: Vec<Schedule>,
    /// Individual requests and faults, each with the time at which it happens.
    commands: Option<steering::Schedule>,
    additions: steering::Additions,
    services: ServiceOptions,
    fault_scripts: Vec<FaultScript>,
    recording: Recording,
    watches_states: bool,
    checks_convergence: bool,
    outages: Vec<Outage>,
    requires_failover: bool,
    verbose: bool,
    notes: Vec<String>,
    /// The parts of the run to keep. This field is set during *shrinking*, which cuts a failing run down to a smaller
    /// example.
    reduction: Reduction,
    /// The order in which events must happen. This is `Some` only during an *exhaustive search*, which tries every
    /// possible order.
    order: Option<Order>,
    /// A fixed list of operations for the clients. This is `Some` only if an exhaustive search controls the start of
    /// each operation.
    client_script: Option<Script>,
}

impl Simulation {
    /// Creates a simulation with no nodes, latency or faults.
    pub fn new(seed: impl Into<Seed>) -> Simulation {
        Builder::with_load(()).seed(seed)
    }

    /// Simulates the run and checks it. If the environment variable `EDDY_SEED` is set (to replay one seed), this
    /// method first prints a one-line description of the run.
    ///
    /// # Panics
    ///
    /// Panics if no nodes were given, or if the workload cannot run with these settings.
    pub fn run(mut self, load: Load) -> Run {
        match self.order.take() {
            Some(order) => explore::run_schedule(self, load, &order),
            None => self.simulate(load),
        }
    }
}

impl<L> Builder<L> {
    fn with_load(load: L) -> Self {
        Builder {
            load,
            seed: Seed(0),
            program: None,
            node_count: 0,
            node_factory: None,
            latency: Latency::constant(Duration::ZERO),
            in_flight: None,
            faults: Rc::default(),
            fault_schedules: Vec::new(),
            commands: None,
            additions: steering::Additions::default(),
            services: ServiceOptions::default(),
            fault_scripts: Vec::new(),
            recording: Recording::First(0),
            watches_states: false,
            checks_convergence: false,
            outages: Vec::new(),
            requires_failover: false,
            verbose: std::env::var_os("EDDY_VERBOSE").is_some(),
            notes: Vec::new(),
            reduction: Reduction::default(),
            order: None,
            client_script: None,
        }
    }

    /// Sets the number of nodes and the function that creates them. Nodes are named `n0`, `n1` and so on.
    pub fn nodes<M: IntoNode + 'static>(
        self,
        count: usize,
        make_node: impl Fn(&Context) -> M + Clone + 'static,
    ) -> Self {
        self.node_count(count).simulated(make_node)
    }

    /// Sets the number of nodes.
    pub fn node_count(self, node_count: usize) -> Self {
        Self { node_count, ..self }
    }

    /// Sets the function that creates the nodes. The nodes then run inside this process, in virtual time.
    pub fn simulated<M: IntoNode + 'static>(
        mut self,
        make_node: impl Fn(&Context) -> M + Clone + 'static,
    ) -> Self {
        self.node_factory = Some(NodeFactory::new(make_node));
        self.program = None;
        self
    }

    /// Sets the seed of all random choices.
    pub fn seed(mut self, seed: impl Into<Seed>) -> Self {
        self.seed = seed.into();
        self
    }

    /// Sets the latency of messages between servers (nodes and built-in services). A `Duration` converts into a
    /// constant latency:
    ///
    /// ```
    /// use eddy_harness::net::Latency;
    /// use eddy_harness::simulation::{Simulation, ms};
    ///
    /// let constant = Simulation::new(1).latency(ms(5).into());
    /// let random = Simulation::new(1).latency(Latency::exponential(ms(5)));
    /// ```
    // With `impl Into<Latency>`, a caller that passes `x.into()` would no longer compile.
    pub fn latency(self, latency: Latency) -> Self {
        Self { latency, ..self }
    }

    /// Delivers messages between servers independently of each other, so that they can arrive in any order.
    ///
    /// By default, the network behaves like Maelstrom's, where a slow message can hold up other messages. That keeps
    /// metrics comparable with Maelstrom's, but rules out many delivery orders.
    pub fn reordering(self) -> Self {
        self.in_flight(InFlight::default())
    }

    /// Like [`reordering`](Self::reordering), but the caller can list and control the messages in transit through the
    /// `in_flight` handle.
    fn in_flight(self, in_flight: InFlight) -> Self {
        let in_flight = Some(in_flight);
        Self { in_flight, ..self }
    }

    /// Adds a fault. `schedule` specifies both the fault and its timing. This method may be called several times.
    pub fn nemesis(mut self, schedule: Schedule) -> Self {
        self.fault_schedules.push(schedule);
        self
    }

    /// Sets the commands to execute during the run. Each command sends one request or injects one fault at a given
    /// time. For example, the commands may be a recording of an interactive session.
    pub fn commands(self, commands: steering::Schedule) -> Self {
        let commands = Some(commands);
        Self { commands, ..self }
    }

    /// Adds commands that change only what follows them. Shrinking does not remove them.
    #[doc(hidden)]
    pub fn additions(self, additions: steering::Additions) -> Self {
        Self { additions, ..self }
    }

    /// Configures the built-in services, for example whether the replicas of `lww-kv` converge.
    pub fn services(self, services: ServiceOptions) -> Self {
        Self { services, ..self }
    }

    /// Adds a *fault script*, an async function that injects faults through a `NetworkControl`. The script runs
    /// concurrently with the nodes, in virtual time.
    pub fn script<F: Future<Output = ()> + 'static>(
        mut self,
        script: impl FnOnce(NetworkControl) -> F + 'static,
    ) -> Self {
        self.fault_scripts
            .push(Box::new(move |network| Box::pin(script(network))));
        self
    }

    /// Records every message, so that two runs can be compared.
    pub fn record_all_messages(self) -> Self {
        Self {
            recording: Recording::All,
            ..self
        }
    }

    /// Records the states that nodes report through [`Context::show`]. [`Run::states`] returns them.
    pub fn watch_states(self) -> Self {
        Self {
            watches_states: true,
            ..self
        }
    }

    /// Enables the *convergence check*, which `eddy test` also performs. It verifies that the cluster
    /// [recovers](Run::recovery) after the run. The run gets a [warning](Run::warnings) if the cluster is slow to
    /// recover, is stuck, or has lost a value. The nodes keep running during the check, which adds to the run's
    /// [virtual time](Run::virtual_time).
    pub fn check_convergence(self) -> Self {
        Self {
            checks_convergence: true,
            ..self
        }
    }

    /// Enables the [convergence check](Self::check_convergence), and adds *outages*. These are faults that are injected
    /// into the idle cluster after that check, one at a time. [`Run::recovery`] reports how the cluster recovered.
    pub fn outages(self, outages: impl IntoIterator<Item = Outage>) -> Self {
        Self {
            outages: outages.into_iter().collect(),
            ..self.check_convergence()
        }
    }

    /// Enables the [convergence check](Self::check_convergence) with [`Outage::EachMinority`], and counts the cluster as
    /// stuck if a connected majority does not serve, as `eddy test --require-failover` does.
    pub fn require_failover(self) -> Self {
        Self {
            requires_failover: true,
            ..self.check_convergence()
        }
    }

    /// Adds a note to the run's description. For example, a test can note the parameters that it sampled from the seed.
    pub fn note(mut self, note: impl fmt::Display) -> Self {
        self.notes.push(note.to_string());
        self
    }

    /// Simulates the run. During shrinking, `closure::intercept` supplies a reduction, and this method simulates the
    /// reduced run instead.
    fn simulate(mut self, mut load: Load) -> Run {
        closure::intercept(|reduction| {
            if let Some(reduction) = reduction {
                self.reduce(reduction, &mut load);
            }
            self.run_once(load)
        })
    }

    /// Removes the parts of the run that `reduction` does not keep. Set the nodes and the commands before calling this
    /// method.
    #[doc(hidden)]
    pub fn reduce(&mut self, reduction: Reduction, load: &mut Load) {
        // The default client count depends on the node count. Compute it now, before the reduction removes nodes.
        load.settings = self.settings(load);
        // Lower the node count, the client count and the time limit to the reduction's values.
        reduction.bound(&mut load.settings, &mut load.fault_free_tail);
        load.concurrency = Some(load.settings.concurrency);
        self.node_count = load.settings.nodes.len();
        self.commands = self
            .commands
            .take()
            .map(|commands| commands.with_commands(reduction.kept_commands(commands.clone())));
        self.recording = Recording::All;
        self.watches_states |= reduction.watches_states;
        self.reduction = reduction;
    }

    /// Checks that the workload can run with these settings.
    ///
    /// # Errors
    ///
    /// Returns an error if the settings do not meet the workload's requirements. The error describes those
    /// requirements.
    #[doc(hidden)]
    pub fn validate(&self, load: &Load) -> Result<()> {
        // The requirements apply only if the workload generates the operations. Scripted clients run a fixed list
        // instead.
        if load.has_scripted_clients() {
            return Ok(());
        }
        let validation = load.workload.validate(&self.settings(load));
        validation.map_err(anyhow::Error::msg)
    }

    fn settings(&self, load: &Load) -> Settings {
        let mut settings = Settings {
            nodes: self.node_names(),
            latency: self.latency.mean(),
            ..load.settings.clone()
        };
        let workload = &load.workload;
        if let Some(rate) = workload.derived_rate(&settings)
            && !load.has_scripted_clients()
        {
            settings.rate = rate;
        }
        settings.concurrency = load
            .concurrency
            .unwrap_or_else(|| workload.default_concurrency(&settings));
        settings
    }

    fn node_names(&self) -> Vec<String> {
        (0..self.node_count)
            .map(|node| format!("n{node}"))
            .collect()
    }

    /// Executes the run with the nodes on `host`, and checks the result. Fault scripts and clock skew are not handled
    /// here. `SimulatedHost` is responsible for them.
    #[doc(hidden)]
    pub fn run_on(self, host: &mut dyn Host, load: Load) -> Run {
        // Only the last replay of the shrinker is shown, and only that one records its messages.
        let is_trial = closure::is_replaying_to_shrink() && self.recording != Recording::All;
        let (plan, check_outcome) = self.into_plan(load);
        let outcome = phases::run(plan, host, &mut NoopObserver);
        host.suspend();
        let mut run = check_outcome(outcome);
        if !is_trial {
            run.ask_for_stacks(host);
        }
        run
    }

    /// Simulates the run exactly as configured, and checks it. By contrast, [`Simulation::run`] lets shrinking or an
    /// exhaustive search take control of the run.
    #[doc(hidden)]
    pub fn run_once(mut self, load: Load) -> Run {
        let factory = self.node_factory.take().expect("a simulation needs nodes");
        let seed = self.reduction.seed_of_nodes(self.seed);
        let mut host = SimulatedHost::new(factory, &self.node_names(), seed)
            .expect("a runtime without I/O can be built")
            .verbose(self.verbose)
            .watch_states(self.watches_states);
        let has_fault_scripts = !self.fault_scripts.is_empty();
        for script in std::mem::take(&mut self.fault_scripts) {
            let faults = self.faults.clone();
            host.spawn(script(NetworkControl { faults }));
        }
        let mut run = self.run_on(&mut host, load);
        run.has_fault_scripts = has_fault_scripts;
        run
    }

    /// Executes the run with `count` nodes on an asynchronous host (see [`Host::poll_wait`]), and checks it.
    #[doc(hidden)]
    pub async fn run_on_async_host<H: Host>(self, count: usize, host: &mut H, load: Load) -> Run {
        let (plan, check_outcome) = self.node_count(count).into_plan(load);
        let outcome = phases::run_async(plan, host, &mut NoopObserver, &mut |_| {}).await;
        check_outcome(outcome)
    }

    /// Returns the plan for the runner, and the function that checks its outcome.
    fn into_plan(mut self, mut load: Load) -> (Plan, impl FnOnce(Outcome) -> Run) {
        let client_script = self
            .client_script
            .take()
            .or_else(|| load.build_script(self.node_count));
        let description = self.describe(&load);
        tally::record_run_start(self.seed, &description);
        if let Err(error) = self.validate(&load) {
            panic!("{error:#}");
        }
        let settings = self.settings(&load);
        let mut plan = Plan {
            generator: client_script.map(|script| script.into_generator(settings.rate)),
            final_operation: load.final_operation,
            fault_free_tail: load.fault_free_tail,
            latency: self.latency,
            in_flight: self.in_flight,
            faults: self.faults,
            nemesis: Nemesis::new(self.fault_schedules),
            steering: self.commands.map(|commands| Box::new(commands) as _),
            additions: self.additions,
            services: self.services,
            recording: self.recording,
            keeps_states: self.watches_states,
            checks_convergence: self.checks_convergence,
            storms: if self.checks_convergence {
                StormPolicy::Abort
            } else {
                StormPolicy::Ignore
            },
            outages: if self.requires_failover {
                Outage::with_each_minority(self.outages)
            } else {
                self.outages
            },
            requires_failover: self.requires_failover,
            ..Plan::new(load.workload, settings, self.seed)
        };
        // Skip the operations and faults that the reduction omits.
        self.reduction.filter(&mut plan);
        let mut pending = PendingRun::new(&plan, description);
        if self.recording == Recording::All {
            pending = pending.in_memory(&mut plan);
        }
        let check_outcome = move |outcome| {
            let run = pending.check(outcome);
            tally::record_run_end(&run);
            run
        };
        (plan, check_outcome)
    }

    /// Describes the run in one line.
    fn describe(&self, load: &Load) -> String {
        let Settings {
            concurrency,
            rate,
            time_limit,
            ..
        } = self.settings(load);
        let mut parts = vec![
            load.workload.name().to_owned(),
            counted(self.node_count, "node"),
            counted(concurrency, "client"),
            match self.in_flight {
                Some(_) => format!("latency {}, any order", self.latency),
                None => format!("latency {}", self.latency),
            },
            if load.has_scripted_clients() {
                "operations of their own".to_owned()
            } else {
                format!("{rate:.0} op/s for {time_limit:?}")
            },
        ];
        if !load.fault_free_tail.is_zero() {
            parts.push(format!("no faults in the last {:?}", load.fault_free_tail));
        }
        parts.extend(self.fault_schedules.iter().map(Schedule::to_string));
        if self.fault_schedules.is_empty() {
            parts.push("no faults".to_owned());
        }
        parts.extend(self.notes.iter().cloned());
        parts.join(", ")
    }
}
