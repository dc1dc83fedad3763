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
fn unoptimized_build_leaves_the_crates_of_nodes_optimized() {
    let settings = fs::read_to_string(root().join("scripts/unoptimized.toml")).unwrap();
    let settings: toml::Table = toml::from_str(&settings).unwrap();
    let unoptimized = settings["profile"]["release"]["package"]
        .as_table()
        .unwrap();
    assert!(unoptimized.contains_key("eddy-bench"));
    for line in crates_with_features("-p echo -p broadcast -p g-counter -p pn-counter -p g-set") {
        let name = line.split(' ').next().unwrap();
        assert!(!unoptimized.contains_key(name), "a node needs {name}");
    }
}

#[test]
fn every_failing_test_is_reported() {
    let package = empty_directory("run tests");
    let manifest = "[package]\nname = \"sample\"\nedition = '2024'\n[workspace]\n";
    let lock = "version = 4\n[[package]]\nname = 'sample'\nversion = '0.0.0'\n";
    fs::create_dir(package.join("src")).unwrap();
    fs::create_dir(package.join("tests")).unwrap();
    for (file, text) in [
        ("Cargo.toml", manifest),
        ("Cargo.lock", lock),
        (
            "src/lib.rs",
            "//! ```\n//! panic!()\n//! ```\n#[test] fn unit() { panic!() }",
        ),
        (
            "tests/aborts.rs",
            "#[test] fn abort() { std::process::abort() }",
        ),
        (
            "tests/wal.rs",
            "#[test] fn sound() {} #[test] fn torn() { panic!() }",
        ),
    ] {
        fs::write(package.join(file), text).unwrap();
    }
    let run = |filters: &[&str]| {
        script("run-tests")
            .args(["--workspace", "--"])
            .args(filters)
            .current_dir(&package)
            .env_remove("TARGETS")
            .env_remove("CARGO_TARGET_DIR")
            .output()
            .unwrap()
    };
    let all = run(&[]);
    assert_eq!(all.status.code(), Some(1), "{all:?}");
    let text = String::from_utf8(all.stdout).unwrap();
    let (_, failed) = text.split_once("== failed tests\n").unwrap();
    let expected = [
        "  doc-tests: src/lib.rs - (line 1)",
        "  src.lib: unit",
        "  tests.aborts: the executable ended abnormally",
        "  tests.wal: torn",
    ];
    assert_eq!(failed.lines().collect::<Vec<_>>(), expected);
    assert!(stdout(run(&["sound"])).contains("1 passed"));
}

/// `test = false` saves building an empty executable, but would also hide a test that is added later.
#[test]
fn target_that_is_not_tested_has_no_tests() {
    let metadata = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--format-version", "1"])
        .current_dir(root())
        .output();
    let metadata: serde_json::Value = serde_json::from_str(&stdout(metadata.unwrap())).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    let untested: Vec<&Path> = packages
        .iter()
        .flat_map(|package| package["targets"].as_array().unwrap())
        .filter(|target| {
            target["test"] == false && ["lib", "bin"].iter().any(|kind| target["kind"][0] == *kind)
        })
        .map(|target| Path::new(target["src_path"].as_str().unwrap()))
        .collect();
    assert!(untested.len() > 10, "{untested:?}");
    for source in untested {
        let is_library = source.ends_with("lib.rs");
        let searched = if is_library {
            source.parent().unwrap()
        } else {
            source
        };
        let found = Command::new("grep")
            .args(["-rlF", "#[test]"])
            .arg(searched)
            .output()
            .unwrap();
        assert_eq!(
            String::from_utf8_lossy(&found.stdout),
            "",
            "these tests never run"
        );
    }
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
