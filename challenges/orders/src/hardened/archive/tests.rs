//! Tests the archive, which stores order records on disk in immutable files called *segments*. The tests compare the
//! archive with an in-memory map (the *model*), and check how the archive handles crashes and corrupt files.

use eddy_harness::seed::Seed;
use rand::RngExt;
use test_support::seeds::seeds;

use super::*;

type Model = BTreeMap<(ShardId, String), Record>;

/// Returns a distinct record for each number.
fn record(number: u64) -> Record {
    let text = format!(r#"{{"order":{{"accepted":true,"payments":["y{number}"]}}}}"#);
    serde_json::from_str(&text).expect("the JSON of a record")
}

fn block_on_write(write: DiskWriteFuture) {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    let write_result = runtime.expect("a runtime").block_on(write);
    write_result.expect("the file can be written");
}

/// Writes records as a segment, and merges segments if necessary.
fn add_records(archive: &mut Archive, records: &Model) {
    let records = records
        .iter()
        .map(|((shard, key), record)| (*shard, key, record));
    let plan = archive
        .plan_segment(records)
        .expect("the records serialize");
    let SegmentPlan { number, fill } = plan.expect("there are records");
    block_on_write(archive.files().create(number, fill));
    archive.add_segment(number).expect("an intact file");
    if let Some(SegmentPlan { number, fill }) = archive.plan_merge() {
        assert!(
            archive.plan_merge().is_none(),
            "only one merge may run at a time"
        );
        block_on_write(archive.files().create(number, fill));
        archive.finish_merge(number).expect("an intact file");
    }
}

/// Generates between 1 and `max_count` random records. Each record belongs to one of two shards and has one of 1,000
/// keys.
fn random_records(rng: &mut impl rand::Rng, max_count: usize) -> Model {
    let mut records = Model::new();
    for _ in 0..rng.random_range(1..=max_count) {
        let key = (
            rng.random_range(0..2),
            format!("order/o{}", rng.random_range(0..1000)),
        );
        records.insert(key, record(rng.random()));
    }
    records
}

fn assert_matches_model(archive: &Archive, model: &Model) {
    for number in 0..1000 {
        for shard in 0..2 {
            let key = format!("order/o{number}");
            let found = archive.get(shard, &key).expect("intact files");
            assert_eq!(found.as_ref(), model.get(&(shard, key)));
        }
    }
}

fn open(files: &MemoryFiles, segments: &[FileNumber]) -> io::Result<Archive> {
    Archive::open(Rc::new(files.of("n0")), segments)
}

#[test]
fn lookup_returns_the_latest_record() {
    for seed in seeds(20) {
        let mut rng = Seed(seed).stream("archive");
        let files = MemoryFiles::default();
        let mut archive = open(&files, &[]).expect("an empty archive opens");
        let mut model = Model::new();
        for _ in 0..20 {
            let records = random_records(&mut rng, 100);
            add_records(&mut archive, &records);
            model.extend(records);
            if rng.random_bool(0.3) {
                archive.remove_replaced().expect("the files can be removed");
            }
            if rng.random_bool(0.2) {
                archive = open(&files, &archive.segments()).expect("intact files");
            }
        }
        assert_matches_model(&archive, &model);
        for shard in 0..2 {
            let shard_records = model
                .iter()
                .filter(|((record_shard, _), _)| *record_shard == shard)
                .map(|((_, key), record)| (key.clone(), record.clone()));
            assert_eq!(
                archive.records_of(shard).expect("intact files"),
                shard_records.collect()
            );
        }
    }
}

/// The test simulates a crash by reopening the archive with an earlier list of segments. A segment that is missing from
/// that list is *unreferenced*.
#[test]
fn unreferenced_segment_is_discarded_after_a_crash() {
    let records = |numbers: std::ops::Range<u64>| -> Model {
        numbers
            .map(|number| ((0, format!("order/o{}", number % 500)), record(number)))
            .collect()
    };
    let files = MemoryFiles::default();
    let mut archive = open(&files, &[]).expect("an empty archive opens");
    let model = records(0..300);
    add_records(&mut archive, &model);
    let referenced_segments = archive.segments();
    let referenced_bytes = files.bytes("n0");
    // Adding a second segment triggers a merge, which replaces both segments with a new one. The first segment's file
    // stays on disk, because the test does not call `remove_replaced` to delete it.
    add_records(&mut archive, &records(200..700));
    assert_eq!(archive.segments().len(), 1);
    assert_ne!(archive.segments(), referenced_segments);
    let archive = open(&files, &referenced_segments).expect("intact files");
    assert_matches_model(&archive, &model);
    assert_eq!(
        files.bytes("n0"),
        referenced_bytes,
        "unreferenced files are removed"
    );
}

#[test]
fn segment_count_and_reads_per_lookup_are_bounded() {
    let files = MemoryFiles::default();
    let mut archive = open(&files, &[]).expect("an empty archive opens");
    for batch in 0..200 {
        let records = (0..10).map(|index| ((0, format!("order/o{batch}-{index}")), record(index)));
        add_records(&mut archive, &records.collect());
    }
    let segments = archive.segments().len();
    assert!(segments <= 8, "{segments} segments for 2,000 records");
    let reads_before = files.reads();
    assert_eq!(archive.get(0, "order/unknown").expect("intact files"), None);
    // A lookup takes two reads per segment, and a missing key is looked up in every segment.
    assert_eq!(files.reads() - reads_before, 2 * segments as u64);
}

#[test]
fn corrupt_record_is_reported_as_an_error() {
    let files = MemoryFiles::default();
    let mut archive = open(&files, &[]).expect("an empty archive opens");
    add_records(&mut archive, &[((0, "order/o1".into()), record(1))].into());
    files.damage("n0", |bytes| bytes[10] ^= 1);
    assert!(open(&files, &archive.segments()).is_err());
    // A file can also become corrupt after the archive has opened it, so each lookup must verify a checksum too. To
    // test this, open the corrupt segment directly.
    let contents = files.of("n0").open(1).expect("the file exists");
    let segment = Segment::open(1, contents).expect("the footer is intact");
    let hash = segment::hash_of(0, "order/o1");
    assert!(segment.get(hash, 0, "order/o1").is_err());
}

#[test]
fn opening_an_archive_detects_every_bit_flip() {
    let files = MemoryFiles::default();
    let mut archive = open(&files, &[]).expect("an empty archive opens");
    // A segment has one hash bucket per 16 records, so 17 records give it two buckets.
    let records = (0..17).map(|index| ((0, format!("o{index}")), Record::default()));
    add_records(&mut archive, &records.collect());
    for bit in 0..8 * files.bytes("n0") {
        let flip = || files.damage("n0", |bytes| bytes[bit / 8] ^= 1 << (bit % 8));
        flip();
        assert!(open(&files, &archive.segments()).is_err(), "bit {bit}");
        flip();
    }
    open(&files, &archive.segments()).expect("intact files");
}

#[test]
fn missing_file_is_an_error() {
    assert!(open(&MemoryFiles::default(), &[1]).is_err());
}
