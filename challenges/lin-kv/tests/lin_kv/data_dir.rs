//! Tests how a node handles its data directory: corrupted files, files from earlier releases, and locking.

use std::path::Path;

use eddy_harness::simulation::{Load, Simulation, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result, TestNode};
use lin_kv::Strategy;
use serde_json::json;

use crate::cluster::{node_factory, operations, options};
use raft_test_support::data_dir::{
    DataDir, assert_other_list_of_nodes_is_refused, assert_second_process_exits,
};
use raft_test_support::start_mode::assert_only_data_dir_needs_roll_call;

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, options())
}

/// `assert_no_silent_data_loss` corrupts the files in various ways. After each corruption, the node must either return
/// the written values or refuse to start. The method returns the node's replies for the intact files.
#[test]
fn corruption_never_silently_loses_acknowledged_writes() {
    let dir = DataDir::empty(make_node);
    let writes = [1, 2].map(|key| json!({"type": "write", "key": key, "value": 10 * key}));
    dir.run_requests(&writes).expect("a new directory");
    let reads = [1, 2].map(|key| json!({"type": "read", "key": key}));
    let replies = dir.assert_no_silent_data_loss(&reads);
    assert_eq!([&replies[0]["value"], &replies[1]["value"]], [10, 20]);
}

/// The directory is a copy of `tests/data-0.1.0`, which was written by an earlier release. The Raft log contains only a
/// snapshot, in which key 1 has the value "kept". After the current release has opened the directory once, it must
/// detect any later corruption.
#[test]
fn legacy_directory_opens_and_gains_corruption_detection() {
    let dir = DataDir::from_earlier_release(make_node);
    let reads = [json!({"type": "read", "key": 1})];
    assert_eq!(
        dir.run_requests(&reads).expect("it opens")[0]["value"],
        "kept"
    );
    assert_eq!(dir.assert_no_silent_data_loss(&reads)[0]["value"], "kept");
}

/// `tests/data-0.2.0` has the directories of a cluster of three, with that release's admission records. Key 1 has the
/// value 1.
#[test]
fn cluster_of_release_0_2_0_keeps_its_data() {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data-0.2.0");
    let disks = Disks::default();
    let start_node = node_factory(&disks, options());
    let make_node = move |cx: &Context| {
        let log =
            std::fs::read(fixture.join(cx.id()).join("raft.log")).expect("the fixture exists");
        disks.open(cx.id(), &mut cx.rng());
        disks.damage(cx.id(), |bytes| *bytes = log);
        start_node(cx)
    };
    let load = Load::of(workload::LinKv).client(2, ["read [1 nil]"; 3]);
    let run = Simulation::new(1)
        .nodes(3, make_node)
        .run(load.time_limit(secs(5)));
    let (_, last_read) = operations(&run).last().expect("the client reads");
    assert_eq!(last_read.value.to_string(), "[1 1]");
}

/// That release did not store the list of nodes, but its cluster ID names the founders.
#[test]
fn log_of_release_0_2_0_is_refused_unless_its_founders_are_a_quorum() {
    let log = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data-0.2.0/n0/raft.log");
    let start_node = move |cx: &Context| {
        let disks = Disks::default();
        cx.set_disk(disks.for_node(cx));
        disks.damage("n0", |bytes| *bytes = std::fs::read(&log).unwrap());
        make_node(cx)
    };
    for nodes in [&["n0"][..], &["n0", "n1", "n2", "n3", "n4", "n5"]] {
        let error = TestNode::in_cluster("n0", nodes, start_node.clone())
            .err()
            .unwrap();
        assert!(
            error.text.contains("belongs to a cluster with [n"),
            "{error}"
        );
    }
}

#[test]
fn second_process_exits_if_the_directory_is_locked() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_lin-kv"));
}

#[test]
fn new_node_waits_for_the_others_only_with_data_dir() {
    assert_only_data_dir_needs_roll_call(env!("CARGO_BIN_EXE_lin-kv"));
}

#[test]
fn log_of_another_list_of_nodes_is_refused() {
    assert_other_list_of_nodes_is_refused(make_node);
}
