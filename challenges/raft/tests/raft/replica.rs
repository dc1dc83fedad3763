//! Tests how a node reacts to a failing or slow disk, and to a broken invariant. The node is a list that is built on a Raft `Replica`.

use std::cell::Cell;
use std::future::poll_fn;
use std::io;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use glomers::{Context, Disks, Link, Seams, TestNode, serve};
use raft::{Options, Replica};
use serde_json::{Value, json};
use tokio::task::LocalSet;
use tokio::time::{sleep, timeout};

use glomers::disk::{Disk, DiskWriteFuture, Lifetime, MemoryDisk};

use crate::live::node::ListNode;

/// If a replica polls the future of one `sync` call more than this many times, the replica is in a busy loop.
/// Heartbeats cause only a few dozen polls.
const MAX_POLLS_PER_SYNC: u32 = 1000;

/// A disk on which `sync` succeeds `syncs_left` times and then fails. A sync also fails if the replica polls it in a
/// busy loop. Such a loop would otherwise hang the test, because virtual time advances only while the node is idle.
struct FailingDisk {
    disk: MemoryDisk,
    syncs_left: Rc<Cell<u32>>,
}

impl Disk for FailingDisk {
    fn name(&self) -> String {
        self.disk.name()
    }

    fn lifetime(&self) -> Lifetime {
        self.disk.lifetime()
    }

    fn read(&mut self) -> io::Result<Vec<u8>> {
        self.disk.read()
    }

    fn truncate(&mut self, length: u64) -> io::Result<()> {
        self.disk.truncate(length)
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.disk.append(bytes)
    }

    fn sync(&mut self) -> DiskWriteFuture<'_> {
        match self.syncs_left.get().checked_sub(1) {
            Some(remaining) => {
                self.syncs_left.set(remaining);
                let mut sync = self.disk.sync();
                let mut polls = 0;
                Box::pin(poll_fn(move |cx| {
                    polls += 1;
                    if polls > MAX_POLLS_PER_SYNC {
                        return Poll::Ready(Err(io::Error::other("polled in a busy loop")));
                    }
                    sync.as_mut().poll(cx)
                }))
            }
            None => Box::pin(async { Err(io::Error::other("input/output error")) }),
        }
    }

    fn replace(&mut self, contents: Vec<u8>) -> DiskWriteFuture<'_> {
        self.disk.replace(contents)
    }
}

/// After a failed sync, the contents of the disk are unknown. The node must exit with an error. It must not acknowledge
/// the command that it was trying to persist.
#[test]
fn disk_failure_terminates_the_node_with_an_error() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime");
    let scenario = async {
        let (link, to_node, mut from_node) = Link::in_memory();
        let syncs_left = Rc::new(Cell::new(10));
        let disk_syncs_left = Rc::clone(&syncs_left);
        let make_node = move |cx: &Context| {
            cx.set_disk(FailingDisk {
                disk: Disks::default().open(cx.id(), &mut cx.rng()),
                syncs_left: disk_syncs_left,
            });
            let options = Options::with_request_timeout(Duration::from_millis(900));
            Replica::new(cx, options).map(ListNode)
        };
        // `Seams` supplies the node's clock and random seed. The seed here is 1.
        let node = tokio::task::spawn_local(serve(link, Seams::simulated(1), make_node));
        let send = |body: &str| {
            let line = format!(r#"{{"src":"c1","dest":"n1","body":{body}}}"#);
            to_node.send(line.into_bytes()).expect("the node listens");
        };
        send(r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#);
        from_node.recv().await.expect("init is answered");
        // Wait for the node to elect itself.
        sleep(Duration::from_secs(1)).await;
        send(r#"{"type":"append","msg_id":2,"element":5}"#);
        let reply = from_node.recv().await.expect("the command is answered");
        assert!(reply.contains("append_ok"), "{reply}");

        syncs_left.set(0);
        send(r#"{"type":"append","msg_id":3,"element":5}"#);
        let exit_result = timeout(Duration::from_secs(1), node).await;
        let exit_result = exit_result
            .expect("the node exits")
            .expect("the node does not panic");
        let error = exit_result
            .expect_err("the node reports the failure")
            .to_string();
        assert!(
            error.contains("the disk failed: input/output error"),
            "{error}"
        );
        let remaining_replies: Vec<String> =
            std::iter::from_fn(|| from_node.try_recv().ok()).collect();
        assert!(
            !remaining_replies
                .iter()
                .any(|reply| reply.contains("append_ok")),
            "{remaining_replies:?}"
        );
    };
    runtime.block_on(LocalSet::new().run_until(scenario));
}

/// A leader sends heartbeats only during the first 3 s of a disk write. It must then sleep until the write ends. If it
/// busy-loops instead, `FailingDisk` fails the write.
///
/// A replica sleeps for at most one hour at a time. It must not mistake that limit for an absolute wake-up time. After
/// two hours of uptime, such a time would be in the past, and the replica would busy-loop.
#[test]
fn replica_sleeps_during_a_slow_write_after_hours_of_uptime() {
    let disks = Disks::default();
    let node_disks = disks.clone();
    let make_node = move |cx: &Context| {
        cx.set_disk(FailingDisk {
            disk: node_disks.open(cx.id(), &mut cx.rng()),
            syncs_left: Rc::new(Cell::new(u32::MAX)),
        });
        let options = Options::with_request_timeout(Duration::from_mins(1));
        Replica::new(cx, options).map(ListNode)
    };
    let mut node = TestNode::in_cluster("n1", &["n1"], make_node).expect("the node starts");
    node.run_for(Duration::from_hours(2));

    disks.set_sync_time(Duration::from_secs(5));
    node.send("c1", json!({"type": "append", "msg_id": 1, "element": 5}));
    node.run_for(Duration::from_secs(30));
    let reply = node.next_body().expect("the node replies");
    assert_eq!(reply["type"], "append_ok", "{reply}");
}

/// Returns the next message that contains the given kind of RPC, and drops the messages before it.
fn next_rpc(node: &mut TestNode, kind: &str) -> Value {
    for _ in 0..1000 {
        let mut bodies = std::iter::from_fn(|| node.next_body());
        if let Some(body) = bodies.find(|body| body["rpc"].get(kind).is_some()) {
            return body;
        }
        node.run_for(Duration::from_millis(10));
    }
    panic!("the node sends no {kind}");
}

/// Two servers can lead one term if a third has forgotten its vote, for example after a restored backup.
#[test]
fn leader_that_learns_of_a_second_leader_stops() {
    let make_node = |cx: &Context| {
        let options = Options::with_request_timeout(Duration::from_mins(1));
        Replica::new(cx, options).map(ListNode)
    };
    let mut n1 = TestNode::in_cluster("n1", &["n0", "n1", "n2"], make_node).expect("it starts");
    let raft = |term: &Value, rpc: Value| json!({"type": "raft", "term": term, "rpc": rpc, "admission": {"founders": {}}});
    n1.send("c1", json!({"type": "append", "msg_id": 1, "element": 5}));
    next_rpc(&mut n1, "pre_vote");
    n1.send(
        "n0",
        raft(&json!(0), json!({"pre_vote_reply": {"granted": true}})),
    );
    let term = next_rpc(&mut n1, "request_vote")["term"].take();
    n1.send(
        "n0",
        raft(&term, json!({"request_vote_reply": {"vote_granted": true}})),
    );
    next_rpc(&mut n1, "append_entries");
    while n1.next_line().is_some() {}

    let heartbeat = json!({"prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0, "round": 0});
    n1.send("n2", raft(&term, json!({"append_entries": heartbeat})));
    n1.run_for(Duration::from_secs(10));
    assert_eq!(n1.next_line(), None);
}

/// Without a note, a message could come from another cluster, or from a server that has forgotten its vote.
#[test]
fn vote_is_granted_only_to_a_request_with_a_known_note() {
    let note_of_0_2_0 = json!({"new": {"disk": 1, "uptime_ms": 0}});
    for (note, is_known) in [
        (None, false),
        (Some(note_of_0_2_0), false),
        (Some(json!({"founders": {}})), true),
    ] {
        let make_node = |cx: &Context| {
            let options = Options::with_request_timeout(Duration::from_mins(1));
            Replica::new(cx, options).map(ListNode)
        };
        let mut n1 = TestNode::in_cluster("n1", &["n0", "n1", "n2"], make_node).expect("it starts");
        n1.run_for(Duration::from_secs(10));
        let rpc = json!({"request_vote": {"last_log_index": 0, "last_log_term": 0}});
        let mut request = json!({"type": "raft", "term": 1, "rpc": rpc});
        if let Some(note) = note {
            request["admission"] = note;
        }
        n1.send("n0", request.clone());
        n1.run_for(Duration::from_secs(1));
        let has_voted = std::iter::from_fn(|| n1.next_body())
            .any(|body| body["rpc"]["request_vote_reply"]["vote_granted"] == true);
        assert_eq!(has_voted, is_known, "{request}");
    }
}
