//! Reports the state of a lesson's program to Eddy, which displays it. The programs then need no code for that.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;

use glomers::AnyNode;
use glomers::prelude::*;

/// Returns a node that behaves like `node`, and calls `report` whenever its background task has run.
pub(crate) fn watched<N: Node>(node: N, report: fn(&N, &Context)) -> AnyNode {
    AnyNode::new(Watched { node, report })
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
pub(crate) async fn inspect_polls<T>(task: impl Future<Output = T>, after_poll: impl Fn()) -> T {
    let mut task = pin!(task);
    poll_fn(|task_cx| {
        let poll = task.as_mut().poll(task_cx);
        after_poll();
        poll
    })
    .await
}

struct Watched<N> {
    node: N,
    report: fn(&N, &Context),
}

impl<N: Node> Node for Watched<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        self.node.handle(request, cx).await
    }

    async fn background(&self, cx: &Context) {
        inspect_polls(self.node.background(cx), || (self.report)(&self.node, cx)).await;
    }
}
