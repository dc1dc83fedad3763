//! A generator that sends one request to every node. Workloads use this generator in their final phase.

use super::{Generator, Invocation, Next, Turn};
use crate::history::{Kind, Operation};

/// Sends one request to every node. A request that does not succeed is retried, up to a maximum number of attempts.
///
/// The request for node *i* is sent by client thread *i*, which is assigned to that node. There must therefore be at
/// least as many threads as nodes.
pub struct EachNode {
    /// The request for each node.
    requests: Vec<Request>,
    /// The nodes whose request still has to be sent or retried.
    pending_nodes: Vec<usize>,
}

struct Request {
    invocation: Invocation,
    attempts_left: u32,
}

impl EachNode {
    /// Creates a generator that sends `request_for(node)` to each node, at most `attempts` times per node.
    pub fn new(
        nodes: &[String],
        attempts: u32,
        request_for: impl Fn(&str) -> Invocation,
    ) -> EachNode {
        EachNode {
            requests: nodes
                .iter()
                .map(|node| Request {
                    invocation: request_for(node),
                    attempts_left: attempts,
                })
                .collect(),
            pending_nodes: (0..nodes.len()).rev().collect(),
        }
    }
}

impl Generator for EachNode {
    fn next(&mut self, turn: &mut Turn<'_>) -> Next {
        let is_ready =
            |&node: &usize| self.requests[node].attempts_left > 0 && turn.threads.is_free(node);
        match self.pending_nodes.iter().rposition(is_ready) {
            Some(position) => {
                let node = self.pending_nodes.remove(position);
                let request = &mut self.requests[node];
                request.attempts_left -= 1;
                Next::invoke(node, turn.now, request.invocation.clone())
            }
            None if turn.threads.all_free() => Next::Done,
            None => Next::Wait(None),
        }
    }

    fn observe(&mut self, operation: &Operation) {
        if !operation.is_client() || !matches!(operation.kind, Kind::Fail | Kind::Info) {
            return;
        }
        let node = self.requests.iter().position(|Request { invocation, .. }| {
            invocation.f == operation.f && invocation.value == operation.value
        });
        if let Some(node) = node {
            self.pending_nodes.push(node);
        }
    }
}
