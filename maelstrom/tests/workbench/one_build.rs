//! Tests that every answer is about one build, whenever the user rebuilds the program.

use std::fs;

use crate::comparing::can_simulate;
use crate::console::parse_json;
use crate::executable::write_executable;
use crate::processes::{Eddy, EddyProcess, misbehaving_node_path, wait_for, wait_for_output};

fn read(eddy: &Eddy, name: &str) -> String {
    fs::read_to_string(eddy.path(name)).unwrap_or_default()
}

/// Writes the script `node.sh`, which runs the misbehaving node after `prelude`.
fn write_script(eddy: &Eddy, prelude: &str, misbehavior: &str) {
    let node = misbehaving_node_path();
    let script = format!("{prelude}\nexec '{}' {misbehavior}\n", node.display());
    fs::write(eddy.path("new.sh"), script).unwrap();
    fs::rename(eddy.path("new.sh"), eddy.path("node.sh")).unwrap();
}

#[test]
fn rust_program_keeps_its_build_while_it_is_absent_and_after_it_is_replaced() {
    let eddy = Eddy::new();
    write_executable(
        &eddy.path("node"),
        fs::read(misbehaving_node_path()).unwrap(),
    );
    let arguments = "test -w echo --bin node --node-count 1 --time-limit 1 --test-count 1000000 SIMULATE_IF_POSSIBLE";
    let mut process = EddyProcess::start(&eddy, arguments);
    let pass_count = || read(&eddy, "output.txt").matches("looks good").count();
    // The second of these runs starts after the call.
    let wait_for_two_runs = || {
        let count = pass_count() + 2;
        wait_for("two more runs", || (pass_count() >= count).then_some(()));
    };
    wait_for_output(&eddy, "looks good");
    fs::remove_file(eddy.path("node")).unwrap();
    wait_for_two_runs();
    write_executable(&eddy.path("node"), "#!/bin/sh\nexit 3\n");
    wait_for_two_runs();
    wait_for_output(
        &eddy,
        "note: the program has changed (node). The results will be",
    );
    process.send_signal("-INT");
    process.wait().expect(255, &[]);
}

#[test]
fn edit_of_an_imported_file_stops_the_replays_and_keeps_the_failure() {
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    fs::write(eddy.path("settings.sh"), "mode=deny\n").unwrap();
    // The fix arrives just as the replay starts, which is once the first run has stored its history.
    let prelude =
        "[ -s store/current/history.edn ] && echo mode=nothing >> settings.sh\n. ./settings.sh";
    write_script(&eddy, prelude, "$mode");
    let output = eddy.run("test 1 --seed 1 --bin /bin/sh -- node.sh");
    let notice = "settings.sh), so Eddy stops. The results are those of the earlier build.";
    output.expect(255, &["1 echo: NOT SOLVED", "not today", notice]);
    assert!(!output.text.contains("differs"), "{}", output.text);
}

#[test]
fn run_of_an_edited_script_is_not_blamed_on_either_build() {
    let eddy = Eddy::new();
    write_script(&eddy, "rm node.sh; exit 3", "");
    let output = eddy.run("test 1 --bench eddy --bin /bin/sh -- node.sh");
    output.expect(255, &["The program has changed (node.sh)", "INCONCLUSIVE"]);
    assert!(!output.text.contains("NOT SOLVED"), "{}", output.text);
}

#[test]
fn canceled_test_is_no_baseline() {
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    write_script(&eddy, "", "");
    fs::rename(eddy.path("node.sh"), eddy.path("next")).unwrap();
    // The first build replaces itself once its first run is in the store.
    write_script(
        &eddy,
        "[ -e store/latest/results.json ] && mv next node.sh",
        "",
    );
    let arguments = "test 3a --seeds 1..1000000 --time-limit 1 --watch --bin /bin/sh -- node.sh";
    let mut process = EddyProcess::start(&eddy, arguments);
    wait_for_output(&eddy, "its test was canceled");
    process.send_signal("-INT");
    process.wait();
    let log = read(&eddy, "store/metrics.jsonl");
    assert!(log.contains("store/broadcast/"), "{log}");
    assert!(
        log.lines()
            .all(|line| parse_json(line)["status"] == "unfinished"),
        "{log}"
    );
}

#[test]
fn new_build_cancels_a_watched_test() {
    for test in ["1 --bench eddy", "-w echo --node-count 1"] {
        let eddy = Eddy::new();
        write_script(&eddy, ": > started", "");
        let arguments = format!("test {test} --time-limit 80000 --watch --bin /bin/sh -- node.sh");
        let mut process = EddyProcess::start(&eddy, &arguments);
        wait_for("the node", || eddy.path("started").exists().then_some(()));
        // No test may start while the file is absent.
        fs::remove_file(eddy.path("node.sh")).unwrap();
        wait_for_output(&eddy, "its test was canceled");
        write_script(&eddy, "echo new build >&2; exit 3", "");
        wait_for_output(&eddy, "Watching");
        process.send_signal("-INT");
        let output = process.wait().text;
        let (before, after) = output.split_once("its test was canceled").expect(&output);
        assert!(after.contains("new build"), "{output}");
        for verdict in ["INCONCLUSIVE", "UNKNOWN", "NOT SOLVED"] {
            assert!(!before.contains(verdict), "{output}");
        }
    }
}
