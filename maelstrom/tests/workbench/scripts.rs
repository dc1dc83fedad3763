//! Checks the parts of the repository that are not written in Rust: the shell scripts, the GitHub workflows, and the
//! JavaScript in Eddy's web pages. The JavaScript checks (unit tests, type checks and lints) need Node.js.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use super::limited::{self, find_program, skipped};
use crate::challenges::WITHOUT_PTRACE;
use crate::comparing::can_simulate;
use crate::executable::write_executable;
use crate::simulated::python_path;

const TIMEOUT: Duration = Duration::from_mins(2);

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
#[ignore = "needs Node.js"]
fn javascript_unit_tests_pass() {
    let Some(node) = find_program(&["node"]) else {
        return skipped("the tests of scripts need node");
    };
    assert_succeeds(&assets_directory(), &node, &["--test", "tests/*.test.js"]);
}

#[test]
#[ignore = "needs npm packages"]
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
#[ignore = "needs actionlint"]
fn workflows_pass_lints() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    match find_program(&["actionlint"]) {
        Some(actionlint) => assert_succeeds(&repository, &actionlint, &[]),
        None => skipped("the GitHub workflows need actionlint on the PATH"),
    }
}

/// These scripts are checked only for shellcheck's warnings and errors, not for its notes on style.
const SCRIPTS_WITH_STYLE_NOTES: [&str; 5] = [
    "maelstrom/install-upstream",
    "scripts/install.sh",
    "scripts/mutate",
    "scripts/test-commands",
    "scripts/test-installer",
];

#[test]
#[ignore = "needs shellcheck"]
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
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    std::fs::create_dir(path("bin")).unwrap();
    for name in ["bash", "mktemp", "cut", "rm", "dirname"] {
        symlink(find_program(&[name]).unwrap(), path("bin").join(name)).unwrap();
    }
    for name in ["bin/curl", "bin/bzip2"] {
        write_executable(&path(name), "#!/bin/sh\n");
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

/// Cargo is a mock, but Eddy is real, because the script depends on its exit codes.
#[test]
#[ignore = "needs Python and ptrace"]
fn build_script_optimizes_eddy_for_kafka_only_without_ptrace() {
    if !can_simulate() {
        return;
    }
    let fake_cargo = r#"#!/bin/sh
        case $1 in
        metadata) printf '{"target_directory":"%s/target"}' "$(pwd -P)" ;;
        build) echo "$*" >last-build && mkdir -p target/release && ln -sf "$EDDY" target/release/eddy ;;
        esac"#;
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let without_ptrace = [python_path().unwrap(), "-c", WITHOUT_PTRACE];
    for (wrapper, is_quick) in [(&[][..], true), (&without_ptrace, false)] {
        let clone = tempfile::tempdir().unwrap();
        let path = |name: &str| clone.path().join(name);
        std::fs::create_dir(path("maelstrom")).unwrap();
        for name in ["scripts", "maelstrom/suites.toml"] {
            symlink(root.join(name), path(name)).unwrap();
        }
        write_executable(&path("cargo"), fake_cargo);
        let eddy = concat!("EDDY=", env!("CARGO_BIN_EXE_eddy"));
        let settings = [eddy, "CARGO=./cargo", "CARGO_BUILD_TARGET=", "MAELSTROM="];
        let command = [&settings, wrapper, &["scripts/build-suite", "kafka"]].concat();
        assert_succeeds(clone.path(), Path::new("env"), &command);
        let build = std::fs::read_to_string(path("last-build")).unwrap();
        assert_eq!(build.contains("quick-build.toml"), is_quick, "{build}");
    }
}

/// Stands in for Docker and Podman. It appends each call to the file `calls`, with every argument in brackets. The
/// container's working directory is `mount`, and its Eddy exits with 7. An image is a file with the value of its label.
const MOCK_ENGINE: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
engine=$(basename "$0")
{ printf '[%s]' "$engine" "$@"; echo; } >>calls
case $1 in
info) cat "$engine.info" ;;
image) cat "built-${5##*:}" ;;
build) echo "${5#*=}" >"built-${3##*:}"; echo "build output" ;;
run)
    until [ "$1" = -c ]; do
        [ "$1" != --env ] || export "$2"
        shift
    done
    cd ../mount && PATH=../image:$PATH exec bash "$@" ;;
esac
"#;

/// One file from each part of a clone that the image is built from.
const SOURCES_OF_EDDY: [&str; 6] = [
    "Cargo.lock",
    "Cargo.toml",
    "Containerfile",
    "maelstrom/harness/src/run/store/mod.rs",
    "maelstrom/suites.toml",
    "src/lib.rs",
];

/// A clone that has only what `scripts/eddy-container` needs, a directory for a node, and mock engines.
struct ContainerFixture {
    root: PathBuf,
    _directory: tempfile::TempDir,
}

impl ContainerFixture {
    /// Creates the fixture. Only `engine` is running, and describes itself with `info`.
    fn new(engine: &str, info: &str) -> ContainerFixture {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().canonicalize().unwrap();
        for name in ["bin", "clone/scripts", "image", "mount", "my node"] {
            std::fs::create_dir_all(root.join(name)).unwrap();
        }
        let script = include_str!("../../../scripts/eddy-container");
        write_executable(&root.join("clone/scripts/eddy-container"), script);
        symlink("../clone/scripts/eddy-container", root.join("bin/eddy")).unwrap();
        write_executable(&root.join("bin/docker"), MOCK_ENGINE);
        write_executable(&root.join("bin/podman"), MOCK_ENGINE);
        write_executable(&root.join("image/eddy"), "#!/bin/sh\nexit 7\n");
        write_executable(&root.join("bin/id"), "#!/bin/sh\necho 501\n");
        std::fs::write(root.join(format!("bin/{engine}.info")), info).unwrap();
        let fixture = ContainerFixture {
            root,
            _directory: directory,
        };
        for path in SOURCES_OF_EDDY {
            fixture.write_in_clone(path, "");
        }
        fixture
    }

    fn write_in_clone(&self, path: &str, content: &str) {
        let path = self.root.join("clone").join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    /// Runs the script through a link on the `PATH`, and expects the exit code `code`. Returns the calls of the
    /// engines, followed by the script's stderr. `ROOT` replaces the fixture's directory.
    fn run(&self, arguments: &[&str], code: i32) -> String {
        self.run_with(&[("EDDY_SHARD", "3/16")], arguments, code)
    }

    /// Like [`ContainerFixture::run`], with these variables in the environment.
    fn run_with(&self, variables: &[(&str, &str)], arguments: &[&str], code: i32) -> String {
        let root = self.root.to_str().unwrap();
        let calls = self.root.join("bin/calls");
        std::fs::write(&calls, "").unwrap();
        let mut command = Command::new(self.root.join("bin/eddy"));
        command
            .args(arguments)
            .current_dir(self.root.join("my node"))
            .env_clear()
            .env("PATH", format!("{root}/bin:/usr/bin:/bin"))
            .envs(variables.iter().copied());
        let result = limited::run_with_timeout(&mut command, TIMEOUT);
        assert_eq!(result.status.code(), Some(code), "{}", result.stderr);
        assert_eq!(result.stdout, "", "stdout is reserved for Eddy");
        (std::fs::read_to_string(calls).unwrap() + &result.stderr).replace(root, "ROOT")
    }
}

#[test]
fn container_script_builds_the_image_and_passes_arguments_on() {
    let fixture = ContainerFixture::new("docker", "");
    let calls = fixture.run(&["test", "--label", "Ann Lee", ""], 7);
    for part in [
        "[docker][build][--tag][localhost/eddy:latest]",
        "[--security-opt][seccomp=ROOT/clone/scripts/seccomp.json]",
        "[--volume][ROOT/my node:ROOT/my node][--workdir][ROOT/my node]",
        "[--env][EDDY_SHARD]",
        "[eddy][test][--label][Ann Lee][]\n",
    ] {
        assert!(calls.contains(part), "{part}: {calls}");
    }

    let calls = fixture.run(&["new", "--lang", "rust"], 7);
    assert!(calls.contains("[--glomers][ROOT/clone]"), "{calls}");
}

#[test]
fn container_script_rebuilds_the_image_only_after_a_change_to_eddy() {
    let fixture = ContainerFixture::new("docker", "");
    let builds = || fixture.run(&[], 7).contains("[build]");
    assert!(builds());
    for path in SOURCES_OF_EDDY {
        fixture.write_in_clone(path, "changed");
        assert!(builds(), "{path}");
    }
    for path in [
        "challenges/echo/src/main.rs",
        "maelstrom/.DS_Store",
        "maelstrom/src/report/assets/node_modules/index.js",
        "maelstrom/starters/rust/target/debug/node",
        "maelstrom/store/echo/history.edn",
        "maelstrom/upstream/maelstrom/maelstrom",
    ] {
        fixture.write_in_clone(path, "new");
        assert!(!builds(), "{path}");
    }
}

#[test]
fn container_script_runs_as_the_user_on_the_engine_that_responds() {
    for (engine, info, user) in [
        ("docker", "  seccomp\n", "501:501"),
        ("docker", "  seccomp\n  rootless\n", "0:0"),
        ("podman", "    rootless: false\n", "501:501"),
        ("podman", "    rootless: true\n", "0:0"),
    ] {
        let calls = ContainerFixture::new(engine, info).run(&[], 7);
        assert!(calls.contains(&format!("[{engine}][run]")), "{calls}");
        assert!(calls.contains(&format!("[--user][{user}]")), "{calls}");
    }
    let error = ContainerFixture::new("neither", "").run(&[], 254);
    assert!(error.contains("does not respond"), "{error}");
}

#[test]
fn container_script_uses_the_host_network_only_for_pages() {
    let fixture = ContainerFixture::new("docker", "");
    for (command, has_page) in [("serve", true), ("live", true), ("test", false)] {
        let calls = fixture.run(&[command], 7);
        assert_eq!(calls.contains("[--network][host]"), has_page, "{calls}");
    }
}

#[test]
fn container_script_reports_a_directory_that_is_mounted_as_empty() {
    let fixture = ContainerFixture::new("docker", "");
    std::fs::write(fixture.root.join("my node/a node"), "").unwrap();
    let error = fixture.run(&["test"], 254);
    assert!(error.contains("cannot see the files in ROOT/"), "{error}");
    std::fs::write(fixture.root.join("mount/a node"), "").unwrap();
    fixture.run(&["test"], 7);
}

#[test]
fn container_script_rejects_a_path_outside_the_working_directory() {
    let fixture = ContainerFixture::new("podman", "");
    std::fs::write(fixture.root.join("node"), "").unwrap();
    symlink("../node", fixture.root.join("my node/link")).unwrap();
    for argument in ["../node", "--bin=../node", "link"] {
        let error = fixture.run(&["test", argument], 254);
        let expected = "error: the container cannot see ROOT/node,";
        assert!(error.starts_with(expected), "{error}");
    }
    fixture.run(&["test", "--bin", "../my node/new", "--", "../node"], 7);
}

#[test]
fn container_script_passes_a_listed_variable_and_names_the_others() {
    let fixture = ContainerFixture::new("docker", "");
    let run = |listed, command, code| {
        let variables = [
            ("EDDY_ENV", listed),
            ("ROUND", "hidden"),
            ("ROUND_MS", "hidden"),
            ("TERM", "hidden"),
        ];
        let text = fixture.run_with(&variables, &[command], code);
        assert!(!text.contains("hidden") && !text.contains("TERM"), "{text}");
        text
    };
    let text = run("ROUND_MS", "test", 7);
    assert!(text.contains("[--env][ROUND_MS]"), "{text}");
    assert!(!text.contains("[ROUND]"), "{text}");
    assert!(text.contains("variables: ROUND."), "{text}");

    assert!(run("", "scorecard", 7).contains("variables: ROUND ROUND_MS."));
    assert!(!run("", "list", 7).contains("note:"));
    assert!(!run("ROUND, ROUND_MS", "test", 7).contains("note:"));
    assert!(run("RUOND", "test", 7).contains("EDDY_ENV lists RUOND, but"));
    // Podman would expand the star to the whole environment.
    for listed in ["*", "ROUND=1"] {
        assert!(run(listed, "test", 254).contains("expected names of variables"));
    }
}

/// Returns what the real `eddy new` prints through the script, on a host whose `uname` prints `system`.
fn starter_commands(system: &str, language: &str) -> String {
    let fixture = ContainerFixture::new("podman", "");
    let eddy = format!(
        "#!/bin/sh\nexec '{}' \"$@\" >&2\n",
        env!("CARGO_BIN_EXE_eddy")
    );
    write_executable(&fixture.root.join("image/eddy"), eddy);
    let uname = format!("#!/bin/sh\necho {system}\n");
    write_executable(&fixture.root.join("bin/uname"), uname);
    let package = fixture.root.join("clone/maelstrom");
    std::fs::remove_dir_all(&package).unwrap();
    symlink(env!("CARGO_MANIFEST_DIR"), package).unwrap();
    fixture.run(&["new", "--lang", language, "my node"], 0)
}

#[test]
fn starter_commands_give_a_program_that_runs_in_the_container() {
    for (system, language, command) in [
        ("Linux", "go", "cd 'my node'\n  go build"),
        ("Linux", "rust", "--bin target/debug/my-node"),
        ("Linux", "javascript", "export EDDY_BASE_IMAGE="),
        ("Darwin", "java", "export EDDY_BASE_IMAGE="),
        ("Darwin", "cpp", "podman run --rm"),
    ] {
        let text = starter_commands(system, language);
        assert!(text.contains(command), "{command}: {text}");
    }
}

/// `scripts/test-container` runs the printed commands, and so those of the manual.
#[test]
fn starter_commands_on_a_mac_are_those_of_the_manual() {
    let printed = (starter_commands("Darwin", "go") + &starter_commands("Darwin", "rust"))
        .replace("amd64", "arm64")
        .replace("x86_64", "aarch64");
    for command in [
        "GOOS=linux GOARCH=arm64 go build -o node",
        "rustup target add aarch64-unknown-linux-musl\n",
        "RUSTFLAGS=-Clinker=rust-lld cargo build --target aarch64-unknown-linux-musl\n",
        "--bin target/aarch64-unknown-linux-musl/debug/my-node\n",
    ] {
        assert!(printed.contains(command), "{command}: {printed}");
        assert!(
            include_str!("../../docs/install.md").contains(command),
            "{command}"
        );
    }
}
