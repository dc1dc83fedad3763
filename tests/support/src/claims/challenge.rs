//! The description of a challenge that the checks need.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use clap::ValueEnum;
use eddy_harness::generator::Access;
use eddy_harness::simulation::{Load, ms};
use eddy_harness::workload::{AnyWorkload, RequestSpec, Settings, Source, Workload};
use glomers::{AnyNode, Context, Disks, IntoNode, Result};
use serde_json::Value;

use super::{Limits, RATE};

/// The time that a simulated disk takes to make a write durable.
pub const SYNC_TIME: Duration = ms(1);

/// A function that creates the nodes of one run.
pub type MakeNode = Rc<dyn Fn(&Context) -> Result<AnyNode>>;

/// The names and values of workload options.
type WorkloadOptions = &'static [(&'static str, &'static str)];

/// A challenge's programs, and the limits of its solutions.
pub struct Challenge {
    /// The name of the package, which the tables in `docs/guarantees.md` use too.
    pub name: &'static str,
    pub workload: AnyWorkload,
    /// The values of `--strategy`. They must include `simple` and `hardened`.
    pub steps: Vec<Step>,
    /// The workload options that differ from their defaults.
    pub options: WorkloadOptions,
    /// The simple solution's limits for a cluster size, or `None` if it must be valid under any options.
    pub simple_limits: Option<fn(usize) -> Limits>,
    /// The same for the hardened solution.
    pub hardened_limits: Option<fn(usize) -> Limits>,
    /// Whether the simple solution's nodes send each other messages, which a network fault can hit.
    pub has_peer_messages: bool,
    /// Whether the simple solution's tasks grow for as long as a partition lasts and clients keep sending.
    pub grows_in_a_partition: bool,
    /// Whether Maelstrom has the workload.
    pub runs_on_maelstrom: bool,
    /// The requests that write and read a given number, or `None` if the challenge replicates no data.
    pub write_and_read: Option<fn(usize) -> WriteAndRead>,
    /// The loads of a workload whose requests wait for a limited capacity. Its options then replace its rate.
    pub queue_loads: Option<QueueLoads>,
}

/// A write, and a read whose reply that write changes.
pub struct WriteAndRead {
    pub write: Value,
    pub read: Value,
}

/// The options for three levels of load. The higher levels are changes to `light`.
#[derive(Clone, Copy)]
pub struct QueueLoads {
    /// A load that a node can serve even if it is cut off.
    pub light: WorkloadOptions,
    /// A load under which nodes pass work to their peers.
    pub shared: WorkloadOptions,
    /// A load that causes a backlog.
    pub excessive: WorkloadOptions,
}

impl Challenge {
    /// Describes a challenge whose solutions state no limits.
    pub fn new(name: &'static str, workload: impl Workload + 'static, steps: Vec<Step>) -> Self {
        Self {
            name,
            workload: Arc::new(workload),
            steps,
            options: &[],
            simple_limits: None,
            hardened_limits: None,
            has_peer_messages: true,
            grows_in_a_partition: false,
            runs_on_maelstrom: true,
            write_and_read: None,
            queue_loads: None,
        }
    }

    /// Returns the program that `--strategy` calls `name`. Panics if there is none.
    pub(super) fn step(&self, name: &str) -> &Step {
        self.steps
            .iter()
            .find(|step| step.name == name)
            .unwrap_or_else(|| panic!("{} has no strategy {name:?}", self.name))
    }

    /// Returns a step together with this challenge.
    pub fn solution(&self, name: &str) -> Solution<'_> {
        Solution {
            challenge: self,
            step: self.step(name),
        }
    }

    /// Returns the simple solution and the hardened solution.
    pub fn solutions(&self) -> [Solution<'_>; 2] {
        ["simple", "hardened"].map(|name| self.solution(name))
    }

    pub(super) fn load(&self) -> Load {
        with_options(Load::of_any(self.workload.clone()), self.options)
    }

    /// Returns a load that a node can serve even if it is cut off.
    pub(super) fn light_load(&self) -> Load {
        let options = self.queue_loads.map(|loads| loads.light);
        with_options(self.load().rate(RATE), options.unwrap_or_default())
    }

    /// Returns a light load under which the nodes need each other.
    pub(super) fn shared_load(&self, node_count: usize) -> Load {
        if let Some(loads) = self.queue_loads {
            with_options(self.light_load(), loads.shared).concurrency(20 * node_count)
        } else {
            self.light_load().concurrency(2 * node_count)
        }
    }

    pub(super) fn client_requests(&self) -> impl Iterator<Item = RequestSpec> {
        self.workload
            .requests()
            .into_iter()
            .filter(|spec| spec.from == Source::Client)
    }

    pub(super) fn has_writes(&self) -> bool {
        let settings = Settings::with_unknown_nodes(&*self.workload);
        let writes = self.workload.probe(Access::Write(0, 1), "n0", &settings);
        !writes.is_empty()
    }
}

pub(super) fn with_options(load: Load, options: WorkloadOptions) -> Load {
    options
        .iter()
        .fold(load, |load, (name, value)| load.option(name, value))
}

/// One program of a challenge: a step of its lesson, or a solution.
pub struct Step {
    pub(super) name: String,
    /// Each run calls this once, so that runs do not share disks.
    prepare_run: Box<dyn Fn() -> MakeNode + Sync>,
}

impl Step {
    /// Creates a step that is not a value of `--strategy`.
    pub fn new<N: IntoNode + 'static>(name: &str, make_node: fn(&Context) -> N) -> Self {
        Self {
            name: name.to_owned(),
            prepare_run: Box::new(move || Rc::new(move |cx| any_node(make_node(cx)))),
        }
    }

    /// Creates a step for each value of `--strategy`. The nodes' disks take [`SYNC_TIME`] for a sync.
    pub fn all<S: ValueEnum + Copy + Sync + 'static, N: IntoNode + 'static>(
        make_node: fn(S, &Context) -> N,
    ) -> Vec<Self> {
        Self::all_with(move |strategy| {
            Rc::new(Disks::new(SYNC_TIME).give_to(move |cx| any_node(make_node(strategy, cx))))
        })
    }

    /// Creates a step for each value of `--strategy`. Each run calls `prepare_run`, whose result may own disks.
    pub fn all_with<S: ValueEnum + Copy + Sync + 'static>(
        prepare_run: impl Fn(S) -> MakeNode + Copy + Sync + 'static,
    ) -> Vec<Self> {
        S::value_variants()
            .iter()
            .filter_map(|&strategy| {
                Some(Self {
                    name: strategy.to_possible_value()?.get_name().to_owned(),
                    prepare_run: Box::new(move || prepare_run(strategy)),
                })
            })
            .collect()
    }

    /// Returns the function that creates the nodes of a new run.
    pub(super) fn node_factory(&self) -> impl Fn(&Context) -> Result<AnyNode> + Clone + use<> {
        let make_node = (self.prepare_run)();
        move |cx| make_node(cx)
    }
}

fn any_node(node: impl IntoNode) -> Result<AnyNode> {
    node.into_node().map(AnyNode::new)
}

/// A program together with its challenge.
#[derive(Clone, Copy)]
pub struct Solution<'a> {
    pub(super) challenge: &'a Challenge,
    pub(super) step: &'a Step,
}

impl Solution<'_> {
    /// Returns the names of the challenge and the strategy, such as `lin-kv hardened`.
    pub(super) fn name(&self) -> String {
        format!("{} {}", self.challenge.name, self.step.name)
    }

    pub(super) fn is_hardened(&self) -> bool {
        self.step.name == "hardened"
    }

    pub(super) fn limits(&self, nodes: usize) -> Option<Limits> {
        let limits = if self.is_hardened() {
            self.challenge.hardened_limits
        } else {
            self.challenge.simple_limits
        };
        limits.map(|limits| limits(nodes))
    }
}
