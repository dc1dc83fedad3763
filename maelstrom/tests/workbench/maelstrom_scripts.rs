//! Tests the outputs that scripts written for Maelstrom rely on: standard output, `store/latest` and its files.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::processes::{Eddy, node};

const ECHO: &str = "test -w echo --bin NODE --node-count 1 --time-limit 1 --rate 50";

const VALID: &str = "Everything looks good! ヽ(‘ー`)ノ";

#[test]
fn link_named_maelstrom_prints_the_log_and_the_results_map() {
    let eddy = Eddy::new();
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_eddy"), eddy.path("maelstrom")).unwrap();
    let output = Command::new(eddy.path("maelstrom"))
        .args(ECHO.replace("NODE", node().to_str().unwrap()).split(' '))
        .current_dir(eddy.path("."))
        .output()
        .unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{stdout}");
    assert!(stdout.contains("\t:invoke\t:echo\t"), "{stdout}");
    assert!(stdout.contains(":msgs-per-op 0.0}"), "{stdout}");
    let results = fs::read_to_string(eddy.path("store/latest/results.edn")).unwrap();
    let end = format!("jepsen.core {results}\n\n{VALID}\n");
    assert!(stdout.ends_with(&end), "{stdout}");
    assert!(!String::from_utf8_lossy(&output.stderr).contains(VALID));
    assert!(eddy.path("store/latest/messages.svg").is_file());
}

#[test]
fn latest_and_its_results_are_complete_when_the_last_line_appears() {
    let eddy = Eddy::new();
    let mut command = eddy.command(&format!("{ECHO} -q"));
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap() == VALID));
    let read = |name| fs::read_to_string(eddy.path("store/latest").join(name));
    let (log, results) = (read("jepsen.log"), read("results.edn"));
    assert!(child.wait().unwrap().success());
    assert_eq!(log.unwrap().lines().last(), Some(VALID));
    let results = results.unwrap();
    assert!(results.contains("\n :stats {:valid? true,\n"), "{results}");
    assert_eq!(results, read("results.edn").unwrap());
}

#[test]
fn latest_that_is_a_directory_is_a_warning_and_not_the_newest_run() {
    let eddy = Eddy::new();
    for copy in ["store/latest", "store/current", "store/echo/latest"] {
        fs::create_dir_all(eddy.path(copy)).unwrap();
        fs::write(eddy.path(copy).join("history.edn"), "").unwrap();
    }
    let warning = "store/latest is a directory, not a link";
    eddy.run(ECHO).expect(0, &[warning, VALID]);
    eddy.run("analyze").expect(0, &[VALID]);
}
