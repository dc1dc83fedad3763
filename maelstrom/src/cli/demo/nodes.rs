//! The broadcast node that `eddy demo` tests. It has two versions: one is broken, and the other fixes the bug.

use std::cell::RefCell;
use std::collections::BTreeMap;

use glomers::prelude::*;

/// A request from a client or a neighbor. In Maelstrom's protocol, a broadcast value is called a `message`.
#[derive(Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Topology {
        topology: BTreeMap<String, Vec<String>>,
    },
    Broadcast {
        message: Value,
    },
    Read,
}

#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Reply {
    TopologyOk,
    BroadcastOk,
    ReadOk { messages: Vec<Value> },
}

/// A node that sends each new value to its neighbors.
#[derive(Default)]
struct Broadcast {
    /// Whether the node forwards the values that it receives from neighbors. Without forwarding, a value travels only
    /// one hop.
    forwards_values: bool,
    neighbors: RefCell<Vec<String>>,
    /// Every value received.
    values: RefCell<Vec<Value>>,
}

impl Broadcast {
    fn new(forwards_values: bool) -> Broadcast {
        Broadcast {
            forwards_values,
            ..Broadcast::default()
        }
    }

    fn receive(&self, message: Value, cx: &Context) {
        if self.values.borrow().contains(&message) {
            return;
        }
        self.values.borrow_mut().push(message.clone());
        let is_from_client = !cx.nodes().iter().any(|node| **node == *cx.sender());
        // This is the demo's bug. In the broken node, `forwards_values` is false, so the node never forwards a value
        // that came from a neighbor.
        if is_from_client || self.forwards_values {
            for neighbor in self.neighbors.borrow().iter() {
                if *neighbor != *cx.sender() {
                    let message = message.clone();
                    cx.send(neighbor, &Request::Broadcast { message });
                }
            }
        }
    }
}

impl Node for Broadcast {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Reply> {
        Ok(match request {
            Request::Topology { mut topology } => {
                *self.neighbors.borrow_mut() = topology.remove(cx.id()).unwrap_or_default();
                Reply::TopologyOk
            }
            Request::Broadcast { message } => {
                self.receive(message, cx);
                Reply::BroadcastOk
            }
            Request::Read => Reply::ReadOk {
                messages: self.values.borrow().clone(),
            },
        })
    }
}

/// Runs this process as a demo node.
pub(super) fn run(forwards_values: bool) -> std::process::ExitCode {
    glomers::run(move |_: &Context| Broadcast::new(forwards_values))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::Verdict;
    use crate::net::Latency;
    use crate::simulation::{Load, Simulation, ms, secs};
    use crate::workload::{Broadcast as BroadcastWorkload, Topology};

    fn verdict(forwards_values: bool) -> Verdict {
        let load = Load::of(BroadcastWorkload)
            .topology(Topology::Line)
            .rate(30.0)
            .time_limit(secs(3));
        let run = Simulation::new(7)
            .nodes(5, move |_: &Context| Broadcast::new(forwards_values))
            .latency(Latency::constant(ms(20)))
            .run(load);
        run.verdict()
    }

    #[test]
    fn broken_node_is_invalid_and_fixed_node_is_valid() {
        assert_eq!(verdict(false), Verdict::Invalid);
        assert_eq!(verdict(true), Verdict::Valid);
    }
}
