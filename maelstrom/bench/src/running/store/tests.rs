use std::path::Path;
use std::time::Duration;

use serde_json::json;

use super::*;
use crate::check::{self, Availability};
use crate::runner::{Warning, WarningKind};
use crate::seed::Seed;
use crate::workload::{Echo, Kafka, Settings, TxnRwRegister};
use eddy_judge::notation::history;

const ECHO: &str = "0 invoke echo 1\n0 ok echo {:echo 1}\n1 invoke echo 2";

fn record() -> RunRecord {
    let settings = Settings::new(&Echo, vec!["n0".to_owned()]);
    RunRecord::new("echo", &settings, Seed(7))
}

fn directory() -> (tempfile::TempDir, RunDirectory) {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::create(&temp_dir.path().join("store"), "echo").unwrap();
    (temp_dir, run)
}

#[test]
fn simultaneous_runs_get_distinct_directories() {
    let temp_dir = tempfile::tempdir().unwrap();
    let create = || RunDirectory::create(temp_dir.path(), "echo").unwrap();
    let begin = std::sync::Barrier::new(8);
    let paths = thread::scope(|scope| {
        let runs = [(); 8].map(|()| {
            scope.spawn(|| {
                begin.wait();
                create().path().to_owned()
            })
        });
        runs.map(|run| run.join().unwrap())
    });
    let distinct: std::collections::BTreeSet<_> = paths.iter().collect();
    assert_eq!(distinct.len(), 8, "{paths:?}");
}

#[test]
fn streamed_history_of_a_killed_run_is_read_up_to_its_last_complete_line() {
    let (_temp_dir, mut run) = directory();
    run.begin(&record()).unwrap();
    let recorded = history(ECHO);
    let stream = run.history_stream().unwrap();
    for operation in recorded.iter() {
        stream.push(operation.clone());
    }
    stream.finish().unwrap();
    assert_eq!(run.history().unwrap(), recorded);

    let path = run.file("history.edn");
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, &text[..text.len() - 20]).unwrap();
    let read = run.history().unwrap();
    assert_eq!(read.len(), recorded.len() - 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for /dev/full")]
fn stream_to_a_full_disk_returns_the_error_when_it_finishes() {
    let stream = LineStream::create(Path::new("/dev/full"), |n: &u32, line| {
        line.push_str(&n.to_string())
    })
    .unwrap();
    stream.push(1);
    let error = stream.finish().unwrap_err();
    assert!(format!("{error:#}").contains("/dev/full: No space left"));
}

#[test]
fn state_is_running_while_directory_is_held_and_dead_after_drop() {
    let (_temp_dir, mut run) = directory();
    assert_eq!(run.state(), RunState::Died, "nothing began");
    run.begin(&record()).unwrap();
    let other = RunDirectory::open(run.path());
    assert_eq!(other.state(), RunState::Running);
    drop(run);
    assert_eq!(other.state(), RunState::Died);
    assert_eq!(other.record().unwrap(), Some(expected_record(&other)));
    other.write_failure("Node n0 exited").unwrap();
    let reason = "Node n0 exited".to_owned();
    assert_eq!(other.state(), RunState::Aborted(reason));

    let history = history(ECHO);
    let results = check::check(&history, &Echo, &Settings::of_history(&Echo), None);
    assert_eq!(other.write_results(&results, &results.to_json()), [""; 0]);
    assert_eq!(other.state(), RunState::Finished);
}

/// Returns the expected record, with its start time copied from the stored record.
fn expected_record(run: &RunDirectory) -> RunRecord {
    let started = run.record().unwrap().unwrap().started;
    RunRecord {
        started,
        ..record()
    }
}

#[test]
fn unchecked_run_has_an_unknown_verdict_and_the_reason() {
    let (_temp_dir, run) = directory();
    let json = run
        .write_unchecked(&record(), true, "nobody waited")
        .unwrap();
    assert_eq!(json["verdict"], "unknown");
    assert_eq!(json["interrupted"], true);
    assert_eq!(json["explanation"]["text"], "nobody waited");
    let edn = fs::read_to_string(run.file("results.edn")).unwrap();
    assert!(edn.ends_with(" :valid? :unknown}\n"), "{edn}");
}

#[test]
fn history_is_cut_off_unless_the_run_completed() {
    let (_temp_dir, mut run) = directory();
    assert!(!run.is_cut_off(), "a Maelstrom history is complete");
    run.begin(&record()).unwrap();
    assert!(run.is_cut_off(), "the run is still in progress");
    let path = run.path().to_owned();
    drop(run);
    let run = RunDirectory::open(&path);
    assert!(run.is_cut_off(), "killed in the middle");
    run.write_history(&history(ECHO));
    assert!(!run.is_cut_off(), "killed during the analysis");
    for is_interrupted in [true, false] {
        run.write_unchecked(&record(), is_interrupted, "nobody waited")
            .unwrap();
        assert_eq!(run.is_cut_off(), is_interrupted);
    }
}

#[test]
fn links_point_to_the_newest_run() {
    let (temp_dir, run) = directory();
    let store = temp_dir.path().join("store");
    let target = run.path().canonicalize().unwrap();
    assert_eq!(store.join("current").canonicalize().unwrap(), target);
    assert!(!store.join("latest").exists());
    assert_eq!(run.write_history(&history(ECHO)), [""; 0]);
    for link in ["latest", "echo/latest"] {
        assert_eq!(store.join(link).canonicalize().unwrap(), target, "{link}");
    }
    for name in ["history.edn", "history.txt", "history.jsonl"] {
        assert!(run.file(name).is_file(), "{name}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux for /dev/full")]
fn files_that_cannot_be_written_are_returned_with_the_reason() {
    let (_temp_dir, run) = directory();
    std::os::unix::fs::symlink("/dev/full", run.file("history.txt")).unwrap();
    let problems = run.write_history(&history(ECHO));
    assert_eq!(problems.len(), 1);
    assert!(problems[0].contains("history.txt: No space left"));
}

#[test]
fn settings_equal_those_of_the_recorded_run() {
    let nodes = ["n0", "n1"].map(str::to_owned).to_vec();
    let mut settings = Settings {
        rate: 12.5,
        concurrency: 4,
        availability: Some(Availability::Fraction(0.5)),
        ..Settings::new(&Kafka, nodes)
    };
    settings.options.set("key-count", 3);
    let mut record = RunRecord::new("kafka", &settings, Seed(7));
    let read = record.settings(&Kafka);
    assert_eq!(format!("{read:?}"), format!("{settings:?}"));
    // An option value that this version rejects, perhaps written by another version, falls back to its default.
    record.options.insert("key-count".into(), "many".into());
    assert_eq!(record.settings(&Kafka).options.text("key-count"), "10");
}

#[test]
fn error_about_a_directory_without_a_history_states_what_was_expected() {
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

#[test]
fn results_json_contains_everything_known_about_the_run() {
    let history = history(&ECHO.replace("{:echo 1}", "{:echo 9}"));
    let mut results = check::check(&history, &Echo, &Settings::of_history(&Echo), None);
    results.interrupt(Duration::from_secs(2));
    let warnings = [Warning {
        kind: WarningKind::LateReply,
        node: Some("n0".to_owned()),
        count: 3,
        first: "late".to_owned(),
    }];
    let record = record();
    let run_results = RunResults {
        results: &results,
        history: &history,
        record: Some(&record),
        warnings: &warnings,
        page: Some(Path::new("store/index.html")),
    };
    let json = run_results.to_json();
    assert_eq!(json["verdict"], "invalid");
    assert_eq!(json["interrupted"], true);
    assert_eq!(json["valid?"], false);
    let text = json["explanation"]["text"].as_str().unwrap();
    assert!(text.contains("workload: "), "{text}");
    assert_eq!(json["seed"], 7);
    assert_eq!(json["options"]["nodes"], json!(["n0"]));
    assert_eq!(json["figures"]["ok-fraction"], 0.5);
    assert_eq!(json["latencies"]["all"]["median"], 10.0);
    assert_eq!(json["latencies"]["by-f"]["echo"]["max"], 10.0);
    let warning = json!({ "kind": "late-reply", "node": "n0", "count": 3, "first": "late" });
    assert_eq!(json["warnings"], json!([warning]));
    assert_eq!(json["page"], "store/index.html");
}

/// The start of a Maelstrom log. It includes two of the many option entries that cannot be parsed.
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
fn options_of_a_maelstrom_run_are_read_from_its_log() {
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
fn aborted_maelstrom_run_has_the_reason_from_its_log() {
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
        let (_temp_dir, run) = directory();
        let streamed = fs::File::create(run.file("history.edn")).unwrap();
        streamed.set_len(bytes).unwrap();
        assert_eq!(run.write_history(&history(ECHO)), [""; 0]);
        assert_eq!(run.file("history.jsonl").exists(), has_copy);
        assert!(run.file("history.txt").exists());
    }
}

#[test]
fn history_is_cut_off_if_a_full_disk_left_no_results() {
    let (_temp_dir, mut run) = directory();
    run.begin(&record()).unwrap();
    run.write_history(&history(ECHO));
    for name in ["history.txt", "results.edn", "results.json"] {
        fs::write(run.file(name), "").unwrap();
    }
    assert!(run.is_cut_off());
}

#[test]
fn maelstrom_history_is_truncated_if_a_node_crashed() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    let crash = "jepsen.core: Test crashed!\nNode n0 crashed with exit status 1.\n";
    fs::write(
        run.file("jepsen.log"),
        MAELSTROM_LOG_START.to_owned() + crash,
    )
    .unwrap();
    assert!(run.is_cut_off());
}

#[test]
fn maelstrom_run_counts_as_running_while_its_log_is_recent() {
    let temp_dir = tempfile::tempdir().unwrap();
    let run = RunDirectory::open(temp_dir.path());
    fs::write(run.file("jepsen.log"), MAELSTROM_LOG_START).unwrap();
    assert_eq!(run.state(), RunState::Running);
    let log = File::options().write(true).open(run.file("jepsen.log"));
    log.unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(run.state(), RunState::Died);
}
