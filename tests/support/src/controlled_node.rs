//! Runs a single node under a test's control. The test delivers the node's messages and advances its clock.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use glomers::{Context, IntoNode, Link, Seams, serve};
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::LocalSet;

/// A node with its own tokio runtime and a virtual clock. The node runs, and its clock advances, only during calls to
/// the methods of this type. A write to a real disk takes no virtual time. Dropping a `ControlledNode` kills the node.
pub struct ControlledNode {
    id: String,
    input: UnboundedSender<Vec<u8>>,
    output: UnboundedReceiver<String>,
    /// The last state that the node reported by calling `Context::show`. `take_new_state` resets this field to `None`.
    state: Rc<RefCell<Option<String>>>,
    tasks: LocalSet,
    runtime: Runtime,
}

impl ControlledNode {
    /// Starts a node and initializes it.
    ///
    /// # Errors
    ///
    /// Returns the error text if the node replies to `init` with an error.
    pub fn start<M: IntoNode + 'static>(
        id: &str,
        nodes: &[&str],
        make_node: impl FnOnce(&Context) -> M + 'static,
    ) -> Result<Self, String> {
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime");
        let state = Rc::new(RefCell::new(None));
        let latest_state = Rc::clone(&state);
        let log = Rc::new(move |line: &str| {
            if let Some(state) = line.strip_prefix("state ") {
                latest_state.replace(Some(state.to_owned()));
            }
        });
        let (link, input, output) = Link::in_memory();
        let tasks = LocalSet::new();
        tasks.spawn_local(async move {
            // `Seams` holds the node's wall clock, random seed and logger.
            let seams = Seams {
                log,
                ..Seams::simulated(0)
            };
            serve(link, seams, make_node).await
        });
        let mut node = Self {
            id: id.to_owned(),
            input,
            output,
            state,
            tasks,
            runtime,
        };
        node.send(
            "c0",
            json!({"type": "init", "msg_id": 0, "node_id": id, "node_ids": nodes}),
        );
        let reply = node.next_body().expect("the node answers init");
        match reply["text"].as_str() {
            Some(error) => Err(error.to_owned()),
            None => Ok(node),
        }
    }

    /// Wraps `body` in a message whose sender is `src`, and passes the message to [`deliver`](Self::deliver).
    pub fn send(&self, src: &str, body: Value) {
        self.deliver(json!({"src": src, "dest": self.id, "body": body}).to_string());
    }

    /// Delivers a line of input, and then runs the node for one millisecond.
    pub fn deliver(&self, line: String) {
        self.input
            .send(line.into_bytes())
            .expect("the node is still running");
        self.run_for(Duration::from_millis(1));
    }

    /// Runs the node for `duration` of virtual time.
    pub fn run_for(&self, duration: Duration) {
        let sleep = async { tokio::time::sleep(duration).await };
        self.tasks.block_on(&self.runtime, sleep);
    }

    /// Removes and returns the node's oldest unread line of output, if there is one.
    pub fn next_line(&mut self) -> Option<String> {
        self.output.try_recv().ok()
    }

    /// Removes the node's oldest unread message, if there is one, and returns the message's body.
    pub fn next_body(&mut self) -> Option<Value> {
        let mut message: Value = serde_json::from_str(&self.next_line()?).expect("JSON");
        Some(message["body"].take())
    }

    /// Returns the node's state as JSON, or `None` if the state has not changed since the last call. To make the node
    /// report its state, call [`watch_states(true)`](glomers::watch_states) before starting the node.
    #[allow(dead_code, reason = "only the tests of Raft's invariants call this")]
    pub fn take_new_state(&self) -> Option<String> {
        self.state.take()
    }
}
