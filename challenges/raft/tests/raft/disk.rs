//! Tests of the write-ahead log under torn writes, corruption and power loss. The log consists of *frames*. Each frame
//! holds a checksum and the records of one write.

use std::rc::Rc;
use std::time::Duration;

use glomers::disk::{Disk, FileDisk};
use glomers::{Disks, Error};
use raft::{Command, Entry, Index, LOG_FORMAT, Persistent, Record, Snapshot, Term, Wal};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use test_support::seeds::{has_default_seeds, seeds};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Op(u64);

impl Command for Op {
    fn size_bytes(&self) -> usize {
        8
    }
}

fn entry(index: Index, term: Term) -> Record<Op> {
    let command = Some(Op(index));
    Record::Entry(Entry {
        index,
        term,
        command,
        voters: None,
    })
}

fn vote(current_term: Term) -> Record<Op> {
    let voted_for = Some("n1".to_owned());
    Record::Term {
        current_term,
        voted_for,
    }
}

struct Recovered {
    wal: Wal,
    persistent: Persistent<Op>,
    warning: Option<String>,
}

fn recover(disk: impl Disk) -> Result<Recovered, Error> {
    let mut persistent = Persistent::default();
    let log = Wal::scan(Box::new(disk), |record| persistent.replay(record))?;
    let (wal, warning) = log.open(1024)?;
    Ok(Recovered {
        wal,
        persistent,
        warning,
    })
}

pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()
        .expect("a runtime");
    runtime.block_on(future)
}

/// Writes a vote and then entries 1, 2 and 3, each in its own frame.
fn write_log(disks: &Disks) {
    let mut rng = ChaCha8Rng::seed_from_u64(0);
    let mut wal = recover(disks.open("n1", &mut rng))
        .expect("an empty disk")
        .wal;
    for record in [vote(2), entry(1, 2), entry(2, 2), entry(3, 2)] {
        block_on(wal.write(vec![record])).expect("an in-memory write succeeds");
    }
}

fn reopen(disks: &Disks) -> Result<Recovered, Error> {
    recover(disks.open("n1", &mut ChaCha8Rng::seed_from_u64(0)))
}

/// The boot number (`wal.boot()`) counts how many times the server has started. `warning` is set only
/// if recovery truncated a torn frame.
#[test]
fn recovery_restores_records_and_increments_the_boot_number() {
    let disks = Disks::default();
    write_log(&disks);
    let Recovered {
        wal,
        persistent,
        warning,
    } = reopen(&disks).expect("an undamaged disk");
    assert_eq!(
        persistent.records(),
        [vote(2), entry(1, 2), entry(2, 2), entry(3, 2)]
    );
    assert_eq!((wal.boot(), warning), (2, None));
}

#[test]
fn torn_last_frame_is_truncated_and_reported() {
    let intact_disks = Disks::default();
    write_log(&intact_disks);
    let mut frame_offsets = Vec::new();
    // `damage` gives access to a disk's bytes. The next two calls only read them.
    intact_disks.damage("n1", |bytes| frame_offsets.extend(frame_starts(bytes)));
    let last_frame_start = *frame_offsets.last().expect("there are frames");
    let mut length = 0;
    intact_disks.damage("n1", |bytes| length = bytes.len());
    for torn_at in last_frame_start + 1..length {
        let disks = Disks::default();
        write_log(&disks);
        disks.damage("n1", |bytes| bytes.truncate(torn_at));
        let recovered = reopen(&disks).expect("a torn write is recoverable");
        assert_eq!(recovered.persistent.log.last_index(), 2);
        let warning = recovered.warning.expect("recovery reports the truncation");
        assert!(
            warning.contains(&format!("cut off {} bytes", torn_at - last_frame_start)),
            "{warning}"
        );

        // Records that are appended after this recovery must survive the next crash.
        let mut wal = recovered.wal;
        block_on(wal.write(vec![entry(3, 3)])).expect("an in-memory write succeeds");
        let recovered = reopen(&disks).expect("an undamaged disk");
        assert_eq!(recovered.persistent.log.last_term(), 3);
        assert_eq!(recovered.warning, None);
    }
}

#[test]
fn corruption_before_the_last_frame_is_rejected() {
    let mut frame_offsets = Vec::new();
    let intact_disks = Disks::default();
    write_log(&intact_disks);
    // `damage` gives access to a disk's bytes. This call only reads them.
    intact_disks.damage("n1", |bytes| frame_offsets.extend(frame_starts(bytes)));
    let last_frame_start = *frame_offsets.last().expect("there are frames");
    for offset in 0..last_frame_start {
        let disks = Disks::default();
        write_log(&disks);
        disks.damage("n1", |bytes| bytes[offset] ^= 0x10);
        let error = reopen(&disks).err().expect("corruption is rejected");
        let frame_start = frame_offsets
            .iter()
            .rev()
            .find(|start| **start <= offset)
            .expect("a frame");
        assert!(
            error
                .text
                .contains(&format!("the disk of n1 is damaged at byte {frame_start}")),
            "{error}"
        );
    }
}

#[test]
fn frame_from_another_program_is_rejected() {
    let disks = Disks::default();
    let mut rng = ChaCha8Rng::seed_from_u64(0);
    let mut wal = recover(disks.open("n1", &mut rng))
        .expect("an empty disk")
        .wal;
    let record = Record::Entry(Entry {
        index: 1,
        term: 1,
        command: Some(ForeignCommand("x".into())),
        voters: None,
    });
    block_on(wal.write(vec![record])).expect("an in-memory write succeeds");
    let error = reopen(&disks).err().expect("the frame is rejected");
    assert!(error.text.contains("unknown contents"), "{error}");
}

#[derive(Clone, Serialize, Deserialize)]
struct ForeignCommand(String);

/// If the power fails between a write and its sync, the disk keeps the synced bytes and a prefix of the unsynced bytes.
#[test]
fn power_loss_loses_only_unsynced_bytes() {
    let mut kept_count = 0;
    let mut lost_count = 0;
    for seed in seeds(200) {
        let disks = Disks::new(Duration::from_millis(5));
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime");
        runtime.block_on(async {
            let mut wal = recover(disks.open("n1", &mut rng))
                .expect("an empty disk")
                .wal;
            wal.write(vec![vote(1), entry(1, 1)])
                .await
                .expect("an in-memory write succeeds");
            // The sync takes five milliseconds; the power fails after three.
            let unsynced_write = wal.write(vec![entry(2, 1)]);
            let outcome = tokio::time::timeout(Duration::from_millis(3), unsynced_write).await;
            assert!(outcome.is_err(), "the sync finished too early");
        });
        let recovered = recover(disks.open("n1", &mut rng)).expect("a torn write is recoverable");
        assert_eq!(recovered.persistent.current_term, 1);
        match recovered.persistent.log.last_index() {
            1 => lost_count += 1,
            2 => kept_count += 1,
            index => panic!("an index of {index} was never written"),
        }
    }
    if has_default_seeds() {
        assert!(lost_count > 0, "no seed lost anything");
        assert!(kept_count > 0, "no seed kept unsynced bytes");
    }
}

#[test]
fn appending_works_after_the_log_is_rewritten_with_a_snapshot() {
    let disks = Disks::default();
    write_log(&disks);
    let mut recovered = reopen(&disks).expect("an undamaged disk");
    recovered.persistent.replay(Record::Snapshot(Snapshot {
        last_included_index: 2,
        last_included_term: 2,
        voters: Some(Rc::from(["n1".into(), "n2".into()])),
        data: Rc::from("state"),
    }));
    let records = recovered.persistent.records();
    block_on(recovered.wal.rewrite(records.clone())).expect("an in-memory write succeeds");
    block_on(recovered.wal.write(vec![entry(4, 2)])).expect("an in-memory write succeeds");
    let reloaded = reopen(&disks).expect("an undamaged disk").persistent;
    assert_eq!(reloaded.records(), [records, vec![entry(4, 2)]].concat());
    assert_eq!(reloaded.log.last_included_index(), 2);
}

/// Recovery normally treats a damaged last frame as a torn write. But `rewrite`, which replaces the whole log with one
/// frame, is atomic. Damage to that frame must therefore be corruption.
#[test]
fn corruption_in_a_rewritten_last_frame_is_rejected() {
    let disks = Disks::default();
    let mut wal = reopen(&disks).expect("an empty disk").wal;
    block_on(wal.rewrite(vec![vote(2)])).expect("an in-memory write succeeds");
    disks.damage("n1", |bytes| bytes[20] ^= 1);
    let error = reopen(&disks).err().expect("corruption is rejected");
    assert!(error.text.contains("in a frame that was synced"), "{error}");
}

#[test]
fn file_disk_persists_appends_and_rewrites() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let open = || recover(FileDisk::open(dir.path(), "n1", LOG_FORMAT).expect("a file"));
    block_on(async {
        let mut wal = open().expect("an empty file").wal;
        wal.write(vec![vote(1), entry(1, 1)])
            .await
            .expect("the write succeeds");
        drop(wal);
        let mut recovered = open().expect("an undamaged file");
        assert_eq!(recovered.persistent.records(), [vote(1), entry(1, 1)]);

        let records = vec![vote(5), entry(1, 5)];
        recovered
            .wal
            .rewrite(records)
            .await
            .expect("the rewrite succeeds");
        recovered
            .wal
            .write(vec![entry(2, 5)])
            .await
            .expect("the write succeeds");
        drop(recovered);
        let recovered = open().expect("an undamaged file");
        assert_eq!(
            recovered.persistent.records(),
            [vote(5), entry(1, 5), entry(2, 5)]
        );
    });
}

/// Returns the offsets of all frames by searching for the magic bytes, which occur nowhere else in these tests.
fn frame_starts(bytes: &[u8]) -> Vec<usize> {
    bytes
        .windows(4)
        .enumerate()
        .filter(|(_, window)| window == b"RAFT")
        .map(|(start, _)| start)
        .collect()
}

/// Besides its records, the log can store an application's settings, such as the number of shards.
#[test]
fn settings_survive_later_writes_and_a_rewrite() {
    let disks = Disks::default();
    let stored_settings = || {
        let disk = disks.open("n1", &mut ChaCha8Rng::seed_from_u64(0));
        let log = Wal::scan(Box::new(disk), |_: Record<Op>| {}).expect("an undamaged disk");
        log.settings().cloned()
    };
    write_log(&disks);
    assert_eq!(stored_settings(), None);

    let mut wal = reopen(&disks).expect("an undamaged disk").wal;
    wal.store_settings("eight shards".into());
    for term in [3, 4] {
        block_on(wal.write(vec![vote(term)])).expect("an in-memory write succeeds");
    }
    assert_eq!(stored_settings(), Some("eight shards".into()));

    let mut wal = reopen(&disks).expect("an undamaged disk").wal;
    block_on(wal.rewrite(vec![vote(4)])).expect("an in-memory write succeeds");
    assert_eq!(stored_settings(), Some("eight shards".into()));
}
