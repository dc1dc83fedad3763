//! Tests the search for a temporary directory in virtual time, and the removal of old directories.

use std::assert_matches;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep};

use super::temp_dir::{MAX_AGE, TempDir, refresh, remove_abandoned};
use super::token::{Interruption, Search};
use crate::disk::Lifetime;
use crate::inbox::{Inbox, Setup};

/// A test's temporary directory and its lin-kv, both of which outlive a node.
struct Harness {
    root: tempfile::TempDir,
    lin_kv: RefCell<BTreeMap<String, Value>>,
    round_trip: Duration,
}

/// What happened in one start of a node.
struct Start {
    outcome: Result<TempDir, Interruption>,
    /// The destination and the type of each message, and the milliseconds after which it was sent.
    sent: Vec<String>,
    /// The bodies of the messages that the node gets.
    passed_on: Vec<Value>,
}

struct Output(UnboundedSender<Value>);

impl Write for Output {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.send(serde_json::from_slice(line)?).unwrap();
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn line(src: &str, body: Value) -> Vec<u8> {
    json!({"src": src, "dest": "n0", "body": body})
        .to_string()
        .into()
}

fn read_request() -> Value {
    json!({"type": "read", "msg_id": 2})
}

impl Harness {
    fn new(round_trip_ms: u64) -> Self {
        Self {
            root: tempfile::tempdir().unwrap(),
            lin_kv: RefCell::default(),
            round_trip: Duration::from_millis(round_trip_ms),
        }
    }

    fn answer(&self, request: &Value) -> Value {
        let mut lin_kv = self.lin_kv.borrow_mut();
        let stored = lin_kv
            .entry(request["key"].to_string())
            .or_insert(request["to"].clone());
        let mut reply = if request["type"] == "read" {
            json!({"type": "read_ok", "value": stored})
        } else if *stored == request["from"] {
            json!({"type": "cas_ok"})
        } else {
            json!({"type": "error", "code": 22})
        };
        reply["in_reply_to"] = request["msg_id"].clone();
        reply
    }

    /// Runs a search whose input is `init` and `lines`, and ends after `input_ms`.
    fn start(&self, random: u64, lines: &[Vec<u8>], input_ms: u64) -> Start {
        let (input, batches) = unbounded_channel();
        input.send(lines.join(&b'\n')).unwrap();
        let mut setup = Setup {
            inbox: Inbox::new(batches, None),
            unanswered_init: Some(line("c0", json!({"type": "init", "msg_id": 1}))),
        };
        let (output, mut messages) = unbounded_channel();
        let mut output = Output(output);
        let mut sent = Vec::new();
        let weak_input = input.downgrade();
        let network = async {
            let start = Instant::now();
            while let Some(message) = messages.recv().await {
                let (dest, kind) = (&message["dest"], &message["body"]["type"]);
                sent.push(
                    format!("{} {dest} {kind}", start.elapsed().as_millis()).replace('"', ""),
                );
                if dest == "lin-kv" {
                    let reply = line("lin-kv", self.answer(&message["body"]));
                    let (input, round_trip) = (weak_input.clone(), self.round_trip);
                    tokio::spawn(async move {
                        sleep(round_trip).await;
                        input.upgrade().map(|input| input.send(reply))
                    });
                }
            }
        };
        let nodes = ["n0".to_owned(), "n1".to_owned()];
        let search = Search::new("n0", &nodes, &mut setup, &mut output, random << 32);
        let outcome = paused_runtime().block_on(async {
            tokio::spawn(async move {
                sleep(Duration::from_millis(input_ms)).await;
                drop(input);
            });
            tokio::select! {
                biased;
                () = network => unreachable!("the output stays open"),
                outcome = search.run(self.root.path()) => outcome,
            }
        });
        let passed_on = serde_json::Deserializer::from_slice(&setup.inbox.take_lines())
            .into_iter::<Value>()
            .map(|message| message.unwrap()["body"].take())
            .collect();
        Start {
            outcome,
            sent,
            passed_on,
        }
    }

    /// Starts a node that gets one request.
    fn find(&self, random: u64) -> TempDir {
        self.start(random, &[line("c1", read_request())], FOREVER)
            .outcome
            .unwrap()
    }

    fn dirs(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.root.path()).unwrap();
        entries.map(|entry| entry.unwrap().path()).collect()
    }
}

const FOREVER: u64 = 1_000_000;

fn paused_runtime() -> tokio::runtime::Runtime {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().unwrap()
}

#[test]
fn restart_finds_the_same_directory_and_a_new_test_does_not() {
    let harness = Harness::new(200);
    let request = [line("c1", read_request())];
    let first = harness.start(1, &request, FOREVER);
    assert_eq!(first.sent, ["0 c0 init_ok", "50 lin-kv cas"]);
    assert_eq!(first.passed_on, [read_request()]);
    let dir = first.outcome.unwrap();
    assert_eq!(dir.lifetime, Lifetime::Test);

    let second = harness.start(2, &request, FOREVER);
    assert_eq!(
        second.sent,
        ["0 c0 init_ok", "50 lin-kv cas", "250 lin-kv read"]
    );
    assert_eq!(second.outcome.unwrap().path, dir.path);
    assert_eq!(harness.dirs(), std::slice::from_ref(&dir.path));

    // The new test even has the same seed.
    harness.lin_kv.take();
    assert_ne!(harness.find(1).path, dir.path);
}

/// Maelstrom ignores a node for good if it sends to lin-kv before that is running.
#[test]
fn idle_node_asks_lin_kv_only_after_five_seconds() {
    let start = Harness::new(0).start(1, &[], FOREVER);
    assert_eq!(start.sent, ["0 c0 init_ok", "5000 lin-kv cas"]);
}

#[test]
fn reply_to_the_first_attempt_counts_after_a_retry() {
    let start = Harness::new(2800).start(1, &[line("c1", read_request())], FOREVER);
    let attempts = start.sent.iter().filter(|sent| sent.ends_with("cas"));
    assert_eq!(attempts.count(), 2, "{:?}", start.sent);
    assert_eq!(start.passed_on, [read_request()]);
    assert!(start.outcome.is_ok());
}

#[test]
fn very_slow_network_refuses_only_clients_and_never_topology() {
    let gossip = json!({"type": "gossip", "msg_id": 3});
    let lines = [
        line(
            "c1",
            json!({"type": "topology", "msg_id": 1, "topology": {"n0": ["n1"]}}),
        ),
        line("c2", read_request()),
        line("n1", gossip.clone()),
    ];
    let start = Harness::new(20_000).start(1, &lines, FOREVER);
    let replies = Vec::from_iter(start.sent.iter().filter(|sent| !sent.contains("lin-kv")));
    assert_eq!(
        replies,
        ["0 c0 init_ok", "4500 c1 topology_ok", "4500 c2 error"]
    );
    let topology = json!({"type": "topology", "topology": {"n0": ["n1"]}});
    assert_eq!(start.passed_on, [topology, gossip]);
    assert!(start.outcome.is_ok());
}

#[test]
fn ended_input_passes_on_all_requests_and_leaves_nothing() {
    for (input_ms, expected) in [
        (10, &["0 c0 init_ok"][..]),
        (500, &["0 c0 init_ok", "50 lin-kv cas"]),
    ] {
        let harness = Harness::new(FOREVER);
        let start = harness.start(1, &[line("c1", read_request())], input_ms);
        assert_matches!(start.outcome, Err(Interruption::EndOfInput));
        assert_eq!(start.sent, expected);
        assert_eq!(start.passed_on, [read_request()]);
        assert_eq!(harness.dirs().len(), 0);
    }
}

#[test]
fn restart_whose_input_ends_does_not_pass_for_an_empty_node() {
    let harness = Harness::new(200);
    harness.find(1);
    let outcome = harness.start(2, &[line("c1", read_request())], 300).outcome;
    assert_matches!(outcome, Err(Interruption::Failed(_)));
}

#[test]
fn vanished_directory_is_known_as_lost_in_every_later_start() {
    let harness = Harness::new(0);
    fs::remove_dir(harness.find(1).path).unwrap();
    let [second, third] = [2, 3].map(|random| harness.find(random));
    assert_eq!(second.path, third.path);
    assert_eq!(
        [second.lifetime, third.lifetime],
        [Lifetime::Replacement; 2]
    );
}

#[test]
fn token_that_is_a_path_is_refused() {
    let harness = Harness::new(0);
    let dir = harness.find(1).path;
    for token in harness.lin_kv.borrow_mut().values_mut() {
        *token = json!(format!("{}/..", token.as_str().unwrap()));
    }
    let outcome = harness.start(2, &[], FOREVER).outcome;
    assert_matches!(outcome, Err(Interruption::Failed(_)));
    assert_eq!(harness.dirs(), [dir]);
}

fn create_dir(root: &Path, name: &str) -> PathBuf {
    let dir = root.join(name);
    fs::create_dir(&dir).unwrap();
    dir
}

/// Cleans up as a node does that starts after `delay`.
fn clean_up_after(delay: Duration, root: &Path) {
    let own_dir = tempfile::tempdir().unwrap();
    let handle = File::open(own_dir.path()).unwrap();
    let created_at = handle.metadata().unwrap().modified().unwrap();
    handle.set_modified(created_at + delay).unwrap();
    remove_abandoned(root, own_dir.path());
}

#[test]
fn directory_is_removed_only_if_it_is_old_and_unlocked() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    let running = create_dir(root, "glomers-node-00000000000000aa");
    let lock = File::open(&running).unwrap();
    lock.try_lock().unwrap();
    let kept = [running, create_dir(root, "glomers-node-notes")];
    let abandoned = [
        "glomers-node-00000000000000bb",
        "glomers-node-00000000000000cc.replacement",
        "glomers-node-4711-00000000000000dd",
    ]
    .map(|name| create_dir(root, name));

    clean_up_after(MAX_AGE / 2, root);
    assert!(abandoned.iter().all(|dir| dir.exists()));
    clean_up_after(2 * MAX_AGE, root);
    assert!(abandoned.iter().all(|dir| !dir.exists()));
    assert!(kept.iter().all(|dir| dir.exists()));
}

#[test]
fn idle_directory_is_kept_if_its_node_refreshed_it_before_dying() {
    let root = tempfile::tempdir().unwrap();
    let [refreshed, stale] = ["aa", "bb"].map(|number| {
        let dir = create_dir(root.path(), &format!("glomers-node-{number:0>16}"));
        let handle = File::open(&dir).unwrap();
        let created_at = handle.metadata().unwrap().modified().unwrap();
        handle.set_modified(created_at - 2 * MAX_AGE).unwrap();
        dir
    });
    refresh(&refreshed);
    clean_up_after(MAX_AGE / 2, root.path());
    assert_eq!(fs::read_dir(refreshed).unwrap().count(), 0);
    assert!(!stale.exists());
}

#[test]
fn link_is_neither_used_nor_followed_by_the_cleanup() {
    let harness = Harness::new(0);
    let target = tempfile::tempdir().unwrap();
    let link = harness.find(1).path;
    fs::remove_dir(&link).unwrap();
    std::os::unix::fs::symlink(target.path(), &link).unwrap();
    clean_up_after(2 * MAX_AGE, harness.root.path());
    assert!(link.exists());
    assert_eq!(harness.find(2).lifetime, Lifetime::Replacement);
}
