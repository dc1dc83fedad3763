//! Tests how a node handles its data directory: corrupted files, files from earlier releases, and locking.

use glomers::{AnyNode, Context, Result};
use lin_kv::Strategy;
use raft::FileDisk;
use serde_json::json;

use crate::cluster::options;
use crate::support::data_dir::{DataDir, assert_second_process_exits};

fn make_node(cx: &Context, disk: FileDisk) -> Result<AnyNode> {
    Strategy::Raft.node(cx, || Ok(disk), options())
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

#[test]
fn second_process_exits_if_the_directory_is_locked() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_lin-kv"));
}
