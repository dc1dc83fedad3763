//! Tests the write-ahead log on a real file system. The tests cover corruption, crashes and locking.
//!
//! The log is stored in the file `raft.log`. A second file, `raft.synced`, stores the *synced length*: the number of
//! bytes of the log that are known to be durable. When a server takes a snapshot, it replaces the whole log. This is
//! called a *rewrite*.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use glomers::Error;
use glomers::disk::FileDisk;
use raft::{LOG_FORMAT, Wal};
use tempfile::TempDir;

use crate::disk::block_on;

/// A temporary data directory for one server. In these tests, each log record is a plain number.
struct TestDir(TempDir);

impl TestDir {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a temporary directory"))
    }

    /// Creates a directory whose log has been rewritten, as if the server had taken a snapshot. The log contains only
    /// the record `2`.
    fn with_snapshot() -> Self {
        let dir = Self::new();
        let (mut wal, _) = dir.recover().expect("a new directory");
        block_on(wal.write(vec![1, 1, 1])).expect("it is writable");
        block_on(wal.rewrite(vec![2])).expect("it is writable");
        dir
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join("n0").join(name)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).expect("the file exists")
    }

    fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.path(name), bytes).expect("it is writable");
    }

    fn recover(&self) -> Result<(Wal, Vec<u64>), Error> {
        let disk = FileDisk::open(self.0.path(), "n0", LOG_FORMAT)?;
        let mut records = Vec::new();
        let (wal, _) = Wal::scan(Box::new(disk), |record| records.push(record))?.open(0)?;
        Ok((wal, records))
    }

    /// Damages the log in many ways, and asserts that recovery rejects it each time. Each case either truncates the log
    /// to `min_length` bytes or more, or flips a single bit.
    fn assert_corruption_is_rejected(&self, min_length: usize) {
        let log = self.read("raft.log");
        let truncations = (min_length..log.len()).map(|length| log[..length].to_vec());
        let flips = (0..log.len()).map(|offset| {
            let mut flipped = log.clone();
            flipped[offset] ^= 1;
            flipped
        });
        for damaged_log in truncations.chain(flips) {
            self.write("raft.log", &damaged_log);
            let error = self.recover().err().expect("damage is refused");
            assert!(error.text.contains("refusing to start"), "{error}");
            assert_eq!(self.read("raft.log"), damaged_log);
        }
    }
}

#[test]
fn damaged_snapshot_is_not_mistaken_for_a_torn_write() {
    TestDir::with_snapshot().assert_corruption_is_rejected(0);
}

/// Without `raft.synced`, a log that was truncated to zero bytes is indistinguishable from a new log. The test
/// therefore skips that case.
#[test]
fn damaged_snapshot_is_rejected_even_without_a_synced_length() {
    let dir = TestDir::with_snapshot();
    fs::remove_file(dir.path("raft.synced")).expect("the file exists");
    dir.assert_corruption_is_rejected(1);
    assert!(!dir.path("raft.synced").exists());
}

/// Each write appends one *frame* to the log. If the power fails before the frame is synced, `raft.synced` keeps its
/// old value. The log may then end with any prefix of the frame, possibly followed by zeros.
#[test]
fn torn_unsynced_frame_is_dropped() {
    for (dir, synced_records) in [
        (TestDir::new(), vec![]),
        (TestDir::with_snapshot(), vec![2]),
    ] {
        let (mut wal, _) = dir.recover().expect("an intact directory");
        let log_before = dir.read("raft.log");
        let old_synced_length = dir.read("raft.synced");
        block_on(wal.write(vec![3])).expect("it is writable");
        drop(wal);
        let log_after = dir.read("raft.log");
        for kept_bytes in log_before.len()..log_after.len() {
            for file_length in [kept_bytes, log_after.len()] {
                let mut torn_log = log_after[..kept_bytes].to_vec();
                torn_log.resize(file_length, 0);
                dir.write("raft.log", &torn_log);
                dir.write("raft.synced", &old_synced_length);
                let (_, records) = dir.recover().expect("a torn write is not damage");
                assert_eq!(records, synced_records);
                assert_eq!(dir.read("raft.log"), log_before);
            }
        }
    }
}

/// A rewrite creates `raft.new` and renames it to `raft.log`. This test forces the rename to fail, in order to capture
/// `raft.synced` as it is just before the rename. A crash around that moment may leave either the old log or the new
/// log, so recovery must accept both logs with that `raft.synced`.
#[test]
fn log_is_recoverable_after_a_crash_during_rewrite() {
    let old_records = vec![1; 10];
    for new_records in [vec![2], vec![2; 20]] {
        let dir = TestDir::new();
        let (mut wal, _) = dir.recover().expect("a new directory");
        block_on(wal.write(old_records.clone())).expect("it is writable");
        let old_log = dir.read("raft.log");
        fs::remove_file(dir.path("raft.log")).expect("the file exists");
        fs::create_dir(dir.path("raft.log")).expect("it is writable");
        block_on(wal.rewrite(new_records.clone())).expect_err("a file cannot replace a directory");
        drop(wal);
        fs::remove_dir(dir.path("raft.log")).expect("the directory exists");
        let synced_length_at_crash = dir.read("raft.synced");
        for (log, records) in [
            (old_log, &old_records),
            (dir.read("raft.new"), &new_records),
        ] {
            dir.write("raft.log", &log);
            dir.write("raft.synced", &synced_length_at_crash);
            assert_eq!(dir.recover().expect("a crash is not damage").1, *records);
        }
    }
}

#[test]
fn directory_stays_locked_after_a_rewrite() {
    let dir = TestDir::new();
    let (mut wal, _) = dir.recover().expect("a new directory");
    block_on(wal.rewrite(vec![1])).expect("it is writable");
    let error = FileDisk::open(dir.0.path(), "n0", LOG_FORMAT).err();
    assert_eq!(error.map(|e| e.kind()), Some(ErrorKind::ResourceBusy));
    drop(wal);
    assert_eq!(dir.recover().expect("the lock is released").1, [1]);
}
