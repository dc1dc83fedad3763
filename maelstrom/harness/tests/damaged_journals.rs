//! Gives the reader of Maelstrom's runs truncated and damaged journals. This is a program of its own, because it counts
//! allocations.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use eddy_harness::analysis::maelstrom_run::MaelstromRun;
use eddy_harness::run::store::{NET_JOURNAL, RunDirectory};
use eddy_harness::workload::Workloads;
use proptest::prelude::*;
use proptest::sample::Index;
use tempfile::TempDir;
use test_support::seeds::property_cases;

/// A copy of a recorded run.
struct Run {
    directory: TempDir,
    journal_files: Vec<PathBuf>,
}

impl Run {
    fn copy() -> Run {
        let source = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../tests/stored/maelstrom/g-counter-lost-update");
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join(NET_JOURNAL)).unwrap();
        let entries = fs::read_dir(source.join(NET_JOURNAL)).unwrap();
        let names = entries.map(|entry| Path::new(NET_JOURNAL).join(entry.unwrap().file_name()));
        let names = BTreeSet::from_iter(names);
        let other_names = ["history.edn", "jepsen.log", "results.edn"].map(PathBuf::from);
        for name in names.iter().chain(&other_names) {
            fs::copy(source.join(name), directory.path().join(name)).unwrap();
        }
        Run {
            journal_files: Vec::from_iter(names.iter().map(|name| directory.path().join(name))),
            directory,
        }
    }

    fn edit(&self, file: Index, change: impl FnOnce(&mut Vec<u8>)) {
        let path = file.get(&self.journal_files);
        let mut bytes = fs::read(path).unwrap();
        change(&mut bytes);
        fs::write(path, bytes).unwrap();
    }

    /// Returns the run, and the most bytes that reading it had allocated at one time.
    fn read(&self) -> (MaelstromRun, u64) {
        let directory = RunDirectory::open(self.directory.path());
        let record = directory.record().unwrap().unwrap();
        let workload = Workloads::default().find(&record.workload).unwrap();
        let history = directory.history().unwrap();
        let settings = record.settings(&*workload);
        let mut run = None;
        let allocations = allocation_counter::measure(|| {
            run = Some(MaelstromRun::read(
                &directory, history, &workload, &settings,
            ));
        });
        (run.unwrap(), allocations.bytes_max)
    }
}

/// Returns the ends and the body of each received message, with its operation if it has one.
fn messages(run: &MaelstromRun) -> BTreeSet<(String, Option<usize>)> {
    let Some(table) = &run.trace.messages else {
        return BTreeSet::new();
    };
    let received = table.rows.iter().filter(|row| row.received_us.is_some());
    received
        .map(|row| {
            let text = format!("{:?} {}", table.ends(row), table.body(row));
            (text, row.operation)
        })
        .collect()
}

/// Asserts that a changed run has no wrong message or link, and took little more memory than the intact one.
fn assert_nothing_is_misread(run: &Run) -> MaelstromRun {
    let (intact, intact_bytes) = Run::copy().read();
    assert_eq!(intact.problems, [""; 0]);
    let (changed, changed_bytes) = run.read();
    assert!(changed_bytes <= 2 * intact_bytes, "{changed_bytes} bytes");
    let expected = messages(&intact);
    for (text, operation) in messages(&changed) {
        let mut originals = expected.iter().filter(|(original, _)| *original == text);
        assert!(
            originals.any(|(_, original)| operation.is_none() || operation == *original),
            "{text} in operation {operation:?}"
        );
    }
    changed
}

proptest! {
    #![proptest_config(property_cases(100))]

    #[test]
    fn truncated_file_is_reported(file in any::<Index>(), length in any::<Index>()) {
        let run = Run::copy();
        run.edit(file, |bytes| bytes.truncate(length.index(bytes.len())));
        let problems = assert_nothing_is_misread(&run).problems;
        prop_assert!(problems[0].contains("journal is incomplete"), "{problems:?}");
    }

    /// Fressian has no checksum, so damage to a time or to the name of a struct goes unnoticed. It changes no message.
    #[test]
    fn damaged_file_is_reported_unless_its_messages_are_intact(
        file in any::<Index>(),
        position in any::<Index>(),
        removed in 0..4_usize,
        inserted in prop::collection::vec(any::<u8>(), 1..10),
    ) {
        let run = Run::copy();
        run.edit(file, |bytes| {
            let start = position.index(bytes.len());
            bytes.splice(start..bytes.len().min(start + removed), inserted);
        });
        let changed = assert_nothing_is_misread(&run);
        let intact_count = messages(&Run::copy().read().0).len();
        prop_assert!(!changed.problems.is_empty() || messages(&changed).len() == intact_count);
    }
}
