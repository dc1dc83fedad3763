//! Tests of the *store*, which keeps the output files of each run in a separate directory. One of these files is the
//! run's *record*, which holds its settings and its seed.

use std::assert_matches;
use std::path::Path;

use super::*;
use crate::run::check::{self, Availability};
use crate::run::workload::{Echo, Kafka, Settings, TxnRwRegister};
use crate::tools::seed::Seed;
use eddy_checkers::notation::history;

const ECHO_HISTORY: &str = "0 invoke echo 1\n0 ok echo {:echo 1}\n1 invoke echo 2";
const NO_WARNINGS: [&str; 0] = [];
const REASON_CHECK_WAS_SKIPPED: &str = "nobody waited";

fn echo_record() -> RunRecord {
    let settings = Settings::new(&Echo, vec!["n0".to_owned()]);
    RunRecord::new("echo", &settings, Seed(7))
}

fn temp_run_directory() -> (tempfile::TempDir, RunDirectory) {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::create(&temp_dir.path().join("store"), "echo").unwrap();
    (temp_dir, run)
}

#[test]
fn simultaneous_runs_get_distinct_directories() {
    let temp_dir = tempfile::tempdir().unwrap();
    let create = || RunDirectory::create(temp_dir.path(), "echo").unwrap();
    let barrier = std::sync::Barrier::new(8);
    let paths = thread::scope(|scope| {
        let runs = [(); 8].map(|()| {
            scope.spawn(|| {
                barrier.wait();
                create().path().to_owned()
            })
        });
        runs.map(|run| run.join().unwrap())
    });
    let distinct_paths: std::collections::BTreeSet<_> = paths.iter().collect();
    assert_eq!(distinct_paths.len(), 8, "{paths:?}");
}

#[test]
fn partial_last_history_line_is_ignored() {
    let (_temp_dir, mut run) = temp_run_directory();
    run.begin(&echo_record()).unwrap();
    let full_history = history(ECHO_HISTORY);
    let stream = run.history_stream().unwrap();
    for operation in full_history.iter() {
        stream.push(operation.clone());
    }
    stream.finish().unwrap();
    assert_eq!(run.history().unwrap(), full_history);

    let path = run.file("history.edn");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, &text[..text.len() - 20]).unwrap();
    let partial_history = run.history().unwrap();
    assert_eq!(partial_history.len(), full_history.len() - 1);
}

#[test]
#[cfg(target_os = "linux")]
fn finishing_a_stream_fails_if_the_disk_is_full() {
    let stream = LineStream::create(Path::new("/dev/full"), |n: &u32, line| {
        line.push_str(&n.to_string())
    })
    .unwrap();
    stream.push(1);
    let error = stream.finish().unwrap_err();
    assert!(format!("{error:#}").contains("/dev/full: No space left"));
}

#[test]
fn run_state_is_derived_from_the_lock_and_the_stored_files() {
    let (_temp_dir, mut run) = temp_run_directory();
    assert_eq!(
        run.state(),
        RunState::Died,
        "a run that never began counts as dead"
    );
    run.begin(&echo_record()).unwrap();
    let second_handle = RunDirectory::open(run.path());
    assert_eq!(second_handle.state(), RunState::Running);
    // Dropping the first handle releases the lock that marks the run as running.
    drop(run);
    assert_eq!(second_handle.state(), RunState::Died);
    assert_eq!(
        second_handle.record().unwrap(),
        Some(expected_record(&second_handle))
    );
    second_handle.write_failure("Node n0 exited").unwrap();
    let reason = "Node n0 exited".to_owned();
    assert_eq!(second_handle.state(), RunState::Aborted(reason));

    let history = history(ECHO_HISTORY);
    let results = check::check(&history, &Echo, &Settings::with_unknown_nodes(&Echo), None);
    second_handle
        .write_results_json(&results.to_json())
        .unwrap();
    assert_matches!(second_handle.state(), RunState::Aborted(_));
    second_handle.write_results_edn(&results).unwrap();
    assert_eq!(second_handle.state(), RunState::Finished);
}

/// Returns `echo_record()` with the start time of `run`. The start time differs in every run, so a test cannot predict
/// it.
fn expected_record(run: &RunDirectory) -> RunRecord {
    let started = run.record().unwrap().unwrap().started;
    RunRecord {
        started,
        ..echo_record()
    }
}

#[test]
fn unchecked_run_stores_unknown_verdict_with_reason() {
    let (_temp_dir, run) = temp_run_directory();
    let is_interrupted = true;
    let json = run
        .write_unchecked(&echo_record(), is_interrupted, REASON_CHECK_WAS_SKIPPED)
        .unwrap();
    assert_eq!(json["verdict"], "unknown");
    assert_eq!(json["interrupted"], true);
    assert_eq!(json["explanation"]["text"], REASON_CHECK_WAS_SKIPPED);
    let edn = fs::read_to_string(run.file("results.edn")).unwrap();
    assert!(edn.ends_with(" :valid? :unknown}\n"), "{edn}");
}

#[test]
fn history_counts_as_truncated_if_run_did_not_complete() {
    let (_temp_dir, mut run) = temp_run_directory();
    assert!(
        !run.is_history_truncated(),
        "a run without a record is assumed to come from Maelstrom, which writes its whole history at once"
    );
    run.begin(&echo_record()).unwrap();
    assert!(run.is_history_truncated(), "the run is still in progress");
    let path = run.path().to_owned();
    drop(run);
    let run = RunDirectory::open(&path);
    assert!(
        run.is_history_truncated(),
        "the run died before it wrote its whole history"
    );
    run.write_history(&history(ECHO_HISTORY));
    assert!(
        !run.is_history_truncated(),
        "the run died after it wrote its whole history"
    );
    for is_interrupted in [true, false] {
        run.write_unchecked(&echo_record(), is_interrupted, REASON_CHECK_WAS_SKIPPED)
            .unwrap();
        assert_eq!(run.is_history_truncated(), is_interrupted);
    }
}

#[test]
fn current_and_latest_symlinks_point_to_the_run() {
    let (temp_dir, run) = temp_run_directory();
    let store = temp_dir.path().join("store");
    let target = run.path().canonicalize().unwrap();
    // `current` points to the run that started last, and `latest` points to the run that finished last.
    assert_eq!(store.join("current").canonicalize().unwrap(), target);
    assert!(!store.join("latest").exists());
    assert_eq!(run.write_history(&history(ECHO_HISTORY)), NO_WARNINGS);
    for link in ["latest", "echo/latest"] {
        assert_eq!(store.join(link).canonicalize().unwrap(), target, "{link}");
    }
    for name in ["history.edn", "history.txt", "history.jsonl"] {
        assert!(run.file(name).is_file(), "{name}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn unwritable_history_file_yields_warning() {
    let (_temp_dir, run) = temp_run_directory();
    std::os::unix::fs::symlink("/dev/full", run.file("history.txt")).unwrap();
    let warnings = run.write_history(&history(ECHO_HISTORY));
    assert_eq!(warnings.len(), 1);
    assert!(warnings[0].contains("history.txt: No space left"));
}

#[test]
fn settings_round_trip_through_record() {
    let nodes = ["n0", "n1"].map(str::to_owned).to_vec();
    let mut settings = Settings {
        rate: 12.5,
        concurrency: 4,
        availability: Some(Availability::Fraction(0.5)),
        ..Settings::new(&Kafka, nodes)
    };
    settings.options.set("key-count", 3);
    let mut record = RunRecord::new("kafka", &settings, Seed(7));
    let restored_settings = record.settings(&Kafka);
    assert_eq!(format!("{restored_settings:?}"), format!("{settings:?}"));
    // Another version of the harness may have written a value that this version rejects. The option then falls back to
    // its default.
    record.options.insert("key-count".into(), "many".into());
    assert_eq!(record.settings(&Kafka).options.text("key-count"), "10");
}

#[test]
fn error_messages_mention_the_missing_or_invalid_file() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    assert_eq!(run.record().unwrap(), None);
    let error = run.history().unwrap_err().to_string();
    assert!(error.contains("history.jsonl") && error.contains("store/latest"));
    fs::write(run.file("test.json"), "{}").unwrap();
    let error = format!("{:#}", run.record().unwrap_err());
    assert!(
        error.contains("test.json") && error.contains("missing field"),
        "{error}"
    );
}

/// The start of a Maelstrom log. In a real log, many options have values that the store cannot parse. This excerpt
/// includes two such options.
const MAELSTROM_LOG_START: &str = r#"2024-01-06 15:07:51,693{GMT}	INFO	[jepsen test runner] jepsen.core: Command line:
lein run test -w txn-rw-register --bin ./node --node-count 2 --nemesis partition -- --slow
2024-01-06 15:07:51,735{GMT}	INFO	[jepsen test runner] jepsen.core: Running test:
{:args ["--slow"]
 :remote
 #jepsen.control.retry.Remote{:remote #jepsen.control.scp.Remote{:conn-spec nil},
                              :conn nil}
 :availability :total
 :max-txn-length 4
 :concurrency 4
 :start-time
 #object[org.joda.time.DateTime "0x10c26161" "2024-01-06T15:07:51.664+05:30"]
 :nemesis-interval 10
 :rate 1000.0
 :argv
 ("test"
  "-w"
  "txn-rw-register"
  "--nemesis"
  "partition")
 :nemesis
 (jepsen.nemesis.ReflCompose {:nemeses [#unprintable "jepsen.nemesis@41cfcbb5"]})
 :nodes
 ["n0"
  "n1"]
 :latency {:mean 100, :dist :constant}
 :bin "./node"
 :time-limit 20
 :workload :txn-rw-register
 :consistency-models [:read-committed]
 :topology :grid}

2024-01-06 15:07:52,560{GMT}	INFO	[jepsen node n0] maelstrom.net: Starting Maelstrom network
"#;

#[test]
fn maelstrom_options_are_parsed_from_log() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    fs::write(run.file("jepsen.log"), MAELSTROM_LOG_START).unwrap();
    let record = run.record().unwrap().unwrap();
    let description = "Maelstrom: txn-rw-register, 2 nodes, 4 clients, 1000 op/s for 20 s, latency 100 ms constant, \
                       partition every 10 s";
    assert_eq!(record.description, description);
    assert_eq!(record.program, ["./node", "--slow"]);
    assert_eq!(record.started, "2024-01-06T15:07:51.664+05:30");
    assert_eq!(record.availability.as_deref(), Some("total"));
    assert_eq!(record.known_seed(), None);
    let command = record.command.as_deref().unwrap();
    assert!(
        command.starts_with("maelstrom test -w txn-rw-register"),
        "{command}"
    );
    let settings = record.settings(&TxnRwRegister);
    assert_eq!(
        settings.options.text("consistency-models"),
        "read-committed"
    );
}

#[test]
fn maelstrom_abort_reason_is_parsed_from_log() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    let crash = "2024-01-06 15:07:59,001{GMT}\tWARN\t[main] jepsen.core: Test crashed!\n\
                 clojure.lang.ExceptionInfo: Node n0 crashed with exit status 1.\n\nTraceback: no such file\n\
                 \tat maelstrom.process$stop_node_BANG_.invoke(process.clj:240)\n";
    fs::write(
        run.file("jepsen.log"),
        MAELSTROM_LOG_START.to_owned() + crash,
    )
    .unwrap();
    let reason = "Node n0 crashed with exit status 1.\n\nTraceback: no such file";
    assert_eq!(run.state(), RunState::Aborted(reason.to_owned()));
}

#[test]
fn history_above_20_mb_is_not_copied_as_json() {
    for (bytes, has_copy) in [(20_000_000, true), (20_000_001, false)] {
        let (_temp_dir, run) = temp_run_directory();
        let edn_file = fs::File::create(run.file("history.edn")).unwrap();
        edn_file.set_len(bytes).unwrap();
        assert_eq!(run.write_history(&history(ECHO_HISTORY)), NO_WARNINGS);
        assert_eq!(run.file("history.jsonl").exists(), has_copy);
        assert!(run.file("history.txt").exists());
    }
}

#[test]
fn history_counts_as_truncated_if_disk_was_full() {
    let (_temp_dir, mut run) = temp_run_directory();
    run.begin(&echo_record()).unwrap();
    run.write_history(&history(ECHO_HISTORY));
    // Simulate a full disk, which leaves these files empty.
    for name in ["history.txt", "results.edn", "results.json"] {
        fs::write(run.file(name), "").unwrap();
    }
    assert!(run.is_history_truncated());
}

#[test]
fn maelstrom_history_counts_as_truncated_if_a_node_crashed() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    let crash = "jepsen.core: Test crashed!\nNode n0 crashed with exit status 1.\n";
    fs::write(
        run.file("jepsen.log"),
        MAELSTROM_LOG_START.to_owned() + crash,
    )
    .unwrap();
    assert!(run.is_history_truncated());
}

#[test]
fn maelstrom_run_counts_as_running_only_if_its_log_changed_recently() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    fs::write(run.file("jepsen.log"), MAELSTROM_LOG_START).unwrap();
    assert_eq!(run.state(), RunState::Running);
    let log = File::options().write(true).open(run.file("jepsen.log"));
    log.unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(run.state(), RunState::Died);
}
