//! Tests the data directory and its archive: corruption, files from earlier releases, and the lock.
//!
//! The fixture directory has an archive, and a log that consists of one snapshot. It records a restock of 10 items
//! of `p`, and the order `o1` for one item. That order is in the archive.

use glomers::{AnyNode, Context, Result};
use orders::archive::Directory;
use orders::{Options, Orders};
use raft::FileDisk;
use serde_json::{Value, json};

use crate::support::data_dir::{DataDir, assert_second_process_exits};

fn node(cx: &Context, disk: FileDisk) -> Result<AnyNode> {
    let options = Options {
        shards: 1,
        ..Options::default()
    };
    let files = Directory::new(disk.dir());
    Ok(AnyNode::new(Orders::sharded(cx, disk, files, &options)?))
}

fn reads() -> [Value; 2] {
    [
        json!({"type": "status", "order": "o1"}),
        json!({"type": "stock", "product": "p"}),
    ]
}

#[test]
fn damage_to_a_directory_of_an_earlier_release_loses_no_order() {
    let replies = DataDir::from_earlier_release(node).assert_damage_loses_nothing(&reads());
    assert_eq!(replies[0]["status"], "accepted");
    assert_eq!(replies[1]["stock"], 9);
}

#[test]
fn damage_loses_nothing_that_was_written_after_the_snapshot() {
    let dir = DataDir::from_earlier_release(node);
    let restock = json!({"type": "restock", "restock": "r2", "product": "p", "quantity": 5});
    dir.run_requests(&[restock]).expect("the node starts");
    let replies = dir.assert_damage_loses_nothing(&reads());
    assert_eq!(replies[0]["status"], "accepted");
    assert_eq!(replies[1]["stock"], 14);
}

#[test]
fn crash_leftovers_are_removed_only_if_the_node_starts() {
    let dir = DataDir::from_earlier_release(node);
    let mut crashed = dir.files();
    crashed.insert("archive-99".to_owned(), b"half".to_vec());
    crashed.get_mut("raft.log").expect("a log").extend(b"RAF");

    let mut damaged = crashed.clone();
    damaged.get_mut("archive-1").expect("an archive")[0] ^= 1;
    dir.set_files(&damaged);
    let error = dir.run_requests(&[]).expect_err("the archive is damaged");
    assert!(error.contains("archive file 1"), "{error}");
    assert_eq!(dir.files(), damaged);

    dir.set_files(&crashed);
    let replies = dir.run_requests(&reads()).expect("a crash is not damage");
    assert_eq!(replies[0]["status"], "accepted");
    assert!(!dir.files().contains_key("archive-99"));
}

#[test]
fn second_process_on_one_directory_exits() {
    assert_second_process_exits(env!("CARGO_BIN_EXE_orders"));
}

fn with_eight_shards(cx: &Context, disk: FileDisk) -> Result<AnyNode> {
    let files = Directory::new(disk.dir());
    Ok(AnyNode::new(Orders::sharded(
        cx,
        disk,
        files,
        &Options::default(),
    )?))
}

fn restock(id: &str, quantity: u64) -> Value {
    json!({"type": "restock", "restock": id, "product": "p", "quantity": quantity})
}

#[test]
fn changed_number_of_shards_is_refused() {
    let written = DataDir::empty(node);
    written.run_requests(&[]).expect("the node starts");
    let changed = DataDir::empty(with_eight_shards);
    changed.set_files(&written.files());
    let error = changed
        .run_requests(&[])
        .expect_err("the log has one shard");
    assert!(error.contains("written with --shards 1, not 8"), "{error}");
    assert_eq!(changed.files(), written.files());
}

#[test]
fn changed_number_of_shards_is_refused_for_a_directory_of_an_earlier_release() {
    let dir = DataDir::from_earlier_release(with_eight_shards);
    let files = dir.files();
    let error = dir.run_requests(&[]).expect_err("the log has one shard");
    assert!(error.contains("it has product p in shard 0"), "{error}");
    assert_eq!(dir.files(), files);
}

#[test]
fn counts_beyond_64_bits_are_refused_and_change_nothing() {
    let order = |id: &str, lines: Value| json!({"type": "order", "order": id, "lines": lines});
    let requests = [
        restock("r1", u64::MAX),
        restock("r2", 1),
        order("o1", json!([["p", u64::MAX], ["p", 1]])),
        order("o2", json!([["p", 5]])),
        // This restock fits in the stock, but the sales could then overflow.
        restock("r3", 1),
        restock("r1", u64::MAX),
        json!({"type": "stock", "product": "p"}),
    ];
    let replies = DataDir::empty(node)
        .run_requests(&requests)
        .expect("the node starts");
    let codes: Vec<_> = replies.iter().map(|reply| reply["code"].as_u64()).collect();
    assert_eq!(
        codes,
        [None, Some(14), Some(14), None, Some(14), None, None]
    );
    assert_eq!(replies[6]["stock"], u64::MAX - 5);
}
