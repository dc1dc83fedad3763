//! Wraps the one-file Raft (`simple.rs`) for the lesson. The wrapper reports each node's state for the lesson's
//! diagrams, and can reproduce the bug in Figure 8 of the Raft paper.

use std::future::poll_fn;
use std::pin::pin;

use glomers::prelude::*;

use crate::simple::{Entry, Operation, Raft, Reply, Request, Role};

/// The number of entries, from the end of the log, that are shown in visualizations.
const MAX_DISPLAYED_ENTRIES: usize = 12;

/// A node of the one-file Raft that reports its state.
pub struct Watched {
    raft: Raft,
    /// Whether a leader commits entries without checking that they are from its own term, which is the bug.
    skips_term_check: bool,
}

impl Watched {
    /// Creates a follower with an empty log.
    pub fn new(cx: &Context) -> Self {
        Self {
            raft: Raft::new(cx),
            skips_term_check: false,
        }
    }

    /// Creates a node with a deliberate bug. As leader, the node commits any entry that is stored on a quorum, even an
    /// entry from an earlier term. Such an entry can be overwritten, as in Figure 8 of the paper.
    pub fn without_term_check(cx: &Context) -> Self {
        Self {
            skips_term_check: true,
            ..Self::new(cx)
        }
    }

    /// Runs `task`, and calls `inspect` each time the task yields.
    async fn run_and_inspect<T>(&self, task: impl Future<Output = T>, cx: &Context) -> T {
        let mut task = pin!(task);
        poll_fn(|task_cx| {
            let poll = task.as_mut().poll(task_cx);
            self.inspect(cx);
            poll
        })
        .await
    }

    /// Reports the server's state. If the term check is disabled, first commits whatever a quorum has stored.
    fn inspect(&self, cx: &Context) {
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
        self.run_and_inspect(self.raft.handle(request, cx), cx)
            .await
    }

    async fn background(&self, cx: &Context) {
        self.run_and_inspect(self.raft.background(cx), cx).await;
    }
}

/// Returns an entry's term and a short label, such as `x=1`.
fn describe_entry(entry: &Entry) -> Value {
    let label = match &entry.operation {
        Operation::Read { key } => format!("{key}?"),
        Operation::Write { key, value } => format!("{key}={value}"),
        Operation::Cas { key, from, to } => format!("{key}={from}→{to}"),
    };
    json!({ "entry": label, "term": entry.term })
}
