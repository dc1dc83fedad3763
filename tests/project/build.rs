//! Checks that the Makefile runs every test and compiles nothing twice.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn script(name: &str) -> Command {
    let mut command = Command::new(root().join("scripts").join(name));
    command.env("CARGO", env!("CARGO"));
    command
}

fn stdout(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn empty_directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    if directory.exists() {
        fs::remove_dir_all(&directory).unwrap();
    }
    fs::create_dir_all(&directory).unwrap();
    directory
}

/// Returns each crate that these packages compile, with its features.
fn crates_with_features(selection: &str) -> BTreeSet<String> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--edges", "normal,build"])
        .args(["--prefix", "none", "--format", "{p} {f}"])
        .args(selection.split_whitespace())
        .current_dir(root())
        .output();
    stdout(tree.unwrap())
        .lines()
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect()
}

#[test]
fn suite_builds_use_the_same_features_as_the_workspace() {
    let workspace = crates_with_features("--workspace");
    let of_suite = |name| stdout(script("suite-packages").arg(name).output().unwrap());
    let of_lessons = "-p glomers-book".to_owned();
    for packages in [
        of_suite("echo"),
        of_suite("broadcast"),
        of_suite("all"),
        of_lessons,
    ] {
        let crates = crates_with_features(&packages);
        assert!(crates.len() > 20, "{crates:?}");
        let rebuilt: Vec<_> = crates.difference(&workspace).collect();
        assert!(
            rebuilt.is_empty(),
            "after building {packages}, make build recompiles {rebuilt:?}"
        );
    }
}

#[test]
fn test_target_is_selected_whatever_its_name() {
    let package = empty_directory("test-targets");
    let manifest = "[package]\nname = 'sample'\nedition = '2024'\n[workspace]\n";
    fs::write(package.join("Cargo.toml"), manifest).unwrap();
    fs::create_dir(package.join("tests")).unwrap();
    for name in ["paxos", "process", "process_pool", "wal"] {
        fs::write(package.join(format!("tests/{name}.rs")), "").unwrap();
    }
    let output = script("test-targets").arg(&package).arg("process").output();
    assert_eq!(
        stdout(output.unwrap()),
        "--test paxos\n--test process_pool\n--test wal\n"
    );
}

#[test]
fn skip_is_listed_and_fails_only_when_denied() {
    let skips = empty_directory("skips").join("skips.txt");
    let list = |options: &[&str]| {
        let output = script("list-skips").arg(&skips).args(options).output();
        output.unwrap()
    };
    fs::write(&skips, "").unwrap();
    assert!(list(&["--deny"]).status.success());
    fs::write(&skips, "pages_work: needs chromium\n").unwrap();
    assert!(stdout(list(&[])).contains("pages_work: needs chromium"));
    assert!(!list(&["--deny"]).status.success());
}
