//! Reports the state of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;

use glomers::AnyNode;
use glomers::prelude::*;

use crate::simple::{Entry, MyNode, Operation, Reply, Request, Role, Server};

/// How many entries at the end of a Raft log Eddy gets to see.
const SHOWN_ENTRIES: usize = 12;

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

/// Returns the state of a Raft server that Eddy draws, and compares with that of the other servers.
fn raft_state(server: &Server) -> Value {
    let entries = &server.log[1..];
    let omitted = entries.len().saturating_sub(SHOWN_ENTRIES);
    let describe = |entry: &Entry| json!({"entry": label(&entry.operation), "term": entry.term});
    json!({
        "role": format!("{:?}", server.role).to_lowercase(),
        "term": server.current_term,
        "log": entries[omitted..].iter().map(describe).collect::<Value>(),
        "before": omitted,
        "committed": server.commit_index,
    })
}

fn label(operation: &Operation) -> String {
    match operation {
        Operation::Read { key } => format!("{key}?"),
        Operation::Write { key, value } => format!("{key}={value}"),
        Operation::Cas { key, from, to } => format!("{key}={from}→{to}"),
    }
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

/// The Raft node of `simple.rs`, set up for the diagrams and the demonstrations of the lesson.
pub struct Watched {
    raft: MyNode,
    /// Whether to enable the Figure 8 bug: a leader commits entries without checking that they are from its own term.
    skips_term_check: bool,
}

impl Watched {
    /// Creates a follower with an empty log.
    pub fn new(cx: &Context) -> Self {
        let raft = MyNode::new(cx);
        // The book's readers can restart nodes, which breaks the invariants. In WebAssembly, a panic would end the whole
        // simulation.
        raft.server().monitor.is_lenient = cfg!(target_family = "wasm");
        Self {
            raft,
            skips_term_check: false,
        }
    }

    /// Creates a node with a deliberate bug. As leader, the node commits any entry that a quorum has stored, even an
    /// entry from an earlier term. Such an entry can still be overwritten, as in Figure 8 of the paper.
    pub fn without_term_check(cx: &Context) -> Self {
        let raft = MyNode::new(cx);
        raft.server().monitor.is_lenient = true;
        Self {
            raft,
            skips_term_check: true,
        }
    }

    /// Reports the node's state, even before its first change. If the Figure 8 bug is enabled, a leader first commits
    /// every entry that a quorum has stored.
    fn after_poll(&self, cx: &Context) {
        let mut server = self.raft.server();
        if self.skips_term_check && server.role == Role::Leader {
            let index = server.quorum_index(cx);
            server.commit(index);
        }
        cx.show(|| raft_state(&server));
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
