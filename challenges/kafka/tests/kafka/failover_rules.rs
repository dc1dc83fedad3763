//! Tests the rules of `Strategy::Failover` that matter only in a precise order of events. Each test runs n0, and plays
//! the other nodes and lin-kv. `../rules.toml` lists the rules that the lesson's own commands test.

use std::time::Duration;

use glomers::{Context, TestNode};
use kafka::{Settings, Strategy};
use serde_json::{Value, json};

struct Cluster {
    n0: TestNode,
    /// The leadership record in lin-kv.
    record: Value,
    /// Whether compare-and-set requests fail to reach lin-kv.
    loses_proposals: bool,
    /// The bodies that n0 has sent to clients and to other nodes.
    sent: Vec<Value>,
}

fn member(node: &str) -> Value {
    json!({"node": node, "incarnation": 1})
}

impl Cluster {
    /// Returns a cluster of three nodes, which n0 leads in epoch 1.
    fn with_in_sync_followers(followers: &[&str]) -> Self {
        let make_node = |cx: &Context| Strategy::Failover.node(cx, Settings::default());
        let mut cluster = Self {
            n0: TestNode::in_cluster("n0", &["n0", "n1", "n2"], make_node).unwrap(),
            record: Value::Null,
            loses_proposals: false,
            sent: Vec::new(),
        };
        cluster.run_until(|cluster| cluster.record["epoch"] == 1);
        for follower in followers {
            cluster.fetch(follower, 1, 0);
        }
        cluster.run_until(|cluster| cluster.in_sync_count() == followers.len() + 1);
        cluster.sent.clear();
        cluster
    }

    /// Runs n0 for a millisecond, and answers its probes and its requests to lin-kv.
    fn step(&mut self) {
        self.n0.run_for(Duration::from_millis(1));
        while let Some(line) = self.n0.next_line() {
            let message: Value = serde_json::from_str(&line).unwrap();
            let body = &message["body"];
            let mut reply = match body["type"].as_str().unwrap() {
                "poll" => json!({"type": "poll_ok", "msgs": {}}),
                "read" => json!({"type": "read_ok", "value": self.record}),
                "cas" if self.loses_proposals => continue,
                "cas" if self.record.is_null() || self.record == body["from"] => {
                    self.record = body["to"].clone();
                    json!({"type": "cas_ok"})
                }
                "cas" => json!({"type": "error", "code": 22}),
                _ => {
                    self.sent.push(body.clone());
                    continue;
                }
            };
            reply["in_reply_to"] = body["msg_id"].clone();
            self.n0.send(message["dest"].as_str().unwrap(), reply);
        }
    }

    fn run_for_ms(&mut self, milliseconds: u32) {
        for _ in 0..milliseconds {
            self.step();
        }
    }

    #[track_caller]
    fn run_until(&mut self, condition: impl Fn(&Self) -> bool) {
        for _ in 0..10_000 {
            if condition(self) {
                return;
            }
            self.step();
        }
        panic!("still waiting after 10 s, with the record {}", self.record);
    }

    fn request(&mut self, sender: &str, mut body: Value) {
        body["msg_id"] = json!(1);
        self.n0.send(sender, body);
        self.step();
    }

    fn send(&mut self, msg: u64) {
        self.request("c1", json!({"type": "send", "key": "a", "msg": msg}));
    }

    fn fetch(&mut self, node: &str, epoch: u64, length: usize) {
        let fetch = json!({
            "type": "fetch",
            "follower": member(node),
            "epoch": epoch,
            "length": length,
            "high_water_mark": 0,
        });
        self.request(node, fetch);
    }

    /// Makes n1 the leader of epoch 2, and waits until n0 follows it.
    fn depose_n0(&mut self) {
        self.record["version"] = json!(10);
        self.record["epoch"] = json!(2);
        self.record["leader"] = member("n1");
        self.run_until(|cluster| cluster.last("fetch").is_some());
    }

    fn last(&self, kind: &str) -> Option<&Value> {
        self.sent.iter().rfind(|body| body["type"] == kind)
    }

    fn in_sync_count(&self) -> usize {
        self.record["in_sync"].as_array().unwrap().len()
    }
}

#[test]
fn follower_joins_only_once_it_has_all_committed_entries() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1"]);
    cluster.send(7);
    cluster.fetch("n1", 1, 1);
    cluster.fetch("n2", 1, 0);
    cluster.run_for_ms(200);
    assert_eq!(cluster.in_sync_count(), 2);
    cluster.fetch("n2", 1, 1);
    cluster.run_until(|cluster| cluster.in_sync_count() == 3);
}

#[test]
fn leader_commits_nothing_until_it_knows_whether_a_follower_has_joined() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1"]);
    cluster.loses_proposals = true;
    cluster.fetch("n2", 1, 0);
    cluster.run_for_ms(200);
    cluster.send(7);
    cluster.fetch("n1", 1, 1);
    assert_eq!(cluster.last("send_ok"), None, "during the proposal");
    cluster.run_for_ms(1500);
    assert_eq!(cluster.last("send_ok"), None, "after its timeout");

    cluster.loses_proposals = false;
    cluster.fetch("n2", 1, 1);
    cluster.run_until(|cluster| cluster.last("send_ok").is_some());
}

/// Otherwise, a late duplicate of the request that added n2 would add it again.
#[test]
fn record_does_not_repeat_after_a_follower_joins_and_is_dropped() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1"]);
    let before = cluster.record.clone();
    cluster.fetch("n2", 1, 0);
    cluster.run_for_ms(500);
    assert_eq!(cluster.in_sync_count(), 3);
    cluster.fetch("n1", 1, 0);
    cluster.run_until(|cluster| cluster.record["in_sync"] == before["in_sync"]);
    assert_ne!(cluster.record, before);
}

#[test]
fn deposed_leader_refuses_appends_and_fetches() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1", "n2"]);
    cluster.depose_n0();
    cluster.sent.clear();
    let entry = json!({"type": "send", "key": "a", "msg": 7});
    cluster.request("n2", json!({"type": "append", "entry": entry}));
    cluster.fetch("n2", 1, 0);
    let codes: Vec<&Value> = cluster.sent.iter().map(|body| &body["code"]).collect();
    assert_eq!(codes, [11, 11]);
}

#[test]
fn fetch_from_another_epoch_acknowledges_nothing_and_gets_a_new_tail() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1"]);
    cluster.depose_n0();
    cluster.run_until(|cluster| cluster.record["epoch"] == 3);
    cluster.send(7);
    cluster.fetch("n1", 2, 1);
    assert_eq!(cluster.last("fetch_ok").unwrap()["from"], 0);
    assert_eq!(cluster.last("send_ok"), None);
    cluster.fetch("n1", 3, 1);
    assert!(cluster.last("send_ok").is_some());
}

#[test]
fn leader_forgets_the_acknowledgements_of_its_earlier_epoch() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1", "n2"]);
    cluster.send(7);
    cluster.fetch("n2", 1, 1);
    cluster.depose_n0();
    let empty_journal = json!({
        "type": "fetch_ok",
        "in_reply_to": cluster.last("fetch").unwrap()["msg_id"],
        "epoch": 2,
        "from": 0,
        "entries": [],
        "high_water_mark": 0,
    });
    cluster.n0.send("n1", empty_journal);
    cluster.run_until(|cluster| cluster.record["epoch"] == 3);

    cluster.send(8);
    cluster.fetch("n1", 3, 1);
    assert_eq!(cluster.last("send_ok"), None, "n2 has 7, not 8");
    cluster.fetch("n2", 3, 1);
    assert_eq!(cluster.last("send_ok").unwrap()["offset"], 0);
}

/// A node cannot tell whether its tail is committed, because it learns the high-water mark late.
#[test]
fn tail_is_kept_until_a_batch_replaces_it() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1", "n2"]);
    cluster.send(7);
    cluster.depose_n0();
    cluster.run_until(|cluster| cluster.record["epoch"] == 3);
    cluster.fetch("n2", 1, 0);
    assert_eq!(cluster.last("fetch_ok").unwrap()["entries"][0]["msg"], 7);
}

#[test]
fn client_can_neither_append_nor_fetch() {
    let mut cluster = Cluster::with_in_sync_followers(&["n1"]);
    let entry = json!({"type": "send", "key": "a", "msg": 7});
    cluster.request("c1", json!({"type": "append", "entry": entry}));
    cluster.fetch("c1", 1, 0);
    let codes: Vec<&Value> = cluster.sent.iter().map(|body| &body["code"]).collect();
    assert_eq!(codes, [10, 10]);
}
