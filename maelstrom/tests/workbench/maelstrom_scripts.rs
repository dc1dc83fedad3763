//! Tests that Eddy is compatible with scripts that were written for Maelstrom. Such scripts read Maelstrom's stdout and
//! the files in `store/latest`, a symlink to the directory of the latest run.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::processes::{Eddy, split_arguments};

/// The arguments of a short test. `split_arguments` replaces `NODE` with the path of a node program.
const ECHO_TEST: &str = "test -w echo --bin NODE --node-count 1 --time-limit 1 --rate 50";

const SUCCESS_LINE: &str = "Everything looks good! ヽ(‘ー`)ノ";

#[test]
fn invoking_eddy_as_maelstrom_prints_the_log_and_results() {
    let eddy = Eddy::new();
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_eddy"), eddy.path("maelstrom")).unwrap();
    let output = Command::new(eddy.path("maelstrom"))
        .args(split_arguments(ECHO_TEST))
        .current_dir(eddy.path("."))
        .output()
        .unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{stdout}");
    assert!(stdout.contains("\t:invoke\t:echo\t"), "{stdout}");
    assert!(stdout.contains(":msgs-per-op 0.0}"), "{stdout}");
    let results = fs::read_to_string(eddy.path("store/latest/results.edn")).unwrap();
    let expected_suffix = format!("jepsen.core {results}\n\n{SUCCESS_LINE}\n");
    assert!(stdout.ends_with(&expected_suffix), "{stdout}");
    assert!(!String::from_utf8_lossy(&output.stderr).contains(SUCCESS_LINE));
    assert!(eddy.path("store/latest/messages.svg").is_file());
}

#[test]
fn stored_results_are_complete_before_the_last_line_is_printed() {
    let eddy = Eddy::new();
    let mut command = eddy.command(&format!("{ECHO_TEST} -q"));
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap() == SUCCESS_LINE));
    let read = |name| fs::read_to_string(eddy.path("store/latest").join(name));
    let log = read("jepsen.log");
    let results = read("results.edn");
    assert!(child.wait().unwrap().success());
    assert_eq!(log.unwrap().lines().last(), Some(SUCCESS_LINE));
    let results = results.unwrap();
    assert!(results.contains("\n :stats {:valid? true,\n"), "{results}");
    assert_eq!(results, read("results.edn").unwrap());
}

#[test]
fn run_succeeds_with_a_warning_if_store_latest_is_not_a_symlink() {
    let eddy = Eddy::new();
    for directory in ["store/latest", "store/current", "store/echo/latest"] {
        fs::create_dir_all(eddy.path(directory)).unwrap();
        fs::write(eddy.path(directory).join("history.edn"), "").unwrap();
    }
    let warning = "store/latest is a directory, not a link";
    // `expect` checks the exit code, and checks that the output contains each of the strings.
    eddy.run(&format!("{ECHO_TEST} SIMULATE_IF_POSSIBLE"))
        .expect(0, &[warning, SUCCESS_LINE]);
    eddy.run("analyze").expect(0, &[SUCCESS_LINE]);
}
