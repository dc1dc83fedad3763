//! A cluster in virtual time whose client sends raw text. Eddy's own clients send only well-formed requests.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use eddy_harness::edn::{json_text, parse_json};
use eddy_harness::seed::Seed;
use eddy_harness::service::{self, Service, ServiceOptions};
use eddy_harness::simulation::{ms, secs};
use glomers::{Context, Link, Seams, serve};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{Instant, sleep};

use crate::claims::{MakeNode, Step};

pub(super) const NODES: [&str; 3] = ["n0", "n1", "n2"];

const LATENCY: Duration = ms(1);

/// How long a client waits for a reply, as in Maelstrom.
const CLIENT_TIMEOUT: Duration = secs(5);

/// Three nodes and Maelstrom's services, on a network without faults.
pub struct Cluster {
    make_node: MakeNode,
    started_at: Instant,
    /// The number of clients and node starts so far. Each gets its own name or seed.
    counter: Cell<u64>,
    running: RefCell<BTreeMap<&'static str, JoinHandle<anyhow::Result<()>>>>,
    network: Rc<RefCell<Network>>,
}

struct Network {
    inputs: BTreeMap<String, UnboundedSender<Vec<u8>>>,
    services: BTreeMap<&'static str, Box<dyn Service>>,
    /// The body of the reply to each client.
    replies: BTreeMap<String, String>,
    /// While this is `Some`, it collects the requests that nodes send to each other.
    recorded: Option<Vec<Value>>,
}

#[derive(Deserialize)]
struct Message<'a> {
    src: &'a str,
    dest: &'a str,
    body: &'a RawValue,
}

impl Cluster {
    /// Starts all nodes.
    pub(super) fn start(step: &Step) -> Self {
        let network = Network {
            inputs: BTreeMap::new(),
            services: BTreeMap::from_iter(service::all(ServiceOptions::default())),
            replies: BTreeMap::new(),
            recorded: None,
        };
        let cluster = Self {
            make_node: Rc::new(step.node_factory()),
            started_at: Instant::now(),
            counter: Cell::new(0),
            running: RefCell::default(),
            network: Rc::new(RefCell::new(network)),
        };
        for node in NODES {
            cluster.start_node(node);
        }
        cluster
    }

    /// Kills a node, and starts it again.
    pub(super) async fn restart(&self, node: &'static str) {
        self.running.borrow()[node].abort();
        sleep(LATENCY).await;
        self.start_node(node);
    }

    fn start_node(&self, node: &'static str) {
        let (link, input, output) = Link::in_memory();
        let started_at = self.started_at;
        let seams = Seams {
            wall_clock: Rc::new(move || started_at.elapsed()),
            seed: self.next_number(),
            log: Rc::new(|_| {}),
        };
        let make_node = Rc::clone(&self.make_node);
        let task = spawn_local(serve(link, seams, move |cx: &Context| make_node(cx)));
        self.running.borrow_mut().insert(node, task);
        self.network.borrow_mut().inputs.insert(node.into(), input);
        spawn_local(carry(output, Rc::clone(&self.network)));
        let init = json!({"type": "init", "node_id": node, "node_ids": NODES});
        self.send(node, &init.to_string());
    }

    fn next_number(&self) -> u64 {
        self.counter.replace(self.counter.get() + 1)
    }

    /// Returns a node that has stopped, if there is one.
    pub(super) fn stopped_node(&self) -> Option<&'static str> {
        let running = self.running.borrow();
        NODES.into_iter().find(|node| running[node].is_finished())
    }

    /// Sends a request from a new client, and returns the client's name. `body` is an object without a `msg_id`.
    pub(super) fn send(&self, node: &str, body: &str) -> String {
        let client = format!("c{}", self.next_number());
        let fields = body.strip_prefix('{').expect("a body is an object");
        let line = format!(r#"{{"src":"{client}","dest":"{node}","body":{{"msg_id":1,{fields}}}"#);
        self.network.borrow().deliver(node, line);
        client
    }

    /// Sends a request, and returns the body of the reply, or `None` after a timeout.
    pub async fn call(&self, node: &str, body: &str) -> Option<String> {
        let client = self.send(node, body);
        let deadline = Instant::now() + CLIENT_TIMEOUT;
        while Instant::now() < deadline {
            sleep(10 * LATENCY).await;
            if let Some(reply) = self.network.borrow_mut().replies.remove(&client) {
                return Some(reply);
            }
        }
        None
    }

    /// Returns the bodies of the requests that nodes send to each other while `task` runs.
    pub(super) async fn record(&self, task: impl Future<Output = ()>) -> Vec<Value> {
        self.network.borrow_mut().recorded = Some(Vec::new());
        task.await;
        let recorded = self.network.borrow_mut().recorded.take();
        recorded.expect("recordings do not overlap")
    }
}

/// Carries the messages of one node.
async fn carry(mut output: UnboundedReceiver<String>, network: Rc<RefCell<Network>>) {
    let mut lines = Vec::new();
    while output.recv_many(&mut lines, usize::MAX).await > 0 {
        sleep(LATENCY).await;
        for line in lines.drain(..) {
            network.borrow_mut().route(&line);
        }
    }
}

impl Network {
    fn route(&mut self, line: &str) {
        let Message { src, dest, body } = serde_json::from_str(line).expect("nodes send messages");
        // Like Eddy's network, keep all digits of an integer beyond 64 bits.
        let parse = || parse_json(body.get()).ok();
        if let Some(service) = self.services.get_mut(dest) {
            // A service ignores a request that it cannot parse.
            let Some(request) = parse() else { return };
            let mut reply = service
                .handle(src, &request, &mut Seed(1).stream("service"))
                .expect("the service knows the request");
            reply["in_reply_to"] = request["msg_id"].clone();
            let message = json!({"src": dest, "dest": src, "body": reply});
            self.deliver(src, json_text(&message));
        } else if NODES.contains(&dest) {
            if let Some(recorded) = &mut self.recorded {
                recorded.extend(parse().filter(|body| body.get("in_reply_to").is_none()));
            }
            self.deliver(dest, line.to_owned());
        } else {
            self.replies.insert(dest.to_owned(), body.get().to_owned());
        }
    }

    fn deliver(&self, node: &str, line: String) {
        // A message to a node that has stopped is lost.
        let _ = self.inputs[node].send(line.into_bytes());
    }
}
