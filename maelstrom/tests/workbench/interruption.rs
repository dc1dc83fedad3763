//! Tests runs that are ended early by SIGINT, SIGTERM or SIGKILL. Such a run must still get a verdict on its partial
//! history, and every output must show the same verdict.

use std::path::Path;

use crate::console::json;
use crate::processes::{Eddy, Finished, Running, wait_for};

/// A run that lasts until a signal ends it. The nodes never forward values, so some values are always missing on the
/// other node, as if they were still in flight.
const ENDLESS: &str = "test -w broadcast --bin NODE --node-count 2 --time-limit 600 --rate 200 \
                       --junit report.xml";

/// Starts a run, and waits until the store holds some operations.
fn start(eddy: &Eddy, arguments: &str) -> Running {
    let running = Running::start(eddy, arguments);
    let history = eddy.path("store/current/history.edn");
    wait_for("60 operations", || (lines(&history) >= 60).then_some(()));
    running
}

fn lines(path: &Path) -> usize {
    let text = std::fs::read(path).unwrap_or_default();
    text.iter().filter(|&&byte| byte == b'\n').count()
}

/// Checks that the console, the result files, the index page, `eddy list` and the JUnit report show the same verdict
/// and cause.
fn assert_same_everywhere(eddy: &Eddy, run: &Finished, verdict: &str, cause: &str) {
    let uppercase = verdict.to_uppercase();
    run.expect(255, &[&format!("\n{uppercase}\n"), cause, "page:   store/"]);
    let results = eddy.results();
    assert_eq!(results["verdict"], verdict);
    assert_eq!(results["interrupted"], true);
    let read = |name: &str| std::fs::read_to_string(eddy.path(name)).expect("the file is written");
    let last = match verdict {
        "invalid" => " :valid? false}",
        _ => " :valid? :unknown}",
    };
    assert_eq!(read("store/latest/results.edn").lines().last(), Some(last));
    let log = read("store/latest/jepsen.log");
    assert_eq!(log.lines().last(), run.text.lines().last());
    assert!(read("store/latest/index.html").contains(cause));
    assert!(read("report.xml").contains(cause));
    eddy.run("list").expect(0, &[&uppercase, cause]);
    let code = if verdict == "invalid" { 1 } else { 2 };
    eddy.run("analyze store/latest")
        .expect(code, &[&uppercase, cause]);
}

#[test]
fn interrupted_run_is_unknown_everywhere_if_values_are_only_missing() {
    let eddy = Eddy::new();
    let mut running = start(&eddy, ENDLESS);
    eddy.run("list").expect(
        0,
        &["still running", "broadcast, 2 nodes, 2 clients, 200 op/s"],
    );
    running.signal("-INT");
    assert_same_everywhere(&eddy, &running.wait(), "unknown", "interrupted after ");
}

#[test]
fn interrupted_run_is_invalid_everywhere_if_an_anomaly_was_seen() {
    let eddy = Eddy::new();
    let arguments = ENDLESS.replace("-w broadcast", "-w echo") + " -- deny";
    let mut running = start(&eddy, &arguments);
    running.signal("-TERM");
    assert_same_everywhere(&eddy, &running.wait(), "invalid", "not today");
}

#[test]
fn repeated_signals_during_recovery_count_as_one_interrupt() {
    let eddy = Eddy::new();
    let mut running = start(&eddy, &ENDLESS.replace("600", "1 --quiet"));
    let log = eddy.path("store/current/eddy.log");
    wait_for("the end of the run", || {
        let log = std::fs::read_to_string(&log).unwrap_or_default();
        log.contains("Waiting for recovery").then_some(())
    });
    // Send several signals, as `timeout` does. It signals the program and then its process group, and the analysis can
    // start between the two signals.
    for _ in 0..5 {
        running.signal("-TERM");
    }
    running
        .wait()
        .expect(255, &["UNKNOWN", "interrupted after "]);
}

#[test]
fn killed_eddy_leaves_a_run_that_can_be_checked() {
    let eddy = Eddy::new();
    let mut running = start(&eddy, ENDLESS);
    running.signal("-KILL");
    assert_eq!(running.wait().code, None);
    eddy.run("list").expect(0, &["DIED"]);
    let report =
        std::fs::read_to_string(eddy.path("report.xml")).expect("the JUnit report always exists");
    assert!(report.contains("Eddy ended before this run had a verdict"));
    let analysis = eddy.run("analyze store/current --json");
    analysis.expect(2, &[]);
    let results = json(&analysis.text);
    assert!(results["stats"]["count"].as_u64() >= Some(25), "{results}");
    assert_eq!(results["options"]["nodes"], serde_json::json!(["n0", "n1"]));
    let analysis_text = eddy.run("analyze store/current").text;
    assert!(analysis_text.contains("warning: the test harness exited without writing results"));
}
