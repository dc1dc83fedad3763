//! A cluster of whole nodes in virtual time. The nodes run as they do without `--data-dir`: a node is a founder at its
//! first start, and rejoins if it has lost its disk.
//!
//! Eddy's simulation would end the run when a node exits, and cannot delay the messages of one link. The searches of
//! `restarts.rs` need both.

mod conditions;
pub(crate) mod node;
mod search;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{ms, secs};
use glomers::{Context, Disks, Link, Seams, serve};
use raft::{Appended, Envelope, LogEnd, Note, Options, Replica, Rpc, StartMode, Term};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinHandle, LocalSet, spawn_local};
use tokio::time::{Instant, sleep, sleep_until, timeout};

pub(crate) use self::conditions::Conditions;
use self::node::ListNode;
pub(crate) use self::search::{Timing, search};

/// The nodes' own limit for a request, as in `lin-kv`.
const REQUEST_TIMEOUT: Duration = ms(900);

const POLL_INTERVAL: Duration = ms(10);

/// A handle to a running cluster. Node `i` has the ID `n{i}`.
#[derive(Clone)]
pub(crate) struct LiveCluster {
    pub conditions: Conditions,
    state: Rc<RefCell<State>>,
}

struct State {
    rng: ChaCha8Rng,
    /// The nodes that have been started, and have not been killed since.
    processes: BTreeMap<usize, Process>,
    disks: BTreeMap<usize, Disks>,
    /// The nodes whose disks replace lost ones.
    replaced: BTreeSet<usize>,
    /// For a sender and a receiver, the time before which no message arrives.
    stalls: BTreeMap<(usize, usize), Instant>,
    /// The leader of the highest term so far.
    leader: Option<Leadership>,
    has_traffic: bool,
    /// The most up-to-date log in any response to a roll call.
    best_reported_log: LogEnd,
    request_count: u64,
    pending_requests: BTreeMap<u64, oneshot::Sender<Value>>,
    acknowledged: Vec<Write>,
}

struct Process {
    input: mpsc::UnboundedSender<Vec<u8>>,
    task: JoinHandle<()>,
    /// The process's log, followed by the error with which it has exited, if any.
    log: Rc<RefCell<String>>,
    /// Whether the process has sent or accepted an AppendEntries request.
    has_replicated: bool,
    /// The end of the process's Raft log at its latest pre-vote.
    log_end: LogEnd,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Leadership {
    pub node: usize,
    pub term: Term,
    /// The time of the leader's first AppendEntries request.
    pub since: Instant,
}

/// A write that a node has acknowledged.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Write {
    pub element: u64,
    pub node: usize,
}

#[derive(Deserialize)]
struct Message<B> {
    dest: String,
    body: B,
}

impl LiveCluster {
    /// Runs `scenario` on a cluster with random conditions, whose clients are running but whose nodes are not.
    pub(crate) fn run<T>(seed: Seed, scenario: impl AsyncFnOnce(Self, ChaCha8Rng) -> T) -> T {
        let mut rng = ChaCha8Rng::seed_from_u64(seed.0);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime");
        LocalSet::new().block_on(&runtime, async {
            let cluster = Self {
                conditions: Conditions::sample(&mut rng),
                state: Rc::new(RefCell::new(State {
                    rng: ChaCha8Rng::from_rng(&mut rng),
                    processes: BTreeMap::new(),
                    disks: BTreeMap::new(),
                    replaced: BTreeSet::new(),
                    stalls: BTreeMap::new(),
                    leader: None,
                    has_traffic: false,
                    best_reported_log: LogEnd::default(),
                    request_count: 0,
                    pending_requests: BTreeMap::new(),
                    acknowledged: Vec::new(),
                })),
            };
            spawn_local(
                cluster
                    .clone()
                    .generate_load(ChaCha8Rng::from_rng(&mut rng)),
            );
            scenario(cluster, rng).await
        })
    }

    /// Gives a node an empty disk for its next start.
    pub(crate) fn lose_disk(&self, node: usize) {
        let mut state = self.state.borrow_mut();
        state.disks.remove(&node);
        state.replaced.insert(node);
    }

    pub(crate) fn start(&self, node: usize) {
        let (link, input, mut output) = Link::in_memory();
        let log = Rc::new(RefCell::new(String::new()));
        let node_log = Rc::clone(&log);
        let log_line = Rc::new(move |line: &str| node_log.borrow_mut().extend([line, "\n"]));
        let seams = Seams {
            log: log_line.clone(),
            ..Seams::simulated(self.state.borrow_mut().rng.random())
        };
        let new_disks = Disks::new(self.conditions.sync_time);
        let disks = self
            .state
            .borrow_mut()
            .disks
            .entry(node)
            .or_insert(new_disks)
            .clone();
        let is_replacement = self.state.borrow().replaced.contains(&node);
        let make_node = move |cx: &Context| {
            disks.attach(cx);
            let options = Options {
                start_mode: is_replacement.then_some(StartMode::Rejoin),
                ..Options::with_request_timeout(REQUEST_TIMEOUT)
            };
            Replica::new(cx, options).map(ListNode)
        };
        let task = spawn_local(async move {
            if let Err(error) = serve(link, seams, make_node).await {
                log_line(&error.to_string());
            }
        });
        let process = Process {
            input,
            task,
            log,
            has_replicated: false,
            log_end: LogEnd::default(),
        };
        self.state.borrow_mut().processes.insert(node, process);
        let cluster = self.clone();
        spawn_local(async move {
            while let Some(line) = output.recv().await {
                cluster.route(node, line);
            }
        });
        let ids = Vec::from_iter((0..self.conditions.size).map(|i| format!("n{i}")));
        self.send_request(
            node,
            json!({"type": "init", "node_id": ids[node], "node_ids": ids}),
        );
        if self.conditions.is_warm {
            self.send_request(node, json!({"type": "read"}));
        }
    }

    /// Kills a node. The messages that it has sent still arrive.
    pub(crate) fn kill(&self, node: usize) {
        let process = self.state.borrow_mut().processes.remove(&node);
        process.expect("the node has been started").task.abort();
    }

    /// Holds back the messages that one node sends to another from now on, until `duration` has passed.
    pub(crate) fn stall(&self, from: usize, to: usize, duration: Duration) {
        let until = Instant::now() + duration;
        self.state.borrow_mut().stalls.insert((from, to), until);
    }

    /// Stalls all links between two groups of nodes.
    pub(crate) fn separate(&self, left: &[usize], right: &[usize], duration: Duration) {
        for &a in left {
            for &b in right {
                self.stall(a, b, duration);
                self.stall(b, a, duration);
            }
        }
    }

    pub(crate) fn log(&self, node: usize) -> String {
        self.state.borrow().processes[&node].log.borrow().clone()
    }

    pub(crate) fn has_exited(&self, node: usize) -> bool {
        self.state.borrow().processes[&node].task.is_finished()
    }

    /// Waits until each of `nodes` has acknowledged a write, and returns how long that took. Returns `None` after
    /// `limit`. No write is sent before the nodes have found a leader by themselves, so an idle cluster stays idle.
    pub(crate) async fn time_until_serving(
        &self,
        nodes: &[usize],
        limit: Duration,
    ) -> Option<Duration> {
        let start = Instant::now();
        while start.elapsed() <= limit {
            if nodes.iter().all(|&node| self.has_replicated(node)) {
                let writes = nodes
                    .iter()
                    .map(|&node| spawn_local(self.clone().write(node)));
                let mut are_acknowledged = true;
                for write in Vec::from_iter(writes) {
                    are_acknowledged &= write.await.expect("the client does not panic");
                }
                if are_acknowledged {
                    return Some(start.elapsed());
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    fn has_replicated(&self, node: usize) -> bool {
        self.state.borrow().processes[&node].has_replicated
    }

    /// Returns whether a roll call has reported entries that no node has anymore. Only a cluster that has had no leader
    /// for an election timeout gives a valid answer, because only pre-votes show where the nodes' logs end.
    pub(crate) fn has_lost_reported_entries(&self) -> bool {
        let state = self.state.borrow();
        state
            .processes
            .values()
            .all(|process| process.log_end < state.best_reported_log)
    }

    pub(crate) fn acknowledged_writes(&self) -> Vec<Write> {
        self.state.borrow().acknowledged.clone()
    }

    /// Waits until a node has sent a message to another.
    pub(crate) async fn first_message(&self) {
        while !self.state.borrow().has_traffic {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits for a leader of a term after `term`.
    pub(crate) async fn leader_after(&self, term: Term) -> Leadership {
        let deadline = Instant::now() + secs(60);
        while Instant::now() < deadline {
            if let Some(leader) = self
                .state
                .borrow()
                .leader
                .filter(|leader| leader.term > term)
            {
                return leader;
            }
            sleep(POLL_INTERVAL).await;
        }
        panic!("no leader after term {term}: {:?}", self.conditions);
    }

    /// Appends a new element at a node. Returns whether the node acknowledged the write.
    async fn write(self, node: usize) -> bool {
        let element = self.state.borrow().request_count;
        let reply = self
            .call(node, json!({"type": "append", "element": element}))
            .await;
        let is_acknowledged = reply["type"] == "append_ok";
        if is_acknowledged {
            self.state
                .borrow_mut()
                .acknowledged
                .push(Write { element, node });
        }
        is_acknowledged
    }

    /// Adds `bytes` to the replicated state, and waits until the nodes have taken a snapshot of it.
    pub(crate) async fn pad_state(&self, bytes: usize) {
        // Nodes take a snapshot once their log has 1 MiB. The state must be large by then, so it grows first.
        for request in [
            json!({"type": "pad", "state_bytes": bytes, "log_bytes": 0}),
            json!({"type": "pad", "state_bytes": bytes, "log_bytes": 1 << 20}),
        ] {
            assert_eq!(self.call(0, request).await["type"], "pad_ok");
        }
        sleep(secs(1)).await;
    }

    /// Reads the list at a node. Returns `None` if the request fails.
    pub(crate) async fn read(self, node: usize) -> Option<Vec<u64>> {
        let mut reply = self.call(node, json!({"type": "read"})).await;
        serde_json::from_value(reply["list"].take()).ok()
    }

    async fn generate_load(self, mut rng: ChaCha8Rng) {
        let Some(mean_interval) = secs(1).checked_div(self.conditions.rate) else {
            return;
        };
        loop {
            sleep(rng.random_range(Duration::ZERO..2 * mean_interval)).await;
            spawn_local(
                self.clone()
                    .write(rng.random_range(0..self.conditions.size)),
            );
        }
    }

    /// Returns the body of a request's reply, or null if there is none within a second.
    async fn call(&self, node: usize, body: Value) -> Value {
        let reply = timeout(secs(1), self.send_request(node, body)).await;
        reply.ok().and_then(Result::ok).unwrap_or_default()
    }

    fn send_request(&self, node: usize, mut body: Value) -> oneshot::Receiver<Value> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.state.borrow_mut();
        let msg_id = state.request_count;
        state.request_count += 1;
        state.pending_requests.insert(msg_id, sender);
        body["msg_id"] = json!(msg_id);
        let message = json!({"src": "c1", "dest": format!("n{node}"), "body": body});
        state.deliver(node, message.to_string());
        receiver
    }

    /// Passes a line of a node's output to the client or the node that it addresses.
    fn route(&self, from: usize, line: String) {
        let mut state = self.state.borrow_mut();
        let Ok(Message { dest, body }) = serde_json::from_str(&line) else {
            return state.complete_request(&line);
        };
        let to = dest[1..].parse().expect("a node's ID");
        state.observe(from, body);
        let Conditions {
            latency,
            has_jitter,
            ..
        } = self.conditions;
        let min_latency = if has_jitter { Duration::ZERO } else { latency };
        let arrival = Instant::now() + state.rng.random_range(min_latency..=latency);
        let arrival = state
            .stalls
            .get(&(from, to))
            .map_or(arrival, |&until| until.max(arrival));
        let state = Rc::clone(&self.state);
        spawn_local(async move {
            sleep_until(arrival).await;
            state.borrow().deliver(to, line);
        });
    }
}

impl State {
    /// Delivers a message, or drops it if the node is down.
    fn deliver(&self, node: usize, line: String) {
        if let Some(process) = self.processes.get(&node) {
            let _ = process.input.send(line.into_bytes());
        }
    }

    fn complete_request(&mut self, line: &str) {
        let Message::<Value> { body, .. } = serde_json::from_str(line).expect("a message");
        let msg_id = body["in_reply_to"].as_u64().expect("a reply");
        let client = self.pending_requests.remove(&msg_id).expect("one reply");
        // The client may have stopped waiting.
        let _ = client.send(body);
    }

    /// Records what a Raft message shows about its sender.
    fn observe(
        &mut self,
        node: usize,
        Envelope {
            term,
            rpc,
            admission,
        }: Envelope<IgnoredAny>,
    ) {
        self.has_traffic = true;
        if let Note::Present {
            report: Some(report),
            ..
        } = admission
        {
            self.best_reported_log = self.best_reported_log.max(report.log);
        }
        let Some(process) = self.processes.get_mut(&node) else {
            return;
        };
        match rpc {
            Rpc::PreVote {
                last_log_index: index,
                last_log_term: term,
            } => {
                process.log_end = LogEnd { term, index };
            }
            Rpc::AppendEntries { .. } => {
                process.has_replicated = true;
                if self.leader.is_none_or(|leader| leader.term < term) {
                    let since = Instant::now();
                    self.leader = Some(Leadership { node, term, since });
                }
            }
            Rpc::AppendEntriesReply {
                outcome: Appended::Matched(_),
                ..
            } => process.has_replicated = true,
            _ => {}
        }
    }
}
