//! Exhaustive search: runs every schedule of a small cluster.
//!
//! Random seeds find most bugs, but miss those that need one particular order of a few events. If a cluster is small
//! and its clients send few requests, all orders can be tried. [`explore`] calls a scenario once for each schedule in a
//! [`Scope`]. A schedule determines which message arrives next and when each operation begins. It can also contain a
//! bounded number of crashes, timeouts, and lost or duplicated messages at any point. The nodes, the network and the
//! checkers are the same as in any simulation, but the decisions are enumerated instead of sampled.
//!
//! ```
//! use eddy_bench::simulation::Load;
//! use eddy_bench::simulation::explore::{Scope, explore};
//! use eddy_bench::workload;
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
//! let explored = explore(&Scope::new(), |order| {
//!     let load = Load::of(workload::GSet)
//!         .client(0, ["add 1"])
//!         .client(1, ["add 2"])
//!         .final_operation("read");
//!     order.simulation().nodes(2, |_: &Context| GSet::default()).run(load).assert_safe();
//! });
//! assert!(explored.is_exhausted());
//! ```
//!
//! Schedules that no node or client can distinguish are tried only once. For example, deliveries to different nodes
//! commute. The search does not vary three things. A node runs until it is idle before anything else happens. Client
//! requests and replies arrive immediately, which makes operations as short as possible, so no violation that a checker
//! could detect is missed. Services such as `seq-kv` sample the staleness of their replies from a fixed seed.

mod clocks;
mod failure;
mod host;
mod ledger;
mod limits;
mod races;
mod sampler;
mod search;
mod step;
mod trace;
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
use crate::check::Verdict;
use crate::host::Host;
use crate::net::InFlight;
use crate::runner::{self, NoopObserver};
use crate::seed::Seed;
use clocks::Clocks;
use host::ScheduledHost;
use limits::Limits;
use trace::{End, Strategy, Trace};

pub(super) use failure::Failure;
pub use sampler::Sampling;
pub use search::{explore, sample};

/// The default number of schedules after which a search gives up. The scope or `EDDY_SCHEDULES` can override it.
const SCHEDULES_MAX: u64 = 100_000;

/// The bounds of a search: which faults schedules may contain, in addition to reordering messages and operations.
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
    /// The number of distinct schedules, as observed by nodes and clients.
    pub schedules: u64,
    /// The number of runs, including those that turned out to be redundant and were aborted.
    pub runs: u64,
    /// The number of schedules that were still queued when the search gave up, or 0 if the search was exhaustive.
    pub open: u64,
    /// The number of schedules that were cut off because they did not terminate.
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
                is_reduced: true,
                ..Limits::default()
            },
            warm_up: Duration::ZERO,
            schedules_max: SCHEDULES_MAX,
        }
    }

    /// Allows up to `at_most` crashes per schedule, at any point. A crashed node restarts immediately, and then
    /// receives the messages that were in flight to it.
    pub fn crashes(mut self, at_most: usize) -> Scope {
        self.limits.crashes = at_most;
        self
    }

    /// Allows up to `at_most` timeouts per schedule, at any point. In a timeout, time passes at one node until that
    /// node sends something. Without timeouts, no timer ever fires.
    pub fn timeouts(mut self, at_most: usize) -> Scope {
        self.limits.timeouts = at_most;
        self
    }

    /// Allows up to `at_most` messages between nodes to be lost per schedule.
    pub fn losses(mut self, at_most: usize) -> Scope {
        self.limits.losses = at_most;
        self
    }

    /// Allows up to `at_most` messages between nodes to be delivered twice per schedule.
    pub fn duplicates(mut self, at_most: usize) -> Scope {
        self.limits.copies = at_most;
        self
    }

    /// Makes all nodes and clients share one clock, for nodes that depend on clock rates, such as nodes with leases. By
    /// default, a timeout at one node does not advance any other clock.
    pub fn shared_clock(mut self) -> Scope {
        self.limits.has_shared_clock = true;
        self
    }

    /// Lets the nodes run freely for this long before the first operation, for example to elect a leader.
    pub fn warm_up(self, warm_up: Duration) -> Scope {
        Scope { warm_up, ..self }
    }

    /// Sets the number of schedules after which the search gives up. `EDDY_SCHEDULES` overrides it.
    pub fn schedules_max(self, schedules_max: u64) -> Scope {
        Scope {
            schedules_max,
            ..self
        }
    }

    /// Applies `larger` to the scope in long test runs such as `make sim`, which set `EDDY_SIM_REPORT`.
    pub fn or_in_sim(self, larger: impl FnOnce(Scope) -> Scope) -> Scope {
        match std::env::var_os("EDDY_SIM_REPORT") {
            Some(_) => larger(self),
            None => self,
        }
    }
}

impl Explored {
    /// Returns whether every schedule in the scope was run to completion.
    pub fn is_exhausted(&self) -> bool {
        self.open == 0 && self.endless == 0
    }

    /// Panics unless every schedule in the scope was run. The panic message shows how far the search got.
    pub fn assert_exhausted(&self) {
        assert!(self.is_exhausted(), "the scope is too large: {self}");
    }
}

impl fmt::Display for Explored {
    /// Writes the number of schedules, and whether the search was exhaustive.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} schedules", self.schedules)?;
        match (self.open, self.endless) {
            (0, 0) => f.write_str(" (exhaustive)"),
            (0, endless) => write!(f, ", of which {endless} did not end"),
            (open, _) => write!(f, ", and at least {open} more"),
        }
    }
}

/// One schedule of a scope.
#[derive(Clone)]
pub struct Order(Rc<OrderState>);

struct OrderState {
    scope: Scope,
    strategy: RefCell<Option<Strategy>>,
    /// The command that replays the run. If it is set, the run's pages are written.
    command: Option<String>,
    trace: RefCell<Option<Trace>>,
    /// The result of checking the run, once that is known.
    check_result: RefCell<Option<CheckResult>>,
    /// Where the pages were written.
    page: RefCell<Option<String>>,
}

/// The result of checking a run.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CheckResult {
    verdict: Verdict,
    /// The anomalies that the workload's checker found.
    failures: BTreeSet<String>,
}

impl CheckResult {
    /// Returns whether both runs fail in the same way. The verdicts must match, because a run in which nothing happened
    /// has an unknown verdict and is not a smaller example of an anomaly.
    fn fails_like(&self, other: &CheckResult) -> bool {
        // Exhaustive search does not attribute a failure to faults.
        let faults = BTreeSet::new();
        self.verdict == other.verdict
            && super::is_same_failure([&self.failures, &other.failures], [&faults, &faults])
    }
}

/// The panic payload that unwinds out of the scenario when a run does not need to be checked.
struct NotNeeded;

impl Order {
    fn new(scope: &Scope, strategy: Strategy, command: Option<String>) -> Order {
        Order(Rc::new(OrderState {
            scope: scope.clone(),
            strategy: RefCell::new(Some(strategy)),
            command,
            trace: RefCell::default(),
            check_result: RefCell::default(),
            page: RefCell::default(),
        }))
    }

    /// Returns a simulation that follows this schedule. The caller must add nodes, and must run it with a load that has
    /// [scripted clients](Load::client).
    pub fn simulation(&self) -> Simulation {
        Simulation {
            order: Some(self.clone()),
            ..Simulation::new(Seed(0))
        }
    }
}

/// Runs a simulation with the schedule of `order`.
pub(super) fn perform(simulation: Simulation, mut load: Load, order: &Order) -> Run {
    let (scope, command) = (&order.0.scope, &order.0.command);
    let strategy = order.0.strategy.take();
    let strategy = strategy.expect("a scenario must run exactly one simulation per order");
    let script = load
        .script(simulation.count)
        .expect("exhaustive search needs scripted clients: use Load::client");
    // Set a time limit that no schedule can reach.
    load.settings.time_limit = secs(86_400);
    let names = simulation.names();
    let (factory, verbose) = (simulation.factory.as_ref(), simulation.verbose);
    let factory = factory.expect("a simulation needs nodes");
    let has_shared_clock = scope.limits.has_shared_clock;
    let clocks = Clocks::new(factory, &names, simulation.seed, has_shared_clock, verbose);
    let clocks = clocks.expect("a runtime without I/O can be built");
    let in_flight = InFlight::default();
    let simulation = match command {
        Some(_) => simulation.record_all_messages(),
        None => simulation,
    };
    let mut simulation = simulation.in_flight(in_flight.clone());
    simulation.script = Some(script.clone());
    let times = (scope.warm_up, load.final_operation.is_some());
    let mut host = ScheduledHost::new(clocks, names.len(), (script, in_flight), strategy, times);
    let (plan, check) = simulation.plan(load);
    let outcome = runner::run(plan, &mut host, &mut NoopObserver);
    let now = host.now();
    let trace = host.into_trace();
    let needs_check = matches!(trace.end, None | Some(End::Complete));
    order.0.trace.replace(Some(trace));
    if !needs_check {
        // `resume_unwind` does not call the panic hook, so nothing is printed.
        resume_unwind(Box::new(NotNeeded));
    }
    let run = check(outcome, now);
    order.0.check_result.replace(Some(CheckResult {
        verdict: run.verdict(),
        failures: super::reduced_run::failures(&run),
    }));
    if let Some(command) = command {
        let page = super::reduced_run::write_page(&run, command);
        order.0.page.replace(Some(page));
    }
    run
}
