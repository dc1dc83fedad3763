//! Exhaustive search: runs every interleaving of a small cluster.
//!
//! Random seeds find most bugs, but they miss bugs that need one particular order of a few events. If a cluster is
//! small and its clients send few requests, all orders can be tried. Each order of events is called an *interleaving*.
//! An interleaving determines which message arrives next and when each operation begins. It can also contain crashes,
//! timeouts, and lost or duplicated messages. A [`Scope`] limits the number of these faults.
//!
//! A *scenario* is a closure that runs one simulation. [`explore`] calls a scenario once for each interleaving in the
//! scope. The nodes, the network and the checkers are the same as in any simulation, but the scheduling decisions are
//! enumerated instead of sampled.
//!
//! ```
//! use eddy_harness::simulation::Load;
//! use eddy_harness::simulation::explore::{Scope, explore};
//! use eddy_harness::workload;
//! # use glomers::prelude::*;
//! # use std::cell::RefCell;
//! # #[derive(Deserialize, Serialize, Clone)]
//! # #[serde(tag = "type", rename_all = "snake_case")]
//! # enum Request { Add { element: u64 }, Read {}, Gossip { element: u64 } }
//! # #[derive(Serialize)]
//! # #[serde(tag = "type", rename_all = "snake_case")]
//! # enum Reply { AddOk {}, ReadOk { value: Vec<u64> } }
//! # #[derive(Default)]
//! # struct GSet(RefCell<Vec<u64>>);
//! # impl Node for GSet {
//! #     type Request = Request;
//! #     type Reply = Option<Reply>;
//! #     async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
//! #         Ok(match request {
//! #             Request::Add { element } => {
//! #                 self.0.borrow_mut().push(element);
//! #                 let gossip = Request::Gossip { element };
//! #                 cx.peers().iter().for_each(|peer| cx.send(peer, &gossip));
//! #                 Some(Reply::AddOk {})
//! #             }
//! #             Request::Gossip { element } => { self.0.borrow_mut().push(element); None }
//! #             Request::Read {} => Some(Reply::ReadOk { value: self.0.borrow().clone() }),
//! #         })
//! #     }
//! # }
//! let explored = explore(&Scope::new(), |schedule| {
//!     let load = Load::of(workload::GSet)
//!         .client(0, ["add 1"])
//!         .client(1, ["add 2"])
//!         .final_operation("read");
//!     schedule.simulation().nodes(2, |_: &Context| GSet::default()).run(load).assert_safe();
//! });
//! assert!(explored.is_exhausted());
//! ```
//!
//! If no node or client can tell two interleavings apart, only one of them is run. For example, the order of two
//! deliveries to different nodes does not matter.
//!
//! The search does not vary three aspects of a run. First, a node runs until it is idle before anything else happens.
//! Second, client requests and replies arrive immediately. Operations then overlap less, which leaves fewer possible
//! linearizations and makes anomalies easier to detect. Third, services such as `seq-kv` use a fixed seed to decide how
//! stale their replies are.
//!
//! An exhausted scope proves that none of its interleavings shows a bug, under those assumptions and three more. The
//! nodes' random numbers come from a single seed. A message to a killed node arrives after its restart, unless it is
//! one of the losses. A client stops if its node is killed during one of its operations.
//!
//! Write an operation as in `history.edn`: its function, then its value. Create anything that survives a crash, such as
//! a disk, inside the closure, so that each interleaving starts with an empty one.
//!
//! To check convergence, add `.final_operation("read")` to the load. The nodes then keep running after the last step,
//! and every client performs that operation.
//!
//! The search stops at the first failing interleaving, minimizes it and prints it. A replay command follows, with the
//! interleaving in `EDDY_SCHEDULE`. The run is stored in `store/`, or in `EDDY_REPORT_DIR`. `EDDY_SCHEDULES=1000000`
//! searches for longer, and `EDDY_SHARD=3/16` searches one of sixteen parts.
//!
//! By default, the search gives up after 100,000 interleavings. If a scope is too large to exhaust, `sample` runs
//! random interleavings from it. `make sim-NAME` runs the simulated tests of our solution in `challenges/NAME`,
//! including any such search.

mod clocks;
mod failure;
mod host;
mod limits;
mod races;
mod sampler;
mod search;
mod step;
mod trace;
mod tracker;
mod tree;

#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::panic::resume_unwind;
use std::rc::Rc;
use std::time::Duration;

use super::{Load, Run, Simulation, secs};
use crate::cluster::net::InFlight;
use crate::run::check::Verdict;
use crate::run::observer::NoopObserver;
use crate::run::phases;
use crate::tools::seed::Seed;
use clocks::Clocks;
use host::ScheduledHost;
use limits::Limits;
use trace::{EndReason, Strategy, Trace};

pub use sampler::Sampling;
pub use search::{explore, sample};

/// The default number of interleavings after which a search gives up. `Scope::schedules_max` and the environment
/// variable `EDDY_SCHEDULES` override it.
const SCHEDULES_MAX: u64 = 100_000;

/// The bounds of a search. A scope defines the faults that an interleaving may contain. In every scope, the search
/// tries all orders of messages and operations.
#[derive(Clone, Debug)]
pub struct Scope {
    limits: Limits,
    warm_up: Duration,
    schedules_max: u64,
}

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explored {
    /// The number of distinct interleavings that were run. Two interleavings are distinct if some node or client can
    /// tell them apart.
    pub schedules: u64,
    /// The number of runs, including those that turned out to be redundant and were aborted.
    pub runs: u64,
    /// The number of interleavings that were still queued when the search gave up, or 0 if the search was exhaustive.
    pub open: u64,
    /// The number of interleavings that were aborted because they reached the maximum number of events per
    /// interleaving.
    pub endless: u64,
}

impl Default for Scope {
    fn default() -> Scope {
        Scope::new()
    }
}

impl Scope {
    /// Creates a scope without crashes, timeouts or network faults. Messages and operations can occur in any order.
    pub fn new() -> Scope {
        Scope {
            limits: Limits {
                uses_reduction: true,
                ..Limits::default()
            },
            warm_up: Duration::ZERO,
            schedules_max: SCHEDULES_MAX,
        }
    }

    /// Allows up to `max_count` crashes per interleaving. A crash can occur at any point. A crashed node restarts
    /// immediately, and then receives the messages that were in flight to it.
    pub fn crashes(mut self, max_count: usize) -> Scope {
        self.limits.crashes = max_count;
        self
    }

    /// Allows up to `max_count` timeouts per interleaving. A timeout can occur at any point. It advances one node's
    /// clock and fires that node's timers until the node sends a message. If a scope allows no timeouts, no timer ever
    /// fires.
    pub fn timeouts(mut self, max_count: usize) -> Scope {
        self.limits.timeouts = max_count;
        self
    }

    /// Allows each interleaving to lose up to `max_count` of the messages between nodes.
    pub fn losses(mut self, max_count: usize) -> Scope {
        self.limits.losses = max_count;
        self
    }

    /// Allows each interleaving to duplicate up to `max_count` of the messages between nodes.
    pub fn duplicates(mut self, max_count: usize) -> Scope {
        self.limits.duplicates = max_count;
        self
    }

    /// Makes all nodes and clients share one clock. Use this if the nodes assume that their clocks run at similar
    /// rates, for example because they use leases. By default, a timeout at one node does not advance any other clock.
    pub fn shared_clock(mut self) -> Scope {
        self.limits.has_shared_clock = true;
        self
    }

    /// Sets the length of the warm-up, during which the nodes run normally. The nodes can use this time to elect a
    /// leader, for example. The interleaving and the first operation begin afterward.
    pub fn warm_up(self, warm_up: Duration) -> Scope {
        Scope { warm_up, ..self }
    }

    /// Sets the number of interleavings after which the search gives up. The environment variable `EDDY_SCHEDULES`
    /// overrides this number.
    pub fn schedules_max(self, schedules_max: u64) -> Scope {
        Scope {
            schedules_max,
            ..self
        }
    }

    /// Applies `enlarge` to the scope if the environment variable `EDDY_SIM_REPORT` is set, and otherwise returns the
    /// scope unchanged. `make sim`, which tests more thoroughly than `cargo test`, sets that variable.
    pub fn in_long_runs(self, enlarge: impl FnOnce(Scope) -> Scope) -> Scope {
        match std::env::var_os("EDDY_SIM_REPORT") {
            Some(_) => enlarge(self),
            None => self,
        }
    }
}

impl Explored {
    /// Returns whether every interleaving in the scope was run to completion.
    pub fn is_exhausted(&self) -> bool {
        self.open == 0 && self.endless == 0
    }

    /// Asserts that every interleaving in the scope was run to completion. The panic message shows how far the search
    /// got.
    pub fn assert_exhausted(&self) {
        assert!(self.is_exhausted(), "the scope is too large: {self}");
    }
}

impl fmt::Display for Explored {
    /// Writes the number of interleavings, and whether the search was exhaustive.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} interleavings", self.schedules)?;
        if self.open > 0 {
            write!(f, ", and at least {} more", self.open)
        } else if self.endless > 0 {
            write!(f, ", of which {} did not end", self.endless)
        } else {
            f.write_str(" (exhaustive)")
        }
    }
}

/// A handle to one interleaving (one order of events). The search passes this handle to the scenario.
#[derive(Clone)]
pub struct Order(Rc<OrderState>);

struct OrderState {
    scope: Scope,
    /// How the interleaving chooses its steps. `run_schedule` takes this value, and leaves `None`.
    strategy: RefCell<Option<Strategy>>,
    /// The command that replays the run. If it is `Some`, the run is saved, so that the user can view a report of it.
    replay_command: Option<String>,
    trace: RefCell<Option<Trace>>,
    /// The result of checking the run, or `None` until the run has been checked.
    check_result: RefCell<Option<CheckResult>>,
    /// A message that tells the user how to view the saved run.
    report_hint: RefCell<Option<String>>,
}

/// The result of checking a run.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CheckResult {
    verdict: Verdict,
    /// The names of the anomalies that the workload's checker found.
    anomalies: BTreeSet<String>,
}

impl CheckResult {
    /// Returns whether this run fails in the same way as `other`. The search calls this method when it shrinks a
    /// failing interleaving.
    ///
    /// The verdicts must match as well as the anomalies. Otherwise an empty run, whose verdict is unknown, would match
    /// any failure that has no named anomalies.
    fn fails_like(&self, other: &CheckResult) -> bool {
        // `is_same_failure` also compares the faults that caused each failure. Exhaustive search does not determine
        // those faults, so pass an empty set for each run.
        let faults = BTreeSet::new();
        self.verdict == other.verdict
            && super::is_same_failure([&self.anomalies, &other.anomalies], [&faults, &faults])
    }
}

/// The panic payload that the search uses to exit the scenario early. This happens when an interleaving is cut short,
/// for example because it is redundant.
struct RunAbandoned;

impl Order {
    fn new(scope: &Scope, strategy: Strategy, replay_command: Option<String>) -> Order {
        Order(Rc::new(OrderState {
            scope: scope.clone(),
            strategy: RefCell::new(Some(strategy)),
            replay_command,
            trace: RefCell::default(),
            check_result: RefCell::default(),
            report_hint: RefCell::default(),
        }))
    }

    /// Returns a simulation that follows this interleaving. The caller must add nodes, and must run the simulation with
    /// a load that has [scripted clients](Load::client).
    pub fn simulation(&self) -> Simulation {
        Simulation {
            order: Some(self.clone()),
            ..Simulation::new(Seed(0))
        }
    }
}

/// Runs a simulation that follows the interleaving `order`.
pub(super) fn run_schedule(simulation: Simulation, mut load: Load, order: &Order) -> Run {
    let scope = &order.0.scope;
    let replay_command = &order.0.replay_command;
    let strategy = order
        .0
        .strategy
        .take()
        .expect("a scenario must run exactly one simulation per order");
    let script = load
        .build_script(simulation.node_count)
        .expect("exhaustive search needs scripted clients: use Load::client");
    // Set a time limit that no interleaving can reach.
    load.settings.time_limit = secs(86_400);
    let names = simulation.node_names();
    let factory = simulation
        .node_factory
        .as_ref()
        .expect("a simulation needs nodes");
    let verbose = simulation.verbose;
    let has_shared_clock = scope.limits.has_shared_clock;
    let clocks = Clocks::new(factory, &names, simulation.seed, has_shared_clock, verbose)
        .expect("a runtime without I/O can be built");
    let in_flight = InFlight::default();
    let simulation = match replay_command {
        Some(_) => simulation.record_all_messages(),
        None => simulation,
    };
    let mut simulation = simulation.in_flight(in_flight.clone());
    simulation.client_script = Some(script.clone());
    let should_run_freely_afterward = load.final_operation.is_some();
    let mut host = ScheduledHost::new(
        clocks,
        names.len(),
        script,
        in_flight,
        strategy,
        scope.warm_up,
        should_run_freely_afterward,
    );
    let (plan, check_outcome) = simulation.into_plan(load);
    let outcome = phases::run(plan, &mut host, &mut NoopObserver);
    let trace = host.into_trace();
    let needs_check = matches!(trace.end, None | Some(EndReason::Complete));
    order.0.trace.replace(Some(trace));
    if !needs_check {
        // `resume_unwind` does not call the panic hook, so nothing is printed.
        resume_unwind(Box::new(RunAbandoned));
    }
    let run = check_outcome(outcome);
    order.0.check_result.replace(Some(CheckResult {
        verdict: run.verdict(),
        anomalies: run.failure_kinds(),
    }));
    if let Some(replay_command) = replay_command {
        let report_hint = run.store_failed_run(replay_command);
        order.0.report_hint.replace(Some(report_hint));
    }
    run
}
