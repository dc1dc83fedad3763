//! Starts nodes with backups and with the directories of other clusters.
//!
//! A simulation ends when a node exits, so these tests have a small cluster of their own, in which the other nodes go on.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{for_seeds, ms};
use glomers::disk::Disks;
use glomers::{Context, Link, Seams, serve};
use kafka::{Settings, Strategy};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::task::{JoinHandle, LocalSet};

/// Enough keys that every node leads some and follows others.
const KEYS: [&str; 9] = ["k0", "k1", "k2", "k3", "k4", "k5", "k6", "k7", "k8"];

const NOT_LAST_START: &str = "is not from this node's last start";
const BEHIND: &str = "has seen this node store";
const OUTVOTED: &str = "does not go with the data of";

struct Process {
    input: UnboundedSender<Vec<u8>>,
    output: UnboundedReceiver<String>,
    task: JoinHandle<()>,
    error: Rc<RefCell<Option<String>>>,
}

/// Nodes, their disks, lin-kv and a client. Time is virtual, and each message takes a random 1 to 5 ms.
struct Cluster {
    names: Vec<String>,
    processes: BTreeMap<usize, Process>,
    disks: Disks,
    lin_kv: BTreeMap<String, Value>,
    /// The messages in flight, each with the time of its arrival in milliseconds.
    network: Vec<(u64, Value)>,
    now_ms: u64,
    /// The replies to the client, by the `msg_id` of their requests.
    replies: Vec<Option<Value>>,
    /// The acknowledged messages, by key and offset.
    acked: BTreeMap<(&'static str, u64), u64>,
    rng: ChaCha8Rng,
    tasks: LocalSet,
    runtime: Runtime,
}

impl Cluster {
    /// Returns a cluster whose nodes have not started yet.
    fn new(seed: Seed, node_count: usize) -> Self {
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build();
        Self {
            names: (0..node_count).map(|node| format!("n{node}")).collect(),
            processes: BTreeMap::new(),
            disks: Disks::new(ms(1)),
            lin_kv: BTreeMap::new(),
            network: Vec::new(),
            now_ms: 0,
            replies: Vec::new(),
            acked: BTreeMap::new(),
            rng: seed.stream("cluster"),
            tasks: LocalSet::new(),
            runtime: runtime.expect("a runtime"),
        }
    }

    /// Returns a running cluster that has stored a message for each key.
    fn with_data(seed: Seed, node_count: usize) -> Self {
        let mut cluster = Self::new(seed, node_count);
        cluster.start(0..node_count);
        cluster.send_to_all_keys(0);
        cluster.run_for(500);
        cluster
    }

    fn start(&mut self, nodes: impl IntoIterator<Item = usize>) {
        for node in nodes {
            let (link, input, output) = Link::in_memory();
            let make_node = self
                .disks
                .clone()
                .give_to(|cx: &Context| Strategy::Hardened.node(cx, Settings::default()));
            let seed = self.rng.random();
            let error = Rc::new(RefCell::new(None));
            let exit_error = Rc::clone(&error);
            let task = self.tasks.spawn_local(async move {
                let seams = Seams {
                    log: Rc::new(|_| {}),
                    ..Seams::simulated(seed)
                };
                let outcome = serve(link, seams, make_node).await;
                exit_error.replace(outcome.err().map(|error| error.to_string()));
            });
            let process = Process {
                input,
                output,
                task,
                error,
            };
            assert!(self.processes.insert(node, process).is_none());
            let init = json!({"type": "init", "node_id": self.names[node], "node_ids": self.names});
            self.request(node, init);
            // The first request ends the node's wait for its cluster.
            self.request(node, json!({"type": "poll", "offsets": {}}));
        }
    }

    /// Kills nodes, and asserts that they were still running.
    fn kill(&mut self, nodes: impl IntoIterator<Item = usize>) {
        for node in nodes {
            let process = self.processes.remove(&node).expect("the node was started");
            assert_eq!(process.error.take(), None, "n{node} has exited");
            process.task.abort();
        }
        self.run_for(1);
    }

    fn copy_disk(&self, node: usize) -> Vec<u8> {
        let mut copy = Vec::new();
        self.disks
            .damage(&self.names[node], |bytes| copy.clone_from(bytes));
        copy
    }

    /// Replaces the disk of a node that is down, and returns the previous one.
    fn swap_disk(&mut self, node: usize, contents: &[u8]) -> Vec<u8> {
        // Opening a disk settles what a crash has left of its unsynced bytes.
        self.disks.open(&self.names[node], &mut self.rng);
        let previous = self.copy_disk(node);
        self.disks
            .damage(&self.names[node], |bytes| *bytes = contents.to_vec());
        previous
    }

    fn run_for(&mut self, duration_ms: u64) {
        for _ in 0..duration_ms {
            let sleep = async { tokio::time::sleep(ms(1)).await };
            self.tasks.block_on(&self.runtime, sleep);
            self.now_ms += 1;
            for process in self.processes.values_mut() {
                while let Ok(line) = process.output.try_recv() {
                    let message = serde_json::from_str(&line).expect("JSON");
                    self.network
                        .push((self.now_ms + self.rng.random_range(1..=5), message));
                }
            }
            let arrived = Vec::from_iter(self.network.extract_if(.., |(at, _)| *at <= self.now_ms));
            for (_, message) in arrived {
                self.deliver(&message);
            }
        }
    }

    fn deliver(&mut self, message: &Value) {
        let body = &message["body"];
        if message["dest"] == "c1" {
            let id = body["in_reply_to"].as_u64().expect("a reply");
            self.replies[id as usize] = Some(body.clone());
        } else if message["dest"] == "lin-kv" {
            let mut body = self.serve_lin_kv(body);
            body["in_reply_to"] = message["body"]["msg_id"].clone();
            let reply = json!({"src": "lin-kv", "dest": message["src"], "body": body});
            self.network.push((self.now_ms + 1, reply));
        } else if let Some(node) = self.names.iter().position(|name| message["dest"] == **name)
            && let Some(process) = self.processes.get(&node)
        {
            _ = process.input.send(message.to_string().into_bytes());
        }
    }

    fn serve_lin_kv(&mut self, request: &Value) -> Value {
        let key = request["key"].to_string();
        let kind = request["type"].as_str().expect("a type");
        let value = match (kind, self.lin_kv.get(&key)) {
            ("write", _) => &request["value"],
            ("read", Some(value)) => return json!({"type": "read_ok", "value": value}),
            ("cas", Some(value)) if *value == request["from"] => &request["to"],
            ("cas", None) if request["create_if_not_exists"] == true => &request["to"],
            (_, Some(_)) => return json!({"type": "error", "code": 22}),
            (_, None) => return json!({"type": "error", "code": 20}),
        };
        self.lin_kv.insert(key, value.clone());
        json!({"type": format!("{kind}_ok")})
    }

    /// Sends a request, and returns the index of its reply.
    fn request(&mut self, node: usize, mut body: Value) -> usize {
        let id = self.replies.len();
        self.replies.push(None);
        body["msg_id"] = id.into();
        self.deliver(&json!({"src": "c1", "dest": self.names[node], "body": body}));
        id
    }

    fn call(&mut self, node: usize, body: Value) -> Value {
        let id = self.request(node, body);
        for _ in 0..5000 {
            self.run_for(1);
            if let Some(reply) = self.replies[id].take() {
                return reply;
            }
        }
        panic!("n{node} does not reply: {:?}", self.processes[&node].error);
    }

    /// Stores a new message for each key, and asserts that no offset is acknowledged twice.
    fn send_to_all_keys(&mut self, node: usize) {
        for key in KEYS {
            let msg = self.rng.random::<u32>().into();
            let offset = (0..10).find_map(|_| {
                self.call(node, json!({"type": "send", "key": key, "msg": msg}))["offset"].as_u64()
            });
            let offset = offset.expect("a send succeeds");
            assert_eq!(
                self.acked.insert((key, offset), msg),
                None,
                "{key} {offset}"
            );
        }
    }

    /// Asserts that the running nodes store messages, and that each of them has all that were ever acknowledged.
    fn assert_healthy(&mut self) {
        let nodes = Vec::from_iter(self.processes.keys().copied());
        for &node in &nodes {
            self.send_to_all_keys(node);
        }
        self.run_for(1000);
        for node in nodes {
            self.assert_has_all_messages(node);
        }
    }

    fn assert_has_all_messages(&mut self, node: usize) {
        let reply = self.call(node, poll_all());
        for ((key, offset), msg) in &self.acked {
            assert_eq!(reply["msgs"][key][*offset as usize], json!([offset, msg]));
        }
    }

    /// Waits for a node to exit, and checks its error.
    fn assert_exits(&mut self, node: usize, reason: &str, remedy: &str) {
        self.run_for(2000);
        let process = self.processes.remove(&node).expect("the node was started");
        let error = process.error.take().expect("the node exits");
        assert!(error.contains(&format!("the disk of n{node} ")), "{error}");
        assert!(error.contains(reason), "{error}");
        assert!(error.contains(remedy), "{error}");
    }

    /// Starts a node twice, and asserts that it is refused without a trace, and without having acknowledged anything.
    fn assert_refused(&mut self, node: usize, reason: &str) {
        let entry_key = format!("\"kafka/incarnations/n{node}\"");
        let state = |cluster: &Self| {
            (
                cluster.copy_disk(node),
                cluster.lin_kv.get(&entry_key).cloned(),
            )
        };
        let state_before = state(self);
        for _ in 0..2 {
            self.start([node]);
            let mut requests = vec![
                json!({"type": "send", "key": "k0", "msg": 0}),
                json!({"type": "commit_offsets", "offsets": {"k0": 0}}),
                json!({"type": "list_committed_offsets", "keys": KEYS}),
            ];
            // A backup of the node's own disk has only stale messages, which a poll may return.
            requests.extend((reason != BEHIND).then(poll_all));
            let ids = Vec::from_iter(requests.into_iter().map(|body| self.request(node, body)));
            self.assert_exits(node, reason, "current directory");
            for reply in ids.into_iter().filter_map(|id| self.replies[id].as_ref()) {
                assert_eq!(reply["type"], "error", "{reply}");
            }
            assert_eq!(state(self), state_before);
        }
    }

    /// Stops all nodes, and ends lin-kv.
    fn end_test(&mut self) {
        self.kill(Vec::from_iter(self.processes.keys().copied()));
        self.run_for(10);
        self.lin_kv.clear();
    }
}

fn poll_all() -> Value {
    json!({"type": "poll", "offsets": BTreeMap::from(KEYS.map(|key| (key, 0)))})
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum WrongDisk {
    BackupOfEarlierStart,
    BackupOfLatestStart,
    Replaced,
    OfAnotherCluster,
}

impl WrongDisk {
    const ALL: [Self; 4] = [
        Self::BackupOfEarlierStart,
        Self::BackupOfLatestStart,
        Self::Replaced,
        Self::OfAnotherCluster,
    ];

    /// Returns a running cluster, and a disk that n0 must not use.
    fn prepare(self, seed: Seed, node_count: usize) -> (Cluster, Vec<u8>) {
        let mut cluster = Cluster::with_data(seed, node_count);
        let mut disk = cluster.copy_disk(0);
        match self {
            Self::BackupOfLatestStart => {}
            Self::OfAnotherCluster => disk = foreign_disk(seed, node_count),
            Self::BackupOfEarlierStart | Self::Replaced => {
                cluster.kill([0]);
                if self == Self::Replaced {
                    disk = cluster.swap_disk(0, &[]);
                }
                cluster.start([0]);
            }
        }
        cluster.assert_healthy();
        (cluster, disk)
    }

    fn reason(self, is_lin_kv_new: bool) -> &'static str {
        match (self, is_lin_kv_new) {
            (Self::BackupOfLatestStart, _) | (Self::BackupOfEarlierStart, true) => BEHIND,
            (_, true) => OUTVOTED,
            (_, false) => NOT_LAST_START,
        }
    }
}

/// Returns the disk of n0 in another cluster, which has a committed offset and later leadership records.
fn foreign_disk(seed: Seed, node_count: usize) -> Vec<u8> {
    let mut other = Cluster::with_data(seed.derive("other"), node_count);
    other.kill([0]);
    other.start([0]);
    other.send_to_all_keys(0);
    other.call(0, json!({"type": "commit_offsets", "offsets": {"k0": 1}}));
    other.copy_disk(0)
}

#[test]
fn wrong_disk_is_refused_while_the_others_serve_and_the_right_or_an_empty_one_works() {
    for_seeds(2, |seed| {
        for (kind, node_count) in WrongDisk::ALL
            .into_iter()
            .flat_map(|kind| [(kind, 3), (kind, 5)])
        {
            for (restarts_all, empties) in
                [(false, false), (false, true), (true, false), (true, true)]
            {
                let (mut cluster, wrong_disk) = kind.prepare(seed, node_count);
                let restarted = if restarts_all { 1..node_count } else { 0..0 };
                cluster.kill([0].into_iter().chain(restarted.clone()));
                let right_disk = cluster.swap_disk(0, &wrong_disk);
                cluster.start(restarted);
                cluster.assert_refused(0, kind.reason(false));
                cluster.assert_healthy();
                cluster.swap_disk(0, if empties { &[] } else { &right_disk });
                cluster.start([0]);
                cluster.assert_healthy();
            }
        }
    });
}

/// One node of two cannot commit, but it keeps running, and keeps its messages.
#[test]
fn wrong_disk_is_refused_in_a_cluster_of_two_and_its_peer_stays_up() {
    for_seeds(2, |seed| {
        for kind in WrongDisk::ALL {
            for empties in [false, true] {
                let (mut cluster, wrong_disk) = kind.prepare(seed, 2);
                cluster.kill([0]);
                let right_disk = cluster.swap_disk(0, &wrong_disk);
                cluster.assert_refused(0, kind.reason(false));
                cluster.assert_has_all_messages(1);
                cluster.swap_disk(0, if empties { &[] } else { &right_disk });
                cluster.start([0]);
                cluster.assert_healthy();
            }
        }
    });
}

#[test]
fn wrong_disk_is_refused_under_a_new_lin_kv_and_the_others_wait_for_the_right_one() {
    for_seeds(2, |seed| {
        for (kind, node_count) in WrongDisk::ALL
            .into_iter()
            .flat_map(|kind| [(kind, 3), (kind, 5)])
        {
            let (mut cluster, wrong_disk) = kind.prepare(seed, node_count);
            cluster.end_test();
            let right_disk = cluster.swap_disk(0, &wrong_disk);
            cluster.start(1..node_count);
            cluster.assert_refused(0, kind.reason(true));
            cluster.swap_disk(0, &right_disk);
            cluster.start([0]);
            cluster.assert_healthy();
        }
    });
}

#[test]
fn backup_that_starts_before_its_peers_waits_for_a_witness() {
    for_seeds(3, |seed| {
        for node_count in [2, 3] {
            let (mut cluster, backup) = WrongDisk::BackupOfLatestStart.prepare(seed, node_count);
            cluster.kill(0..node_count);
            let right_disk = cluster.swap_disk(0, &backup);
            cluster.start([0]);
            cluster.run_for(8000);
            cluster.start(1..node_count);
            cluster.assert_exits(0, BEHIND, "current directory");
            cluster.swap_disk(0, &right_disk);
            cluster.start([0]);
            cluster.assert_healthy();
        }
    });
}

/// Only n1 has seen the latest changes of n0, and it is down when the backup starts.
#[test]
fn backup_that_has_started_stops_when_an_absent_witness_returns() {
    for_seeds(3, |seed| {
        let mut cluster = Cluster::with_data(seed, 3);
        cluster.kill([2]);
        let backup = cluster.copy_disk(0);
        cluster.send_to_all_keys(0);
        cluster.run_for(500);
        cluster.kill([0, 1]);
        cluster.swap_disk(0, &backup);
        cluster.start([0, 2]);
        cluster.run_for(3000);
        cluster.kill([2]);
        cluster.start([1]);
        cluster.assert_exits(0, BEHIND, "Move this directory away");
        cluster.assert_refused(0, BEHIND);
        cluster.assert_has_all_messages(1);
    });
}

#[test]
fn foreign_disk_is_refused_at_the_first_start_of_a_new_cluster() {
    for_seeds(3, |seed| {
        for node_count in [2, 3, 5] {
            let mut cluster = Cluster::new(seed, node_count);
            cluster.swap_disk(0, &foreign_disk(seed, node_count));
            cluster.start([0]);
            assert_eq!(cluster.call(0, poll_all())["code"], 11);
            assert!(cluster.lin_kv.is_empty());
            cluster.start(1..node_count);
            cluster.assert_exits(0, OUTVOTED, "current directory");
            cluster.assert_refused(0, OUTVOTED);
            if node_count > 2 {
                cluster.assert_healthy();
            }
            cluster.swap_disk(0, &[]);
            cluster.start([0]);
            cluster.assert_healthy();
        }
    });
}

/// The copy has the disk's ID and its last start, and has seen its peers store more than the originals have.
#[test]
fn disk_from_a_copy_of_the_cluster_is_refused_and_accuses_nobody() {
    for_seeds(3, |seed| {
        let mut cluster = Cluster::with_data(seed, 3);
        cluster.kill(0..3);
        let mut copy = Cluster::new(seed.derive("copy"), 3);
        for node in 0..3 {
            copy.swap_disk(node, &cluster.copy_disk(node));
        }
        copy.start(0..3);
        copy.assert_healthy();
        cluster.swap_disk(0, &copy.copy_disk(0));
        cluster.start(1..3);
        cluster.assert_refused(0, NOT_LAST_START);
        cluster.assert_healthy();
    });
}

/// A new lin-kv takes n0 for the first member on its node, and after it is emptied again, for a later one.
#[test]
fn others_wait_under_a_new_lin_kv_until_an_emptied_node_has_its_disk_back() {
    for_seeds(3, |seed| {
        for empty_start_count in [1, 2] {
            let mut cluster = Cluster::with_data(seed, 3);
            cluster.end_test();
            let right_disk = cluster.swap_disk(0, &[]);
            cluster.start(1..3);
            for _ in 0..empty_start_count {
                cluster.swap_disk(0, &[]);
                cluster.start([0]);
                for node in 0..3 {
                    let reply = cluster.call(node, json!({"type": "send", "key": "k0", "msg": 0}));
                    assert_eq!(reply["type"], "error");
                }
                cluster.kill([0]);
            }
            cluster.swap_disk(0, &right_disk);
            cluster.start([0]);
            cluster.assert_healthy();
        }
    });
}

#[test]
fn right_disk_that_follows_an_empty_one_waits_for_its_peers_under_a_new_lin_kv() {
    for_seeds(3, |seed| {
        for node_count in [3, 5] {
            let minority = 0..node_count / 2;
            let mut cluster = Cluster::with_data(seed, node_count);
            cluster.end_test();
            let right_disks =
                Vec::from_iter(minority.clone().map(|node| cluster.swap_disk(node, &[])));
            cluster.start(0..node_count);
            cluster.run_for(2000);
            cluster.kill(0..node_count);
            for (node, disk) in right_disks.iter().enumerate() {
                cluster.swap_disk(node, disk);
            }
            cluster.start(minority.clone());
            cluster.run_for(2000);
            cluster.start(minority.end..node_count);
            cluster.assert_healthy();
        }
    });
}

/// The peers take the entry of n0 in lin-kv as proof of its restore, so that entry must also make an empty disk a new member.
#[test]
fn disk_may_be_lost_as_soon_as_its_node_has_restored_its_records() {
    for_seeds(5, |seed| {
        let mut cluster = Cluster::with_data(seed, 3);
        cluster.end_test();
        cluster.start(0..3);
        while !cluster.lin_kv.keys().any(|key| key.contains("/n0")) {
            assert!(cluster.now_ms < 60_000, "n0 does not restore its records");
            cluster.run_for(1);
        }
        cluster.kill([0]);
        cluster.swap_disk(0, &[]);
        cluster.start([0]);
        cluster.assert_healthy();
    });
}

/// A start takes up to about 150 ms, so most crashes interrupt one. A third of the rounds begin with a new lin-kv.
#[test]
fn crash_at_any_moment_of_a_start_is_never_refused() {
    for_seeds(10, |seed| {
        let mut rng = seed.stream("crashes");
        let node_count = rng.random_range(2..=5);
        let mut cluster = Cluster::new(seed, node_count);
        cluster.start(0..node_count);
        for round in 0..6 {
            for _ in 0..30 {
                let longest_ms = [4, 20, 200][rng.random_range(0..3)];
                cluster.run_for(rng.random_range(0..longest_ms));
                let nodes = Vec::from_iter((0..node_count).filter(|_| rng.random()));
                cluster.kill(nodes.clone());
                cluster.start(nodes);
            }
            cluster.assert_healthy();
            if round % 3 == 1 {
                cluster.end_test();
                cluster.start(0..node_count);
            }
        }
    });
}

/// Each sample is from three real processes. They stored the messages 0 to 2 for each key, and n0 restarted once.
#[test]
fn stored_clusters_of_each_format_open_whole() {
    for sample in ["cluster-0.3.0", "cluster-with-marks"] {
        let mut cluster = Cluster::new(Seed(1), 3);
        for node in 0..3 {
            let log = std::fs::read(format!("tests/{sample}/n{node}/kafka.log"));
            cluster.swap_disk(node, &log.expect("the sample exists"));
        }
        for key in KEYS {
            cluster.acked.extend((0..3).map(|msg| ((key, msg), msg)));
        }
        cluster.start(0..3);
        cluster.assert_healthy();
        cluster.kill(0..3);
        cluster.start(0..3);
        cluster.assert_healthy();
    }
}
