//! Tests the simple solution, `src/simple.rs`, beyond the table of faults in `docs/guarantees.md`.

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, secs};
use glomers::{AnyNode, Context, Result, TestNode};
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use serde_json::{Value, json};

use crate::cluster::{LATENCY, load};

fn node(cx: &Context) -> Result<AnyNode> {
    Strategy::Simple.node(cx, MemoryFiles::default().of(""), &Options::default())
}

fn cluster() -> Simulation {
    Simulation::new(Seed(1))
        .nodes(3, node)
        .latency(Latency::constant(LATENCY))
}

#[test]
fn crash_of_all_nodes_loses_nothing() {
    let run = (0..3)
        .map(|node| Kill::of(Target::Node(node)).between(secs(2), secs(3)))
        .fold(cluster(), Simulation::nemesis)
        .run(load().time_limit(secs(4)).fault_free_tail(secs(0)));
    run.assert_valid();
    assert_eq!(run.kills(), 3);
}

/// A node whose services are played by the test.
struct ScriptedNode(TestNode);

impl ScriptedNode {
    /// Starts a node, and sends it a client's request.
    fn with_request(mut request: Value) -> Self {
        let node = TestNode::start(node);
        request["msg_id"] = 1.into();
        node.send("c1", request);
        Self(node)
    }

    /// Asserts that the node's next message has this type and key, and replies to it.
    fn answer(&mut self, kind: &str, key: Option<u64>, mut reply: Value) {
        let request = self.next_body();
        assert_eq!(request["type"], kind, "{request}");
        assert_eq!(request["key"].as_u64(), key, "{request}");
        reply["in_reply_to"] = request["msg_id"].clone();
        let service = if kind == "ts" { "lin-tso" } else { "lin-kv" };
        self.0.send(service, reply);
    }

    /// Lets the node append its batch at `position`.
    fn grant(&mut self, position: u64) {
        self.answer("ts", None, json!({"type": "ts_ok", "ts": position}));
        self.answer("cas", Some(position), json!({"type": "cas_ok"}));
    }

    fn next_body(&mut self) -> Value {
        self.0.next_body().expect("the node sends a message")
    }
}

fn read_stock() -> Value {
    json!({"type": "stock", "product": "tea"})
}

fn entry_with_restock(id: &str) -> Value {
    let restock = json!({"type": "restock", "restock": id, "product": "tea", "quantity": 3});
    json!({"type": "read_ok", "value": [restock]})
}

fn error(code: u64) -> Value {
    json!({"type": "error", "code": code})
}

#[test]
fn new_node_reads_the_whole_log_and_fills_its_holes() {
    let mut node = ScriptedNode::with_request(read_stock());
    node.grant(3);
    node.answer("read", Some(0), entry_with_restock("r1"));
    node.answer("read", Some(1), error(20));
    node.answer("read", Some(2), error(20));
    // The writer of position 1 has crashed, and the writer of position 2 was only slow.
    node.answer("cas", Some(1), json!({"type": "cas_ok"}));
    node.answer("cas", Some(2), error(22));
    node.answer("read", Some(2), entry_with_restock("r2"));
    assert_eq!(node.next_body()["stock"], 6);
}

#[test]
fn writer_whose_position_was_filled_takes_a_new_one() {
    let mut node = ScriptedNode::with_request(read_stock());
    node.answer("ts", None, json!({"type": "ts_ok", "ts": 0}));
    node.answer("cas", Some(0), error(22));
    node.grant(1);
    node.answer("read", Some(0), json!({"type": "read_ok", "value": []}));
    assert_eq!(node.next_body()["stock"], 0);
}

#[test]
fn lines_for_the_same_product_are_added_up() {
    let order = json!({"type": "order", "order": "o1", "lines": [["tea", 2], ["tea", 2]]});
    let mut node = ScriptedNode::with_request(order);
    node.grant(1);
    node.answer("read", Some(0), entry_with_restock("r1"));
    assert_eq!(node.next_body()["status"], "rejected");
}

#[test]
fn outage_of_lin_kv_fails_a_request_with_an_indefinite_error() {
    let mut node = ScriptedNode::with_request(read_stock());
    node.grant(1);
    node.answer("read", Some(0), error(11));
    assert_eq!(node.next_body()["code"], 13);
}
