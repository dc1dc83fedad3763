//! Exhaustive search: runs every schedule of a small cluster.
//!
//! Random seeds find most bugs, and miss those that need one particular order of a few events. Where a cluster is small
//! and its clients do little, all orders can be tried. [`explore`] calls a scenario once for each schedule of a
//! [`Scope`]: which message arrives next, when an operation begins, and at most so many crashes, timeouts, lost and
//! repeated messages at any point. The nodes are the ordinary ones, and so are the network and the checkers; only
//! the decisions are chosen instead of drawn.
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
//! Orders that no node and no client can distinguish are tried once: the arrivals of messages at different nodes commute.
//! What the search does not vary: a node runs until it is idle before anything else happens, requests and replies of
//! clients arrive at once (which leaves their operations the shortest time, so nothing that a checker rejects is
//! missed), and services such as `seq-kv` draw the staleness of an answer from one seed.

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

/// The number of schedules after which a search gives up, unless the scope or `EDDY_SCHEDULES` says otherwise.
const SCHEDULES_MAX: u64 = 100_000;

/// The decisions that schedules may differ in, beside the order of messages and operations.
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
    /// The number of schedules that a node or a client can distinguish.
    pub schedules: u64,
    /// The number of runs, those included that turned out to be needless and were broken off.
    pub runs: u64,
    /// The number of schedules that were known but not performed when the search gave up; 0 if it was exhausted.
    pub open: u64,
    /// The number of schedules that were cut off because they did not end.
    pub endless: u64,
}

impl Default for Scope {
    fn default() -> Scope {
        Scope::new()
    }
}

impl Scope {
    /// Creates a scope without crashes, timeouts and faults of the network. Messages and operations have any order.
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

    /// Lets a node be killed and start again at any point, at most so often in a schedule. What is in flight to it
    /// arrives after that.
    pub fn crashes(mut self, at_most: usize) -> Scope {
        self.limits.crashes = at_most;
        self
    }

    /// Lets time pass at a node until it writes something, at any point, at most so often in a schedule. Without
    /// this, no timer ever ends.
    pub fn timeouts(mut self, at_most: usize) -> Scope {
        self.limits.timeouts = at_most;
        self
    }

    /// Loses messages between nodes, at most so many in a schedule.
    pub fn losses(mut self, at_most: usize) -> Scope {
        self.limits.losses = at_most;
        self
    }

    /// Delivers messages between nodes twice, at most so many in a schedule.
    pub fn duplicates(mut self, at_most: usize) -> Scope {
        self.limits.copies = at_most;
        self
    }

    /// Lets time pass at all nodes and clients alike, for nodes that rely on it, such as those with leases. By default a
    /// timeout at one node says nothing about the time elsewhere.
    pub fn shared_clock(mut self) -> Scope {
        self.limits.has_shared_clock = true;
        self
    }

    /// Lets the nodes run on by themselves for a while before the first operation: until they have a leader, say.
    pub fn warm_up(self, warm_up: Duration) -> Scope {
        Scope { warm_up, ..self }
    }

    /// Sets after how many schedules the search gives up. `EDDY_SCHEDULES` overrides it.
    pub fn schedules_max(self, schedules_max: u64) -> Scope {
        Scope {
            schedules_max,
            ..self
        }
    }

    /// Takes another scope where many seeds are run too, as `make sim` does: a larger one, which takes more time.
    pub fn or_in_sim(self, larger: impl FnOnce(Scope) -> Scope) -> Scope {
        match std::env::var_os("EDDY_SIM_REPORT") {
            Some(_) => larger(self),
            None => self,
        }
    }
}

impl Explored {
    /// Whether every schedule of the scope was performed, each to its end.
    pub fn is_exhausted(&self) -> bool {
        self.open == 0 && self.endless == 0
    }

    /// Panics unless every schedule of the scope was performed. The message says how far the search got.
    pub fn assert_exhausted(&self) {
        assert!(self.is_exhausted(), "the scope is too large: {self}");
    }
}

impl fmt::Display for Explored {
    /// Writes `48211 schedules, which are all`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} schedules", self.schedules)?;
        match (self.open, self.endless) {
            (0, 0) => f.write_str(", which are all"),
            (0, endless) => write!(f, ", of which {endless} did not end"),
            (open, _) => write!(f, ", and at least {open} more"),
        }
    }
}

/// One schedule of a scope.
#[derive(Clone)]
pub struct Order(Rc<Performance>);

struct Performance {
    scope: Scope,
    strategy: RefCell<Option<Strategy>>,
    /// The command that performs the run again, if its pages are to be written.
    command: Option<String>,
    trace: RefCell<Option<Trace>>,
    /// How the run was judged, once it was.
    judgement: RefCell<Option<Judgement>>,
    /// Where the pages were written.
    page: RefCell<Option<String>>,
}

/// How a run was judged.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Judgement {
    verdict: Verdict,
    /// The anomalies that the workload's checker found.
    failures: BTreeSet<String>,
}

impl Judgement {
    /// Whether a run with this judgement fails as another one does. A run in which nothing happened is undecided,
    /// which is no smaller case of an anomaly.
    fn is_like(&self, other: &Judgement) -> bool {
        // Exhaustive search does not attribute a failure to faults.
        let faults = BTreeSet::new();
        self.verdict == other.verdict
            && super::is_same_failure([&self.failures, &other.failures], [&faults, &faults])
    }
}

/// The payload with which a run that need not be judged leaves its scenario.
struct NotNeeded;

impl Order {
    fn new(scope: &Scope, strategy: Strategy, command: Option<String>) -> Order {
        Order(Rc::new(Performance {
            scope: scope.clone(),
            strategy: RefCell::new(Some(strategy)),
            command,
            trace: RefCell::default(),
            judgement: RefCell::default(),
            page: RefCell::default(),
        }))
    }

    /// Returns the simulation in which this schedule is performed, to which nodes must be added. Its load needs
    /// [clients with operations of their own](Load::client).
    pub fn simulation(&self) -> Simulation {
        Simulation {
            order: Some(self.clone()),
            ..Simulation::new(Seed(0))
        }
    }
}

/// Performs a run on the schedule of an order.
pub(super) fn perform(simulation: Simulation, mut load: Load, order: &Order) -> Run {
    let (scope, command) = (&order.0.scope, &order.0.command);
    let strategy = order.0.strategy.take();
    let strategy = strategy.expect("a scenario performs one run for each order");
    let script = load
        .script(simulation.count)
        .expect("an exploration needs clients with operations of their own: Load::client");
    // No schedule takes as long as this.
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
    let (plan, judge) = simulation.plan(load);
    let outcome = runner::run(plan, &mut host, &mut NoopObserver);
    let now = host.now();
    let trace = host.into_trace();
    let is_judged = matches!(trace.end, None | Some(End::Complete));
    order.0.trace.replace(Some(trace));
    if !is_judged {
        // Does not call the panic hook, so nothing is printed.
        resume_unwind(Box::new(NotNeeded));
    }
    let run = judge(outcome, now);
    order.0.judgement.replace(Some(Judgement {
        verdict: run.verdict(),
        failures: super::reduced_run::failures(&run),
    }));
    if let Some(command) = command {
        let page = super::reduced_run::write_page(&run, command);
        order.0.page.replace(Some(page));
    }
    run
}
