//! Tests challenge commands such as `eddy test 3c`, and checks that all commands agree on every machine.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value as Json;
use tempfile::TempDir;

use crate::comparing::{can_simulate, eddy, test_directory};

/// Runs its arguments under a seccomp filter that denies ptrace, as a container does.
const WITHOUT_PTRACE: &str = r#"
import ctypes, os, platform, struct, sys
ptrace = {"x86_64": 101, "aarch64": 117}[platform.machine()]
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, ptrace), (6, 0, 0, 0x50001), (6, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
program = struct.pack("HP", len(steps), ctypes.addressof(code))
libc = ctypes.CDLL(None)
assert libc.prctl(38, 1, 0, 0, 0) == 0 and libc.prctl(22, 2, program, 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])
"#;

fn read(dir: &TempDir, file: &str) -> String {
    fs::read_to_string(dir.path().join(file)).unwrap()
}

fn json(text: &str) -> Json {
    serde_json::from_str(text).unwrap()
}

#[test]
fn warning_that_proves_a_bug_is_not_solved_in_any_command() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    fs::write(
        dir.path().join("scorecard.toml"),
        "1 = 'maelstrom-echo noisy'",
    )
    .unwrap();
    let card = json(&eddy(&dir, "scorecard --only 1 --seeds 2 --json", 1));
    let reason = card["challenges"][0]["reason"].as_str().unwrap();
    assert!(reason.contains("a warning proves a bug"), "{reason}");

    let test = json(&eddy(
        &dir,
        "test 1 --bin maelstrom-echo --seeds 2 --json --label Ann -- noisy",
        1,
    ));
    assert_eq!(test["challenges"][0]["reason"], reason);
    let suite =
        "suite 1 --bin maelstrom-echo --json out.json --junit out.xml -- --seeds 2 -- noisy";
    assert!(eddy(&dir, suite, 1).contains("NOT MET"));
    assert_eq!(json(&read(&dir, "out.json"))[0]["reason"], reason);
    assert!(read(&dir, "out.xml").contains("tests=\"2\" failures=\"2\""));
    assert!(eddy(&dir, "list", 0).contains("a warning proves a bug"));
    assert!(eddy(&dir, "compare store/latest store/latest", 0).contains("1 not solved"));

    // A plain test keeps Maelstrom's exit code and last line.
    for runs in ["--simulate", "--seeds 1"] {
        let plain = format!(
            "test -w echo --node-count 1 --time-limit 2 --bin maelstrom-echo --junit out.xml {runs} -- noisy"
        );
        let output = eddy(&dir, &plain, 0);
        let last: Vec<&str> = output.lines().rev().take(2).collect();
        assert!(
            last[0].starts_with("Everything looks good!") && last[1].starts_with("NOT SOLVED"),
            "{output}"
        );
        assert!(read(&dir, "out.xml").contains("failures=\"1\""));
    }
}

#[test]
fn unsolved_challenge_fits_on_a_screen_and_its_replay_fails_too() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    let screen = eddy(
        &dir,
        "test --bin maelstrom-broadcast 3c --seeds 1 --node-count 2 --time-limit 4 --nemesis-interval 1",
        1,
    );
    assert!(
        screen.starts_with("3c broadcast: NOT SOLVED") && screen.lines().count() <= 24,
        "{screen}"
    );
    for part in ["partition", "our solution", "report:", "next:"] {
        assert!(screen.contains(part), "{part} is missing in {screen}");
    }
    let replay = screen
        .lines()
        .find_map(|line| line.strip_prefix("replay:  eddy "));
    assert!(eddy(&dir, replay.unwrap(), 1).contains("INVALID"));
}

#[test]
fn machine_without_ptrace_runs_in_real_time_unless_simulation_is_requested() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    let run = |arguments: &str| {
        let output = Command::new("python3")
            .args(["-c", WITHOUT_PTRACE, env!("CARGO_BIN_EXE_eddy")])
            .args(arguments.split(' '))
            .current_dir(dir.path())
            .output()
            .unwrap();
        let text = String::from_utf8([output.stderr, output.stdout].concat()).unwrap();
        (output.status.code(), text)
    };
    let (code, text) =
        run("test 1 --bin maelstrom-echo --seeds 2 --time-limit 1 --rate 20 --init-timeout 60");
    assert_eq!(code, Some(0), "{text}");
    assert!(
        text.starts_with("Running in real time, because") && text.contains("2 runs in real time"),
        "{text}"
    );
    let (code, text) = run("scorecard --only 1 --simulate");
    assert_eq!(code, Some(254), "{text}");
    assert!(
        text.contains("--platform linux/") && text.contains("GOOS=linux"),
        "{text}"
    );
}

#[test]
fn binary_for_another_system_is_refused() {
    let dir = test_directory();
    let mut elf = b"\x7fELF\x02\x01\x01".to_vec();
    elf.resize(64, 0);
    let mut binaries = vec![(elf, "Linux on another processor")];
    if cfg!(target_os = "linux") {
        binaries.push((b"\xcf\xfa\xed\xfe\x0c\0\0\x01".to_vec(), "macOS"));
    }
    for (bytes, system) in binaries {
        let path = dir.path().join("foreign");
        fs::write(&path, bytes).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        let error = eddy(&dir, "test 1 --bin foreign", 254);
        assert!(
            error.contains(&format!("a binary for {system}")) && error.contains("GOOS="),
            "{error}"
        );
    }
}

#[test]
fn watch_tests_the_program_again_after_it_changes() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    let program = dir.path().join("maelstrom-echo");
    let correct = read(&dir, "maelstrom-echo");
    fs::write(&program, correct.replace("\"noisy\" in sys.argv", "True")).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_eddy"))
        .args([
            "test",
            "1",
            "--bin",
            "maelstrom-echo",
            "--seeds",
            "1",
            "--watch",
        ])
        .current_dir(dir.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let mut headlines = lines.filter(|line| line.starts_with("1 echo: "));
    let first = headlines.next();
    fs::write(&program, correct).unwrap();
    let second = headlines.next();
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
    assert!(first.unwrap().starts_with("1 echo: NOT SOLVED"));
    assert!(second.unwrap().starts_with("1 echo: SOLVED"));
}

#[test]
fn watch_ignores_a_file_that_the_node_writes() {
    let dir = test_directory();
    fs::write(dir.path().join("node.sh"), "echo started >> \"$1\"\n").unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_eddy"))
        .args("test 1 --bin /bin/sh --bench eddy --watch -- node.sh node.log".split(' '))
        .current_dir(dir.path())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    let lines = (&mut stderr).lines().map(Result::unwrap);
    let before: Vec<String> = lines.take_while(|it| !it.starts_with("Watching")).collect();
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    child.wait().unwrap();
    let notes = Vec::from_iter(before.iter().filter(|it| it.contains("seems to write")));
    assert_eq!(
        notes,
        ["The node seems to write node.log, so the change is ignored."]
    );
}

#[test]
fn shrunk_challenge_shows_only_the_smallest_run() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    fs::write(dir.path().join("node.sh"), "exit 3\n").unwrap();
    let screen = eddy(
        &dir,
        "test 3B --bin /bin/sh --seeds 1 --shrink -- node.sh",
        1,
    );
    assert!(screen.starts_with("3b broadcast: NOT SOLVED"), "{screen}");
    assert_eq!(screen.matches("replay:").count(), 1, "{screen}");
}

#[test]
fn interrupted_scorecard_keeps_the_finished_rows() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    // With `--jobs 1`, challenge 1 has finished by the time the 3a node starts and interrupts Eddy.
    let interrupting_node = "#!/bin/sh\nkill -INT $(cat \"$1\")\nexec cat > /dev/null\n";
    fs::write(dir.path().join("maelstrom-broadcast"), interrupting_node).unwrap();
    let pid_file = dir.path().join("pid");
    let list = format!("3a = 'maelstrom-broadcast {}'", pid_file.display());
    fs::write(dir.path().join("scorecard.toml"), list).unwrap();
    let child = Command::new(env!("CARGO_BIN_EXE_eddy"))
        .args("scorecard --only 1,3a --bench eddy --jobs 1 --init-timeout 60 --json".split(' '))
        .current_dir(dir.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    fs::write(pid_file, child.id().to_string()).unwrap();
    let output = child.wait_with_output().unwrap();
    let card = json(&String::from_utf8(output.stdout).unwrap());
    let statuses = [0, 1].map(|row| card["challenges"][row]["status"].clone());
    assert_eq!(statuses, ["solved", "inconclusive"], "{card}");
    assert_eq!(output.status.code(), Some(255));
}

#[test]
fn node_that_crashes_only_in_simulation_is_inconclusive() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    let correct = read(&dir, "maelstrom-echo");
    let status_with = |check: &str| {
        let program = correct.replace(
            "import json, sys",
            &format!("import json, sys, time\n{check}"),
        );
        fs::write(dir.path().join("maelstrom-echo"), program).unwrap();
        let card = json(&eddy(
            &dir,
            "scorecard --only 1 --init-timeout 60 --json",
            1,
        ));
        card["challenges"][0]["status"].clone()
    };
    // The date in a simulation differs from the real date.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    assert_eq!(
        status_with(&format!("assert abs(time.time() - {now}) < 600")),
        "inconclusive"
    );
    assert_eq!(status_with("assert False"), "not solved");
}

#[test]
fn seed_that_passes_after_a_change_is_tried_with_other_random_numbers() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    // Use a shell script, because the search starts the node 50 times and Python starts much more slowly.
    let build = |bug: &str| {
        let script = format!(
            "#!/bin/sh\ncoin=$(($(od -An -N1 -tu1 /dev/urandom) % 2))\n{bug}\n\
             exec '{}' node fixed-broadcast\n",
            env!("CARGO_BIN_EXE_eddy")
        );
        fs::write(dir.path().join("ids"), script).unwrap();
    };
    let replay = || {
        let output = Command::new(env!("CARGO_BIN_EXE_eddy"))
            .args("test -q --simulate -w broadcast --bin ids --node-count 1 --time-limit 1 --rate 20 --seed 1".split(' '))
            .current_dir(dir.path())
            .output()
            .unwrap();
        (
            output.status.success(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    // One of these variants fails with seed 1. The other has the same bug but passes with that seed.
    let mut bugs = ["[ $coin = 0 ] && exit 3", "[ $coin != 0 ] && exit 3"];
    build(bugs[0]);
    if replay().0 {
        bugs.reverse();
        build(bugs[0]);
        assert!(!replay().0);
    }
    build(bugs[1]);
    let (has_passed, log) = replay();
    assert!(
        !has_passed && log.contains("has changed") && log.contains("--shrunk 0,v"),
        "{log}"
    );
    build("");
    let (has_passed, log) = replay();
    assert!(has_passed && log.contains("probably gone"), "{log}");
}
