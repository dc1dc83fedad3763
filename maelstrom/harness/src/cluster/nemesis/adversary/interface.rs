//! What a run needs from an attack of either kind.

use std::time::Duration;

use super::{Adversary, MoveId, Moves};
use crate::cluster::host::Host;
use crate::cluster::nemesis::{FaultContext, FaultRecord};
use crate::cluster::net::{FaultId, Message};
use crate::edn::Value;
use crate::history::Operation;

/// A state machine that watches a run, and answers with faults and client requests.
pub(crate) trait Attacker {
    /// Observes that a node has sent a message to another node.
    fn on_message_sent(&mut self, now: Duration, message: &Message);

    /// Observes that a message between two servers has arrived. A server is a node or a service.
    fn on_message_delivered(&mut self, _delivery: Delivery<'_>) {}

    /// Observes that an operation of `request` begins at this index of the history.
    fn on_invocation(&mut self, _request: Request, _index: usize) {}

    /// Observes that one of the attack's writes was acknowledged.
    fn on_write_acknowledged(&mut self, now: Duration, request: Request);

    /// Observes that one of the attack's reads succeeded.
    fn on_read_completed(&mut self, _completion: &Operation) {}

    /// Sets crash points, and observes what the nodes have done to their files. It is called before and after each task.
    fn watch_files(&mut self, _now: Duration, _host: &mut dyn Host) {}

    /// Returns the time of the next task, or `None` if all rounds have finished.
    fn next_at(&self) -> Option<Duration>;

    /// Runs the earliest task, and returns the records to add to the history.
    fn run_next_task(&mut self, now: Duration, cx: &mut FaultContext<'_>) -> Vec<FaultRecord>;

    /// Returns the requests that the tasks have produced since the last call.
    fn take_requests(&mut self) -> Vec<Request>;

    /// If the connected nodes have stopped serving, hands over the partition, which then outlasts the attack.
    fn take_held_partition(&mut self) -> Option<FaultId> {
        None
    }

    /// Ends the attack and all its faults. Returns the records to add to the history.
    fn end(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord>;

    fn moves(&mut self) -> &mut Moves;
}

/// A client request that the adversary wants the test runner to send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub node: usize,
    /// The key to read or write. The adversary's keys are numbered from 0.
    pub key: u64,
    /// True for a write of a new value, and false for a read.
    pub is_write: bool,
    /// The value to write, if the attack looks for it in messages. Otherwise the runner chooses one.
    pub value: Option<u64>,
    /// The key's last value, if the write should be an [update](crate::run::workload::Workload::update_probe) of it.
    pub old_value: Option<u64>,
    /// Whether the node is isolated, in which case no reply is expected.
    pub is_node_isolated: bool,
    /// The move that caused the request.
    pub cause: MoveId,
}

/// A message that has arrived. Its sender and its receiver are the index of a node, or `None` for a service.
#[derive(Clone, Copy)]
pub(crate) struct Delivery<'a> {
    pub id: u64,
    pub from: Option<usize>,
    pub to: Option<usize>,
    pub body: &'a str,
}

/// Returns the history record for a sentence about what the adversary did or observed.
pub(super) fn description(kind: &'static str, sentence: String) -> FaultRecord {
    FaultRecord {
        f: Adversary::NAME,
        request: Value::keyword(kind),
        result: sentence.into(),
    }
}

/// Formats a list of nodes, such as `n0, n1 and n4`.
pub(super) fn format_node_names(nodes: &[usize], cx: &FaultContext<'_>) -> String {
    crate::tools::text::list(nodes.iter().map(|node| cx.nodes[*node].clone()))
}
