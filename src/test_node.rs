//! Runs a single node under a test's control.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::LocalSet;
use tokio::time::{Instant, sleep, timeout_at};

use crate::{AnyNode, Context, Disks, Error, ErrorCode, IntoNode, Link, Result, Seams, serve};

/// How long [`TestNode::call`] waits for a reply, in virtual time. Maelstrom's clients wait no longer.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The sender of [`TestNode::call`]'s requests.
const CLIENT: &str = "c0";

type MakeNode = Rc<dyn Fn(&Context) -> Result<AnyNode>>;

/// One node in a test, with a simulated disk and a virtual clock. The test plays its clients, its
/// peers and Maelstrom's services.
///
/// The node runs only during calls to these methods, and does the same in every run of the test.
/// They block, so use them in a plain `#[test]`. The [front page](crate#surviving-a-crash) has an
/// example.
pub struct TestNode {
    id: String,
    nodes: Vec<String>,
    make_node: MakeNode,
    start_count: u64,
    last_msg_id: u64,
    /// The messages that a call has passed over.
    unread: VecDeque<String>,
    log: Rc<RefCell<Vec<String>>>,
    process: Process,
    started_at: Instant,
    runtime: Runtime,
}

/// One start of the node. Dropping it kills the node.
struct Process {
    input: UnboundedSender<Vec<u8>>,
    output: UnboundedReceiver<String>,
    tasks: LocalSet,
}

impl TestNode {
    /// Starts `n0`, the only node of its cluster. `make` creates the node, as for [`run`](crate::run).
    ///
    /// # Panics
    ///
    /// Panics if the node refuses to start.
    #[track_caller]
    pub fn start<M: IntoNode>(make: impl Fn(&Context) -> M + 'static) -> Self {
        Self::in_cluster("n0", &["n0"], make).expect("the node refuses to start")
    }

    /// Starts the node `id` of a cluster of `nodes`.
    ///
    /// # Errors
    ///
    /// Returns the error with which the node refuses to start.
    pub fn in_cluster<M: IntoNode>(
        id: &str,
        nodes: &[&str],
        make: impl Fn(&Context) -> M + 'static,
    ) -> Result<Self> {
        let disks = Disks::default();
        let make_node = move |cx: &Context| {
            disks.attach(cx);
            make(cx).into_node().map(AnyNode::new)
        };
        Self::with_erased_type(id, nodes, Rc::new(make_node))
    }

    fn with_erased_type(id: &str, nodes: &[&str], make_node: MakeNode) -> Result<Self> {
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()?;
        let started_at = runtime.block_on(async { Instant::now() });
        let log = Rc::default();
        let mut node = Self {
            id: id.to_owned(),
            nodes: nodes.iter().map(ToString::to_string).collect(),
            process: Process::spawn(&make_node, 0, started_at, &log),
            make_node,
            start_count: 1,
            last_msg_id: 0,
            unread: VecDeque::new(),
            log,
            started_at,
            runtime,
        };
        node.initialize().map(|()| node)
    }

    /// Sends a client's request, and returns the body of the reply, without its `in_reply_to`. An
    /// error is a reply too. The node's other messages stay for [`next_body`](Self::next_body).
    ///
    /// # Panics
    ///
    /// Panics, and shows the node's log, if no reply comes within five seconds of virtual time.
    #[track_caller]
    pub fn call(&mut self, mut request: Value) -> Value {
        self.last_msg_id += 1;
        request["msg_id"] = self.last_msg_id.into();
        self.push_line(json!({"src": CLIENT, "dest": self.id, "body": request}).to_string());
        let Some(reply) = self.wait_for_reply() else {
            let log = self.log.borrow().join("\n");
            panic!("no reply to {request} within {CALL_TIMEOUT:?}. The node's log:\n{log}");
        };
        reply
    }

    /// Kills the node, and starts it again on the same disk. Its unread messages are lost.
    ///
    /// # Panics
    ///
    /// Panics if the node refuses to start.
    #[track_caller]
    pub fn restart(&mut self) {
        self.unread.clear();
        let seed = self.start_count;
        self.start_count += 1;
        self.process = Process::spawn(&self.make_node, seed, self.started_at, &self.log);
        self.initialize().expect("the node refuses to start");
    }

    /// Sends a message from `src`, and runs the node for one millisecond.
    pub fn send(&self, src: &str, body: Value) {
        self.deliver(json!({"src": src, "dest": self.id, "body": body}).to_string());
    }

    /// Delivers a line of input, such as another node's [output](Self::next_line), and runs the node
    /// for one millisecond.
    pub fn deliver(&self, line: String) {
        self.push_line(line);
        self.run_for(Duration::from_millis(1));
    }

    /// Runs the node for `duration` of virtual time.
    pub fn run_for(&self, duration: Duration) {
        let wait = async { sleep(duration).await };
        self.process.tasks.block_on(&self.runtime, wait);
    }

    /// Takes the node's oldest unread message, as a line of JSON.
    pub fn next_line(&mut self) -> Option<String> {
        self.unread
            .pop_front()
            .or_else(|| self.process.output.try_recv().ok())
    }

    /// Takes the node's oldest unread message, and returns its body.
    pub fn next_body(&mut self) -> Option<Value> {
        Some(parse(&self.next_line()?)["body"].take())
    }

    /// Takes the lines that the node has logged, and the error with which it has stopped, if any.
    pub fn take_log(&self) -> Vec<String> {
        self.log.take()
    }

    fn initialize(&mut self) -> Result<()> {
        let init = json!({"type": "init", "msg_id": self.last_msg_id, "node_id": self.id, "node_ids": self.nodes});
        self.push_line(json!({"src": CLIENT, "dest": self.id, "body": init}).to_string());
        let Some(reply) = self.wait_for_reply() else {
            return Err(Error::crash(self.log.borrow().join("\n")));
        };
        if let Some(text) = reply["text"].as_str() {
            return Err(Error::new(ErrorCode::deserialize(&reply["code"])?, text));
        }
        self.run_for(Duration::from_millis(1));
        Ok(())
    }

    fn push_line(&self, line: String) {
        // A node that has stopped ignores its input, as a dead process does.
        let _ = self.process.input.send(line.into_bytes());
    }

    /// Runs the node until it answers the latest request, stops, or runs out of time.
    fn wait_for_reply(&mut self) -> Option<Value> {
        let Process { output, tasks, .. } = &mut self.process;
        tasks.block_on(&self.runtime, async {
            let deadline = Instant::now() + CALL_TIMEOUT;
            loop {
                let line = timeout_at(deadline, output.recv()).await.ok()??;
                let mut message = parse(&line);
                if message["dest"] == CLIENT && message["body"]["in_reply_to"] == self.last_msg_id {
                    message["body"].as_object_mut()?.remove("in_reply_to");
                    return Some(message["body"].take());
                }
                self.unread.push_back(line);
            }
        })
    }
}

impl Process {
    fn spawn(
        make_node: &MakeNode,
        seed: u64,
        started_at: Instant,
        log: &Rc<RefCell<Vec<String>>>,
    ) -> Self {
        let (link, input, output) = Link::in_memory();
        let log = Rc::clone(log);
        let log = Rc::new(move |line: &str| log.borrow_mut().push(line.to_owned()));
        let seams = Seams {
            wall_clock: Rc::new(move || started_at.elapsed()),
            seed,
            log: log.clone(),
        };
        let make_node = Rc::clone(make_node);
        let tasks = LocalSet::new();
        tasks.spawn_local(async move {
            if let Err(error) = serve(link, seams, |cx| make_node(cx)).await {
                log(&format!("{error:#}"));
            }
        });
        Self {
            input,
            output,
            tasks,
        }
    }
}

fn parse(line: &str) -> Value {
    serde_json::from_str(line).expect("the runtime writes JSON")
}
