//! Checks of the Makefile and of the workspace's layout.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;
use test_support::markdown::code_blocks;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn stdout(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn metadata() -> Value {
    let metadata = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--format-version", "1"])
        .current_dir(root())
        .output();
    serde_json::from_str(&stdout(metadata.unwrap())).unwrap()
}

#[test]
fn plain_cargo_commands_cover_the_whole_workspace() {
    let metadata = metadata();
    let defaults = metadata["workspace_default_members"].as_array().unwrap();
    for member in metadata["workspace_members"].as_array().unwrap() {
        assert!(defaults.contains(member), "default-members lacks {member}");
    }
}

/// Returns the text of a Rust file, or of all Rust files below a directory.
fn sources(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries
            .map(|entry| sources(&entry.unwrap().path()))
            .collect(),
        Err(_) if path.extension().is_some_and(|extension| extension == "rs") => {
            fs::read_to_string(path).unwrap()
        }
        Err(_) => String::new(),
    }
}

/// Returns the Markdown in the doc comments of Rust source code.
fn doc_comments(source: &str) -> String {
    source
        .split_inclusive('\n')
        .map(str::trim_start)
        .filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")))
        .collect()
}

/// A target without tests has `test = false` or `doctest = false`, which saves building an empty program.
#[test]
fn targets_whose_tests_are_turned_off_have_none() {
    for package in metadata()["packages"].as_array().unwrap() {
        for target in package["targets"].as_array().unwrap() {
            let file = Path::new(target["src_path"].as_str().unwrap());
            let kind = target["kind"][0].as_str().unwrap();
            let text = match kind {
                "lib" => sources(file.parent().unwrap()),
                "bin" => sources(file),
                _ => continue,
            };
            // An indented `#[test]` without `#[cfg(test)]` is in a macro, which declares tests in other crates.
            let has_tests = text.contains("\n#[test]") || text.contains("#[cfg(test)]");
            assert!(
                target["test"] == true || !has_tests,
                "{file:?} has tests: remove `test = false` from its Cargo.toml"
            );

            let has_doctests = kind == "lib"
                && code_blocks(&doc_comments(&text)).any(|block| block.info != "text");
            assert!(
                target["doctest"] == true || !has_doctests,
                "{file:?} has doctests: remove `doctest = false` from its Cargo.toml"
            );
        }
    }
}

/// Returns the packages that Cargo builds for `arguments`, each followed by its features.
fn packages_with_features(arguments: &[&str]) -> BTreeSet<String> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--offline", "--prefix=none"])
        .arg("--format={p} [{f}]")
        .args(arguments)
        .current_dir(root())
        .output();
    let tree = stdout(tree.unwrap());
    let packages = tree.lines().map(|line| line.trim_end_matches(" (*)"));
    packages.map(str::to_owned).collect()
}

#[test]
fn harness_alone_has_the_features_that_it_has_in_the_workspace() {
    let workspace = packages_with_features(&["--workspace"]);
    let alone = packages_with_features(&["--package=eddy-harness", "--edges=no-dev"]);
    assert!(alone.iter().any(|package| package.starts_with("tokio ")));
    let different = Vec::from_iter(alone.difference(&workspace));
    assert!(
        different.is_empty(),
        "the workspace enables more features of {different:#?}; enable them in the harness's Cargo.toml too"
    );
}

#[test]
fn check_core_builds_neither_the_book_nor_another_challenge() {
    let output = Command::new("make")
        .args(["--dry-run", "check-core"])
        .env_remove("MAKEFLAGS")
        .current_dir(root())
        .output();
    let commands = stdout(output.unwrap());
    let selection: Vec<&str> = commands
        .split_whitespace()
        .filter(|word| word.starts_with("--package=") || *word == "--workspace")
        .collect();
    let packages = packages_with_features(&selection);
    let ours: BTreeSet<&str> = packages
        .iter()
        .filter(|package| package.contains(env!("CARGO_MANIFEST_DIR")))
        .filter_map(|package| package.split(' ').next())
        .collect();
    let challenges = ["echo", "unique-ids", "broadcast", "g-counter", "kafka"];
    let libraries = ["glomers", "challenge-cli", "dissemination"];
    let for_tests = [
        "eddy-checkers",
        "eddy-harness",
        "story-audit",
        "test-support",
    ];
    let expected = challenges.into_iter().chain(libraries).chain(for_tests);
    assert_eq!(ours, expected.collect());
}

#[test]
fn make_test_in_a_path_with_a_space_leaves_other_files_alone() {
    let parent = tempfile::tempdir().unwrap();
    let clone = parent.path().join("My Projects");
    let neighbor = parent.path().join("My");
    fs::create_dir(&clone).unwrap();
    fs::write(&neighbor, "precious").unwrap();
    for name in ["Makefile", "scripts"] {
        symlink(root().join(name), clone.join(name)).unwrap();
    }
    // This stands in for Cargo, and reports one skipped test.
    let cargo = r#"CARGO=sh -c 'echo "pages_work: needs chromium" >>"$$GLOMERS_SKIPS_FILE"; echo "test result: ok. 1 passed"'"#;
    let make = |no_skips: &str| {
        let output = Command::new("make")
            .args(["test", cargo, no_skips])
            .current_dir(&clone)
            .env_remove("MAKEFLAGS")
            .output();
        output.unwrap()
    };
    assert!(stdout(make("NO_SKIPS=")).contains("\n  pages_work: needs chromium"));
    assert!(!make("NO_SKIPS=1").status.success());
    assert_eq!(fs::read_to_string(neighbor).unwrap(), "precious");
}

/// Creates a project with our Makefile, whose `eddy` only prints the path by which it was started.
fn create_stub_project(clone: &Path) {
    let manifest = "[package]\nname = 'eddy'\nversion = '1.0.0'\nedition = '2024'\n[workspace]";
    let lock = "version = 4\n[[package]]\nname = 'eddy'\nversion = '1.0.0'";
    let main = r#"fn main() { println!("{}", std::env::args().next().unwrap()); }"#;
    for (name, content) in [
        ("Cargo.toml", manifest),
        ("Cargo.lock", lock),
        ("src/main.rs", main),
        ("maelstrom/suites.toml", ""),
        (".cargo/config.toml", "build.target-dir = '../from config'"),
    ] {
        let path = clone.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    for name in ["Makefile", "scripts"] {
        symlink(root().join(name), clone.join(name)).unwrap();
    }
}

#[test]
fn make_runs_eddy_from_wherever_cargo_builds() {
    let parent = tempfile::tempdir().unwrap();
    let clone = parent.path().join("clone");
    create_stub_project(&clone);
    for (command, directory) in [
        ("make test-all", "from config"),
        ("CARGO_TARGET_DIR=\"$PARENT/a b\" make test-all", "a b"),
        ("CDPATH=.:/ make -j2 test-all", "from config"),
        ("make compare DIR='my nodes'", "from config"),
        ("make compare-all CARGO_TARGET_DIR=built", "clone/built"),
    ] {
        let mut shell = Command::new("sh");
        shell.args(["-c", command]).current_dir(&clone);
        for name in [
            "MAKEFLAGS",
            "MAKELEVEL",
            "MAELSTROM",
            "CARGO_TARGET_DIR",
            "CARGO_BUILD_TARGET_DIR",
        ] {
            shell.env_remove(name);
        }
        let output = stdout(shell.env("PARENT", parent.path()).output().unwrap());
        let started = Path::new(output.lines().last().unwrap());
        assert!(started.is_relative(), "{output}");
        let expected = parent.path().join(directory).join("release/eddy");
        assert_eq!(
            clone.join(started).canonicalize().unwrap(),
            expected.canonicalize().unwrap()
        );
    }
}

#[test]
fn make_test_ends_with_each_failure_and_a_command_that_reruns_it() {
    let parent = tempfile::tempdir().unwrap();
    let clone = parent.path().join("clone");
    create_stub_project(&clone);
    fs::create_dir(clone.join("tests")).unwrap();
    for (name, code) in [
        (
            "a.rs",
            "#[test] fn bad() { panic!() } #[test] fn not_bad() {}",
        ),
        ("b.rs", "#[test] fn exits() { std::process::exit(1) }"),
        (
            "c.rs",
            "#[test] fn good() {} #[test] #[ignore] fn slow() {}",
        ),
    ] {
        fs::write(clone.join("tests").join(name), code).unwrap();
    }
    let run_failing = |command: &str| {
        let output = Command::new("sh")
            .args(["-c", command])
            .current_dir(&clone)
            .env("CARGO_TARGET_DIR", "built")
            .output()
            .unwrap();
        assert!(!output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    let output = run_failing("make --no-print-directory test");
    let lines = Vec::from_iter(output.lines());
    let [failure, rerun, _, rerun_program, totals] = *lines.last_chunk().unwrap();
    assert_eq!(failure, "FAILED bad");
    assert!(run_failing(rerun).contains("0 passed; 1 failed"), "{rerun}");
    assert!(rerun_program.ends_with("--test b"), "{rerun_program}");
    assert!(
        totals.starts_with("== FAILED: 2 passed, 2 failed, 1 ignored"),
        "{totals}"
    );
}

#[test]
fn make_expands_a_tilde_that_the_shell_has_left() {
    let output = Command::new("make")
        .args(["test-echo", "MAELSTROM=~/no such directory"])
        .current_dir(root())
        .output()
        .unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    let home = std::env::var("HOME").unwrap_or_default();
    assert!(
        errors.contains(&format!("no Maelstrom at {home}/no such directory.")),
        "{errors}"
    );
}

#[test]
fn make_test_refuses_a_program_that_it_would_not_run() {
    let output = Command::new("make")
        .args(["-n", "test-broadcast", "BIN=mine"])
        .env_remove("MAKEFLAGS")
        .current_dir(root())
        .output()
        .unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success(), "{errors}");
    assert!(errors.contains("make compare-NAME BIN=mine"), "{errors}");
}

#[test]
fn make_compare_uses_the_harness_that_was_asked_for() {
    for (variables, expected) in [
        ("", "rank broadcast"),
        (
            "BENCH=simulated MAELSTROM=m",
            "rank broadcast --bench simulated",
        ),
        ("MAELSTROM=m", "rank broadcast --bench maelstrom --measure"),
        (
            "BENCH=eddy ARGS=--measure",
            "rank broadcast --bench eddy --measure",
        ),
        (
            "BENCH=maelstrom REPEAT=2 BIN=mine",
            "rank broadcast --bench maelstrom --seeds 2 --bin mine",
        ),
        ("BENCH=both", "or BENCH=maelstrom. Stop."),
    ] {
        let output = Command::new("make")
            .args(["-n", "compare-broadcast"])
            .env("LC_ALL", "C")
            .args(variables.split_whitespace())
            .env_remove("MAELSTROM")
            .env_remove("MAKEFLAGS")
            .current_dir(root())
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let mut lines = text
            .lines()
            .map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
        assert!(
            lines.any(|line| line.ends_with(expected)),
            "{variables}: {text}"
        );
    }
}

/// Runs `scripts/build-suite` in an empty target directory, and returns whether its last build optimized Eddy. Cargo,
/// `uname` and Eddy are mocks. `eddy_status` is the exit status of a simulated test. `maelstrom` is a launcher, or empty.
/// `maelstrom/tests/workbench/scripts.rs` runs the script with the real Eddy.
fn optimizes_eddy(arguments: &str, system: &str, eddy_status: u8, maelstrom: &str) -> bool {
    let clone = tempfile::tempdir().unwrap();
    create_stub_project(clone.path());
    let suites = "maelstrom/suites.toml";
    fs::copy(root().join(suites), clone.path().join(suites)).unwrap();
    let script = format!(
        r#"
        uname() {{ echo {system}; }}
        mock_cargo() {{
            [ "$1" = build ] || {{ cargo "$@"; return; }}
            echo "$*" >last-build
            mkdir -p built/release
            echo 'exit {eddy_status}' >built/release/eddy
            chmod +x built/release/eddy
        }}
        export -f uname mock_cargo
        export MAELSTROM={maelstrom} MAELSTROM_SKIP_CHECKS=1
        CARGO=mock_cargo CARGO_TARGET_DIR=built scripts/build-suite {arguments} && cat last-build"#
    );
    let output = Command::new("bash")
        .args(["-c", &script])
        .current_dir(&clone)
        .output();
    !stdout(output.unwrap()).contains("quick-build.toml")
}

#[test]
fn eddy_is_optimized_for_high_rates_in_real_time() {
    for (arguments, on_linux, without_simulation) in [
        ("broadcast", false, false),
        ("lin-kv", false, false),
        ("3d '' --rate=500", false, true),
        ("kafka", false, true),
        ("jobs", false, true),
        ("kafka maelstrom", false, false),
        ("5c eddy", true, true),
        ("all", true, true),
    ] {
        let actual = [("Linux", 1), ("Linux", 254), ("Darwin", 254)]
            .map(|(system, status)| optimizes_eddy(arguments, system, status, ""));
        assert_eq!(
            actual,
            [on_linux, without_simulation, without_simulation],
            "{arguments}"
        );
    }
}

#[test]
fn eddy_is_not_optimized_for_a_test_that_maelstrom_runs() {
    for (arguments, expected) in [("kafka", false), ("kafka eddy", true), ("jobs", true)] {
        let actual = optimizes_eddy(arguments, "Darwin", 254, "/usr/bin/true");
        assert_eq!(actual, expected, "{arguments}");
    }
}

#[test]
fn quick_build_never_replaces_an_optimized_eddy() {
    let clone = tempfile::tempdir().unwrap();
    create_stub_project(clone.path());
    for (version, is_quick) in [
        ("", true),
        ("eddy 1.0.0 (abc), a quick build without optimization", true),
        ("eddy 1.0.0 (abc)", false),
    ] {
        let script = format!(
            r#"
            mock_cargo() {{ if [ "$1" = metadata ]; then cargo "$@"; else echo "$*"; fi; }}
            export -f mock_cargo
            mkdir -p built/release
            echo 'echo "{version}"' >built/release/eddy
            chmod +x built/release/eddy
            CARGO=mock_cargo CARGO_TARGET_DIR=built scripts/quick-cargo build"#
        );
        let output = Command::new("bash")
            .args(["-c", &script])
            .current_dir(&clone)
            .output();
        let command = stdout(output.unwrap());
        assert!(command.starts_with("build --release"), "{command}");
        assert_eq!(command.contains("quick-build.toml"), is_quick, "{version}");
    }
}

#[test]
fn only_a_first_build_is_announced() {
    for (suite, version, expected_count) in [
        ("broadcast", "", 1),
        ("broadcast", "eddy 1.0.0, a quick build", 0),
        ("broadcast", "eddy 1.0.0", 0),
        ("all", "", 1),
        ("all", "eddy 1.0.0, a quick build", 1),
        ("all", "eddy 1.0.0", 0),
    ] {
        let clone = tempfile::tempdir().unwrap();
        create_stub_project(clone.path());
        let script = format!(
            r#"
            mock_cargo() {{ [ "$1" = build ] || cargo "$@"; }}
            export -f mock_cargo
            if [ -n "{version}" ]; then
                mkdir -p built/release
                echo 'echo "{version}"' >built/release/eddy
                chmod +x built/release/eddy
            fi
            CARGO=mock_cargo CARGO_TARGET_DIR=built scripts/build-suite {suite} 2>&1"#
        );
        let output = Command::new("bash")
            .args(["-c", &script])
            .current_dir(&clone)
            .output();
        let count = stdout(output.unwrap()).matches("several minutes").count();
        assert_eq!(count, expected_count, "{suite} with {version:?}");
    }
}

#[test]
fn make_test_compares_both_solutions_unless_it_gets_test_options() {
    for (arguments, expected) in [
        ("ARGS=", "suite echo --both-solutions"),
        ("ARGS=-v", "suite echo --both-solutions -v"),
        ("ARGS=--rate 7", "suite echo -- --rate 7"),
    ] {
        let output = Command::new("make")
            .args(["-n", "--no-print-directory", "test-echo", arguments])
            .env_remove("MAKEFLAGS")
            .current_dir(root())
            .output();
        let commands = stdout(output.unwrap());
        assert!(commands.trim_end().ends_with(expected), "{commands}");
    }
}

#[test]
fn lessons_reuse_the_libraries_that_eddy_was_built_with() {
    let of_eddy =
        packages_with_features(&["--package=eddy", "--package=broadcast", "--edges=no-dev"]);
    let of_lessons = packages_with_features(&["--package=glomers-book", "--edges=no-dev"]);
    let harness = packages_with_features(&["--package=eddy-harness", "--edges=no-dev"]);
    assert!(harness.is_subset(&of_eddy) && harness.is_subset(&of_lessons));
}

#[test]
fn help_starts_with_the_targets_of_a_learner_and_lists_each_target_once() {
    let help = Command::new("make")
        .args(["--no-print-directory", "help"])
        .env_remove("MAKEFLAGS")
        .current_dir(root())
        .output();
    let help = stdout(help.unwrap());
    let names: Vec<&str> = help
        .lines()
        .filter(|line| line.starts_with("  "))
        .filter_map(|line| line.split_whitespace().next())
        .collect();
    let first = [
        "test-NAME",
        "lesson-NAME",
        "compare",
        "compare-NAME",
        "maelstrom",
        "test",
    ];
    assert_eq!(names[..6], first);
    for name in first.into_iter().chain(["ci", "check-core", "sim-NAME"]) {
        assert_eq!(
            names.iter().filter(|listed| **listed == name).count(),
            1,
            "{name}"
        );
    }
}
