//! Checks the parts of the repository that are not written in Rust: the shell scripts, the GitHub workflows, and the
//! JavaScript in Eddy's web pages. The JavaScript checks (unit tests, type checks and lints) need Node.js.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use super::limited::{self, find_program, skipped};
use crate::executable::write_executable;

const TIMEOUT: Duration = Duration::from_secs(120);

fn assets_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/report/assets")
}

/// Runs a program in `directory`. If the program fails, panics with its output.
fn assert_succeeds(directory: &Path, program: &Path, arguments: &[&str]) {
    let mut command = Command::new(program);
    let result = limited::run_with_timeout(command.args(arguments).current_dir(directory), TIMEOUT);
    let output = format!("{}{}", result.stdout, result.stderr);
    assert!(result.status.success(), "{}: {output}", program.display());
}

#[test]
fn javascript_unit_tests_pass() {
    match find_program(&["node"]) {
        Some(node) => assert_succeeds(&assets_directory(), &node, &["--test", "tests/"]),
        None => skipped("the tests of scripts need node"),
    }
}

#[test]
#[ignore = "needs npm packages; `make ci` runs it"]
fn javascript_passes_type_checks_and_lints() {
    let tools = assets_directory().join("node_modules/.bin");
    if find_program(&["node"]).is_none() || !tools.join("tsc").exists() {
        skipped(
            "the types and lints of scripts need node and, once, \
             npm ci --prefix maelstrom/src/report/assets",
        );
        return;
    }
    for relative_path in [".", "../../live/assets"] {
        let directory = assets_directory().join(relative_path);
        assert_succeeds(&directory, &tools.join("tsc"), &[]);
        assert_succeeds(&directory, &tools.join("oxlint"), &["--deny-warnings"]);
    }
}

#[test]
#[ignore = "needs actionlint; `make ci` runs it"]
fn workflows_pass_lints() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    match find_program(&["actionlint"]) {
        Some(actionlint) => assert_succeeds(&repository, &actionlint, &[]),
        None => skipped("the GitHub workflows need actionlint on the PATH"),
    }
}

/// These scripts are checked only for shellcheck's warnings and errors, not for its notes on style.
const SCRIPTS_WITH_STYLE_NOTES: [&str; 7] = [
    "maelstrom/install-upstream",
    "scripts/check-api",
    "scripts/install.sh",
    "scripts/list-skips",
    "scripts/mutate",
    "scripts/test-commands",
    "scripts/test-installer",
];

#[test]
#[ignore = "needs shellcheck; `make ci` runs it"]
fn shell_scripts_pass_lints() {
    let Some(shellcheck) = find_program(&["shellcheck"]) else {
        return skipped("the shell scripts need shellcheck on the PATH");
    };
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let search = Command::new("git")
        .args(["grep", "-lE", "^#!.*[/ ](ba)?sh$", "--", ":!*.rs", ":!*.md"])
        .current_dir(&repository)
        .output();
    let scripts = String::from_utf8(search.unwrap().stdout).unwrap();
    assert!(scripts.contains(".ci/run"), "{scripts}");
    for script in scripts.lines() {
        let severity = if SCRIPTS_WITH_STYLE_NOTES.contains(&script) {
            "warning"
        } else {
            "style"
        };
        assert_succeeds(&repository, &shellcheck, &["--severity", severity, script]);
    }
}

/// The script that installs Maelstrom verifies the checksum of its download. That must also work on macOS, which has
/// `shasum` but no `sha256sum`. This test provides a fake `shasum` that prints a wrong checksum, so the script must
/// reject the download.
#[test]
fn install_script_falls_back_to_shasum() {
    let tools = ["bash", "curl", "bzip2", "mktemp", "cut", "rm", "dirname"];
    let tool_paths = tools.map(|name| find_program(&[name]));
    if tool_paths.iter().any(Option::is_none) {
        return skipped("the script needs curl and bzip2");
    }
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    std::fs::create_dir(path("bin")).unwrap();
    for (name, tool) in tools.iter().zip(tool_paths) {
        symlink(tool.unwrap(), path("bin").join(name)).unwrap();
    }
    let fake_shasum = "#!/bin/sh\n[ \"$1 $2\" = '-a 256' ] && echo \"abc123  $3\"\n";
    write_executable(&path("bin/shasum"), fake_shasum);
    std::fs::write(path("archive"), "").unwrap();
    // An installation without `lib/` does not count.
    std::fs::create_dir_all(path("upstream/maelstrom")).unwrap();
    symlink(path("bin/bash"), path("upstream/maelstrom/maelstrom")).unwrap();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("install-upstream");
    let mut command = Command::new(path("bin/bash"));
    command
        .arg(script)
        .env("PATH", path("bin"))
        .env("MAELSTROM_SKIP_CHECKS", "1")
        .env("MAELSTROM_DIR", path("upstream"))
        .env(
            "MAELSTROM_URL",
            format!("file://{}", path("archive").display()),
        );
    let result = limited::run_with_timeout(&mut command, TIMEOUT);
    assert!(
        result.stderr.contains("has SHA-256 abc123, expected"),
        "{}",
        result.stderr
    );
}

/// `scripts/book` builds the book, a website, in `target/book`. Cargo's `book` profile would use the same directory by
/// default, so the script must send Cargo's output elsewhere.
#[test]
fn book_script_keeps_cargo_output_out_of_the_site_directory() {
    // This shell script stands in for Cargo. Its `build` command creates Cargo's output directories. Its `run` command
    // succeeds only if `target/book` is empty.
    let fake_cargo = r#"#!/bin/sh
        to=${CARGO_TARGET_DIR:-target}
        case $1 in
        metadata) printf '{"target_directory":"%s/target"}' "$(pwd -P)" ;;
        build) mkdir -p $to/book/deps $to/wasm32-wasip1/book && touch $to/wasm32-wasip1/book/glomers-book.wasm ;;
        run) test -f "$9" && rmdir target/book ;;
        esac"#;
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    for name in ["scripts", "target/book/deps"] {
        std::fs::create_dir_all(path(name)).unwrap();
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for script in ["scripts/book", "scripts/target-dir"] {
        symlink(root.join(script), path(script)).unwrap();
    }
    write_executable(&path("cargo"), fake_cargo);
    let command = "CARGO=./cargo WASM_CARGO=./cargo CARGO_TARGET_DIR= BOOK_MODULE= scripts/book";
    assert_succeeds(directory.path(), Path::new("sh"), &["-c", command]);
    assert!(path("target/wasm/book/deps").is_dir(), "the build is kept");
}
