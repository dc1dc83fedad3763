//! Reports the state of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;

use glomers::AnyNode;
use glomers::prelude::*;

use crate::simple::{Entry, MyNode, Operation, Reply, Request, Role};

/// The maximum number of log entries in a diagram. Only the newest entries are shown.
const MAX_DISPLAYED_ENTRIES: usize = 12;

/// Returns a node that behaves like `node`, and calls `report` whenever its background task has run.
pub(crate) fn watched<N: Node>(node: N, report: fn(&N, &Context)) -> AnyNode {
    AnyNode::new(WatchedStep { node, report })
}

/// Reports the state of a node in primary-backup replication.
pub(crate) fn show_replica(
    is_primary: bool,
    view: usize,
    store: &BTreeMap<String, Value>,
    cx: &Context,
) {
    cx.show(|| {
        let role = if is_primary { "primary" } else { "backup" };
        let labels: Vec<String> = store
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        json!({ "role": role, "view": view, "has": labels })
    });
}

/// Runs `task`, and calls `after_poll` each time the task has been polled.
async fn inspect_polls<T>(task: impl Future<Output = T>, after_poll: impl Fn()) -> T {
    let mut task = pin!(task);
    poll_fn(|task_cx| {
        let poll = task.as_mut().poll(task_cx);
        after_poll();
        poll
    })
    .await
}

struct WatchedStep<N> {
    node: N,
    report: fn(&N, &Context),
}

impl<N: Node> Node for WatchedStep<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        self.node.handle(request, cx).await
    }

    async fn background(&self, cx: &Context) {
        inspect_polls(self.node.background(cx), || (self.report)(&self.node, cx)).await;
    }
}

/// The Raft node of `simple.rs`, which also reports its state for the diagrams.
pub struct Watched {
    raft: MyNode,
    /// Whether to enable the Figure 8 bug: a leader commits entries without checking that they are from its own term.
    skips_term_check: bool,
}

impl Watched {
    /// Creates a follower with an empty log.
    pub fn new(cx: &Context) -> Self {
        Self {
            raft: MyNode::new(cx),
            skips_term_check: false,
        }
    }

    /// Creates a node with a deliberate bug. As leader, the node commits any entry that a quorum has stored, even an
    /// entry from an earlier term. Such an entry can still be overwritten, as in Figure 8 of the paper.
    pub fn without_term_check(cx: &Context) -> Self {
        Self {
            skips_term_check: true,
            ..Self::new(cx)
        }
    }

    /// Reports the node's state for the diagrams. If the Figure 8 bug is enabled, a leader first commits every entry
    /// that a quorum has stored.
    fn after_poll(&self, cx: &Context) {
        let mut server = self.raft.server.borrow_mut();
        if self.skips_term_check && server.role == Role::Leader {
            let index = server.quorum_index(cx);
            server.commit(index);
        }
        cx.show(|| {
            let log = &server.log[1..];
            let hidden_count = log.len().saturating_sub(MAX_DISPLAYED_ENTRIES);
            json!({
                "role": format!("{:?}", server.role).to_lowercase(),
                "term": server.current_term,
                "log": log[hidden_count..].iter().map(describe_entry).collect::<Value>(),
                "before": hidden_count,
                "committed": server.commit_index,
            })
        });
    }
}

impl Node for Watched {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        inspect_polls(self.raft.handle(request, cx), || self.after_poll(cx)).await
    }

    async fn background(&self, cx: &Context) {
        inspect_polls(self.raft.background(cx), || self.after_poll(cx)).await;
    }
}

/// Returns a JSON object with an entry's term and a short label. For example, a write has the label `x=1`.
fn describe_entry(entry: &Entry) -> Value {
    let label = match &entry.operation {
        Operation::Read { key } => format!("{key}?"),
        Operation::Write { key, value } => format!("{key}={value}"),
        Operation::Cas { key, from, to } => format!("{key}={from}→{to}"),
    };
    json!({ "entry": label, "term": entry.term })
}
