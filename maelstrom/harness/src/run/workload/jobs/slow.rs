//! The `slow` fault, which temporarily makes a node several times slower.

use rand::seq::IteratorRandom;

use super::Capacity;
use crate::cluster::nemesis::{Action, Fault, FaultContext, FaultRecord};
use crate::edn::Value;
use crate::run::workload::Settings;

/// How many times longer a job takes on a slow node.
const SLOWNESS_FACTOR: u64 = 5;

/// A fault that slows down one node at a time. It sends the node a `capacity` request that sets a lower speed.
#[derive(Clone, Debug)]
pub struct Slow {
    /// The source of the nodes' normal capacities. Its list of nodes is not used, because a shrunk run has fewer.
    settings: Settings,
    slow_node: Option<usize>,
}

impl Slow {
    /// Creates the fault for a cluster with these settings.
    pub fn new(settings: &Settings) -> Slow {
        Slow {
            settings: settings.clone(),
            slow_node: None,
        }
    }

    /// Makes jobs on `node` take `factor` times as long as normal. Returns the value to record in the history.
    fn set_slowness(&self, node: usize, factor: u64, context: &mut FaultContext<'_>) -> Value {
        let Capacity { slots, ms_per_unit } = Capacity::of_node(node, &self.settings);
        let capacity = Capacity {
            slots,
            ms_per_unit: ms_per_unit * factor,
        };
        context
            .actions
            .push(Action::Request(node, capacity.request()));
        let name = Value::from(context.nodes[node].as_str());
        Value::Map([(name, factor.into())].into())
    }
}

impl Fault for Slow {
    fn start(&mut self, context: &mut FaultContext<'_>) -> FaultRecord {
        let node = (0..context.nodes.len())
            .choose(context.rng)
            .expect("a cluster has nodes");
        self.slow_node = Some(node);
        FaultRecord {
            f: "slow",
            request: Value::keyword("one"),
            result: self.set_slowness(node, SLOWNESS_FACTOR, context),
        }
    }

    fn stop(&mut self, context: &mut FaultContext<'_>) -> FaultRecord {
        let result = match self.slow_node.take() {
            Some(node) => self.set_slowness(node, 1, context),
            None => Value::Nil,
        };
        FaultRecord {
            f: "recover-speed",
            request: Value::keyword("all"),
            result,
        }
    }

    fn name(&self) -> String {
        format!("slow one node by a factor of {SLOWNESS_FACTOR}")
    }
}
