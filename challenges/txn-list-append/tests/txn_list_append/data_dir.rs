//! Tests how a node handles its data directory: corrupted files, files from earlier releases, and the directory's lock.

use glomers::{AnyNode, Context, Result};
use raft::Options;
use serde_json::json;
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

use raft_test_support::data_dir::{
    DataDir, assert_other_list_of_nodes_is_refused, assert_second_process_exits,
};
use raft_test_support::start_mode::assert_only_data_dir_needs_roll_call;

fn make_node(cx: &Context) -> Result<AnyNode> {
    let options = Options::with_request_timeout(REQUEST_TIMEOUT);
    Strategy::Hardened.node(cx, options)
}

/// The test starts from a directory that an earlier release wrote. The Raft log in that directory contains a
/// transaction that appends element 10 to list 1.
#[test]
fn corrupted_legacy_directory_never_loses_appends_silently() {
    let dir = DataDir::from_earlier_release(make_node);
    let append = json!({"type": "txn", "txn": [["append", 1, 20]]});
    dir.run_requests(&[append]).expect("the node starts");
    let read = json!({"type": "txn", "txn": [["r", 1, null]]});
    // This call tries many corruptions of the directory. After each corruption, the node must either answer the read
    // correctly or refuse to start. `replies` holds the node's replies when the directory is intact.
    let replies = dir.assert_no_silent_data_loss(&[read]);
    assert_eq!(replies[0]["txn"], json!([["r", 1, [10, 20]]]));
}

#[test]
fn second_process_exits_if_the_directory_is_locked() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_txn-list-append"));
}

#[test]
fn new_node_waits_for_the_others_only_with_data_dir() {
    assert_only_data_dir_needs_roll_call(env!("CARGO_BIN_EXE_txn-list-append"));
}

#[test]
fn log_of_another_list_of_nodes_is_refused() {
    assert_other_list_of_nodes_is_refused(make_node);
}
