//! Tests how a node handles its data directory. The tests cover corrupt files, files from an earlier release, and the
//! directory lock. The directory holds the Raft log and the *archive*, which stores the orders that were evicted from
//! memory.
//!
//! `DataDir::from_earlier_release` creates a *legacy* directory by copying a fixture. The fixture's Raft log consists
//! of one snapshot. In that snapshot, product `p` has 9 items in stock: it was restocked with 10, and order `o1` bought
//! one. Order `o1` is in the archive.

use glomers::{AnyNode, Context, Result};
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use serde_json::{Value, json};

use raft_test_support::data_dir::{DataDir, assert_second_process_exits};
use raft_test_support::start_mode::assert_only_data_dir_needs_roll_call;

fn single_shard_node(cx: &Context) -> Result<AnyNode> {
    let options = Options {
        shards: 1,
        ..Options::default()
    };
    Strategy::Hardened.node(cx, MemoryFiles::default().of(cx.id()), &options)
}

fn status_and_stock_requests() -> [Value; 2] {
    [
        json!({"type": "status", "order": "o1"}),
        json!({"type": "stock", "product": "p"}),
    ]
}

/// `assert_no_silent_data_loss` corrupts the directory in many ways, one at a time. Each time, the node must either
/// refuse to start or give the same replies as with intact files. The method returns those replies.
#[test]
fn corruption_of_legacy_directory_causes_no_silent_data_loss() {
    let replies = DataDir::from_earlier_release(single_shard_node)
        .assert_no_silent_data_loss(&status_and_stock_requests());
    assert_eq!(replies[0]["status"], "accepted");
    assert_eq!(replies[1]["stock"], 9);
}

#[test]
fn corruption_does_not_silently_lose_writes_after_the_snapshot() {
    let dir = DataDir::from_earlier_release(single_shard_node);
    let restock = json!({"type": "restock", "restock": "r2", "product": "p", "quantity": 5});
    dir.run_requests(&[restock]).expect("the node starts");
    let replies = dir.assert_no_silent_data_loss(&status_and_stock_requests());
    assert_eq!(replies[0]["status"], "accepted");
    // The fixture has 9 items in stock, and the restock added 5.
    assert_eq!(replies[1]["stock"], 14);
}

#[test]
fn crash_leftovers_are_removed_only_if_the_node_starts() {
    let dir = DataDir::from_earlier_release(single_shard_node);
    // Simulate a crash that leaves a half-written archive file and a torn write at the end of the log.
    let mut files_after_crash = dir.files();
    files_after_crash.insert("archive-99".to_owned(), b"half".to_vec());
    files_after_crash
        .get_mut("raft.log")
        .expect("a log")
        .extend(b"RAF");

    // Also damage a complete archive file. The node must now refuse to start, and must not change any file.
    let mut damaged_files = files_after_crash.clone();
    damaged_files.get_mut("archive-1").expect("an archive")[0] ^= 1;
    dir.set_files(&damaged_files);
    let error = dir.run_requests(&[]).expect_err("the archive is damaged");
    assert!(error.contains("archive file 1"), "{error}");
    assert_eq!(dir.files(), damaged_files);

    // Without that damage, the node starts and removes the half-written file.
    dir.set_files(&files_after_crash);
    let replies = dir
        .run_requests(&status_and_stock_requests())
        .expect("the node starts after a crash");
    assert_eq!(replies[0]["status"], "accepted");
    assert!(!dir.files().contains_key("archive-99"));
}

#[test]
fn second_process_exits_if_directory_is_locked() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_orders"));
}

fn eight_shard_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, MemoryFiles::default().of(cx.id()), &Options::default())
}

fn restock(id: &str, quantity: u64) -> Value {
    json!({"type": "restock", "restock": id, "product": "p", "quantity": quantity})
}

#[test]
fn shard_count_change_is_rejected() {
    let original_dir = DataDir::empty(single_shard_node);
    original_dir.run_requests(&[]).expect("the node starts");
    let copied_dir = DataDir::empty(eight_shard_node);
    copied_dir.set_files(&original_dir.files());
    let error = copied_dir
        .run_requests(&[])
        .expect_err("the log has one shard");
    assert!(error.contains("written with --shards 1, not 8"), "{error}");
    assert_eq!(copied_dir.files(), original_dir.files());
}

#[test]
fn shard_count_change_is_rejected_for_legacy_directory() {
    let dir = DataDir::from_earlier_release(eight_shard_node);
    let files = dir.files();
    let error = dir.run_requests(&[]).expect_err("the log has one shard");
    assert!(error.contains("it has product p in shard 0"), "{error}");
    assert_eq!(dir.files(), files);
}

#[test]
fn overflowing_quantities_are_rejected_without_effect() {
    let order = |id: &str, lines: Value| json!({"type": "order", "order": id, "lines": lines});
    let requests = [
        restock("r1", u64::MAX),
        restock("r2", 1),
        order("o1", json!([["p", u64::MAX], ["p", 1]])),
        order("o2", json!([["p", 5]])),
        // Order `o2` reduced the stock, so one more item would fit. This restock is still rejected, because the
        // all-time total of restocked items would overflow. The count of sold items could then overflow too.
        restock("r3", 1),
        // A retry of `r1` succeeds and has no effect.
        restock("r1", u64::MAX),
        json!({"type": "stock", "product": "p"}),
    ];
    let replies = DataDir::empty(single_shard_node)
        .run_requests(&requests)
        .expect("the node starts");
    // Error code 14 means `abort`. A successful reply has no code.
    let codes: Vec<_> = replies.iter().map(|reply| reply["code"].as_u64()).collect();
    assert_eq!(
        codes,
        [None, Some(14), Some(14), None, Some(14), None, None]
    );
    assert_eq!(replies[6]["stock"], u64::MAX - 5);
}

#[test]
fn new_node_waits_for_the_others_only_with_data_dir() {
    assert_only_data_dir_needs_roll_call(env!("CARGO_BIN_EXE_orders"));
}
