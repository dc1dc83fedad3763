//! Checks that `scripts/targets.txt` accounts for every Make target, and for every command of the workflows and of the
//! jobs for many machines. Also checks that `scripts/test-targets`, which runs that list, notices what can go wrong.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;
use test_support::markdown::code_blocks;

use crate::lesson_steps::files_in;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read(file: impl AsRef<Path>) -> String {
    fs::read_to_string(root().join(file)).unwrap()
}

/// An entry of `scripts/targets.txt`.
#[derive(Default)]
struct Entry {
    name: String,
    commands: Vec<String>,
    /// The same commands, with the entry's replacements made.
    small_commands: Vec<String>,
    stage: Option<String>,
}

fn entries() -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for line in read("scripts/targets.txt").lines() {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        if !line.starts_with(' ') {
            assert!(
                entries.iter().all(|entry| entry.name != line),
                "{line} is there twice"
            );
            entries.push(Entry {
                name: line.to_owned(),
                ..Entry::default()
            });
            continue;
        }
        let entry = entries.last_mut().unwrap();
        let (key, text) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
        let text = text.trim();
        match key {
            "command" => {
                entry.commands.push(text.to_owned());
                entry.small_commands.push(text.to_owned());
            }
            "replace" => {
                let (old, new) = text.split_once(" =>").unwrap();
                let command = entry.small_commands.last_mut().unwrap();
                assert!(
                    command.contains(old),
                    "{}: nothing to replace: {text}",
                    entry.name
                );
                *command = command.replacen(old, new.trim(), 1);
            }
            "stage" => entry.stage = Some(text.to_owned()),
            "reason" => assert!(!text.is_empty(), "{} has an empty reason", entry.name),
            "shell" | "writes" => {}
            _ => panic!("{}: unknown line: {line}", entry.name),
        }
    }
    entries
}

fn listed_commands() -> BTreeSet<String> {
    entries()
        .into_iter()
        .flat_map(|entry| entry.commands)
        .collect()
}

/// Returns the targets of the Makefile's rules, such as `sim` and `sim-%`.
fn make_targets() -> BTreeSet<String> {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || "%-_/ ".contains(c);
    read("Makefile")
        .lines()
        .filter_map(|line| line.split_once(':'))
        .filter(|(names, rest)| names.chars().all(is_in_name) && !rest.starts_with('='))
        .flat_map(|(names, _)| names.split_whitespace())
        .map(str::to_owned)
        .collect()
}

/// Returns the rule that a command runs, if the command is a call of make.
fn target_of<'a>(command: &str, targets: &'a BTreeSet<String>) -> Option<&'a String> {
    let goal = command.strip_prefix("make ")?.split(' ').next()?;
    targets.get(goal).or_else(|| {
        targets.iter().find(|target| {
            target
                .strip_suffix('%')
                .is_some_and(|stem| goal.starts_with(stem))
        })
    })
}

/// Returns the commands in each value of a YAML key. A literal block (`|`) has one command per line.
fn commands_in_yaml(text: &str, key: &str) -> Vec<String> {
    let mut commands = Vec::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let content = line.trim_start_matches([' ', '-']);
        let Some(value) = content.strip_prefix(key).map(str::trim) else {
            continue;
        };
        let indentation = " ".repeat(line.len() - content.len() + 1);
        let mut parts = Vec::new();
        if !value.starts_with(['|', '>']) {
            parts.push(value);
        }
        while let Some(next) =
            lines.next_if(|next| next.is_empty() || next.starts_with(&indentation))
        {
            parts.push(next.trim());
        }
        parts.retain(|part| !part.is_empty() && !part.starts_with('#'));
        if value.starts_with('|') {
            commands.extend(parts.into_iter().map(str::to_owned));
        } else {
            commands.push(parts.join(" ").trim_start_matches("- ").to_owned());
        }
    }
    commands
}

fn commands_in_containerfile(text: &str) -> Vec<String> {
    text.replace("\\\n", "")
        .lines()
        .filter_map(|line| line.strip_prefix("RUN "))
        .map(|command| Vec::from_iter(command.split_whitespace()).join(" "))
        .collect()
}

/// Returns the commands in a page's `sh` blocks and tables.
fn commands_in_page(page: &str) -> Vec<String> {
    let blocks: String = code_blocks(page)
        .filter(|block| block.info == "sh")
        .map(|block| block.content)
        .collect();
    let in_tables = page
        .lines()
        .filter(|line| line.starts_with('|'))
        .flat_map(|row| row.split('`').skip(1).step_by(2))
        .filter(|code| code.contains(' '));
    blocks
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .chain(in_tables)
        .map(str::to_owned)
        .collect()
}

/// Returns the quoted calls of make, which a script runs in a container.
fn quoted_make_commands(script: &str) -> Vec<String> {
    script
        .split('\'')
        .filter(|text| text.starts_with("make "))
        .map(str::to_owned)
        .collect()
}

/// Returns the commands of the workflows and of the jobs for many machines.
fn commands_of_jobs() -> BTreeSet<String> {
    let mut commands = BTreeSet::new();
    let mut add = |file: &Path, extract: fn(&str) -> Vec<String>| {
        let found = extract(&read(file));
        assert!(!found.is_empty(), "no command was found in {file:?}");
        commands.extend(found);
    };
    for workflow in files_in(&root().join(".github/workflows")) {
        add(&workflow, |text| commands_in_yaml(text, "run:"));
    }
    add("scripts/shards/kubernetes.yaml".as_ref(), |text| {
        commands_in_yaml(text, "args:")
    });
    add("scripts/shards/README.md".as_ref(), commands_in_page);
    add("Containerfile".as_ref(), commands_in_containerfile);
    add("scripts/test-container".as_ref(), quoted_make_commands);
    commands
}

#[test]
fn every_make_target_is_listed() {
    let targets = make_targets();
    assert!(
        targets.contains("help") && targets.contains("sim-%"),
        "{targets:?}"
    );
    let listed: BTreeSet<String> = listed_commands()
        .iter()
        .filter_map(|command| target_of(command, &targets))
        .cloned()
        .collect();
    let missing = Vec::from_iter(targets.difference(&listed));
    assert!(
        missing.is_empty(),
        "add entries for {missing:?} to scripts/targets.txt"
    );
}

#[test]
fn every_command_of_a_job_is_listed() {
    let commands = commands_of_jobs();
    let listed = listed_commands();
    let missing = Vec::from_iter(commands.difference(&listed));
    assert!(
        missing.is_empty(),
        "add these commands to scripts/targets.txt: {missing:#?}"
    );
}

#[test]
fn every_listed_command_still_exists() {
    let commands = commands_of_jobs();
    let targets = make_targets();
    let mut outdated = listed_commands();
    outdated
        .retain(|command| !commands.contains(command) && target_of(command, &targets).is_none());
    assert!(
        outdated.is_empty(),
        "remove these commands from scripts/targets.txt: {outdated:#?}"
    );
}

/// Runs a stage with mocks of make, Cargo and the other scripts, and returns their calls.
fn calls_of_stage(stage: &str) -> String {
    let script = r#"
        mkdir bin scripts
        printf '#!/bin/sh\necho "${0#*/bin/} $*" >>"$CALLS"\n' >mock
        chmod +x mock
        for script in "$0"/scripts/*; do ln -s ../mock "scripts/${script##*/}"; done
        for program in make cargo; do ln -s ../mock "bin/$program"; done
        rm scripts/verify
        CALLS=$PWD/calls CARGO=cargo PATH=$PWD/bin:$PATH bash -c "$(cat "$0/scripts/verify")" scripts/verify "$1" >&2
        cat calls"#;
    let directory = tempfile::tempdir().unwrap();
    let output = Command::new("sh")
        .args(["-ec", script])
        .arg(root())
        .arg(stage)
        .current_dir(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn stage_that_an_entry_names_runs_its_commands() {
    for entry in entries() {
        let Some(stage) = &entry.stage else { continue };
        let calls = calls_of_stage(stage);
        for command in &entry.small_commands {
            // The stage may pass further arguments.
            let is_same = |call: &str| {
                let mut words = call.split(' ');
                command
                    .split_whitespace()
                    .all(|expected| words.any(|word| word == expected))
            };
            assert!(
                calls.lines().any(is_same),
                "the stage {stage} does not run `{command}`, but:\n{calls}"
            );
        }
    }
}

/// A project that has `scripts/test-targets` and a list of its own.
struct Project(TempDir);

impl Project {
    fn with_list(list: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        fs::create_dir(path("scripts")).unwrap();
        for script in ["scripts/test-targets", "scripts/target-dir"] {
            symlink(root().join(script), path(script)).unwrap();
        }
        fs::write(path("scripts/targets.txt"), list).unwrap();
        fs::write(
            path("Cargo.toml"),
            "[package]\nname = 'a'\n[lib]\npath = 'lib.rs'\n[workspace]",
        )
        .unwrap();
        fs::write(path("lib.rs"), "").unwrap();
        Self(directory)
    }

    fn run(&self, command: &str) -> Output {
        Command::new("sh")
            .args(["-ec", command])
            .env("CARGO_TARGET_DIR", "target")
            .current_dir(&self.0)
            .output()
            .unwrap()
    }
}

#[test]
fn entry_passes_only_if_all_its_lines_succeed_and_its_tests_ran() {
    let project = Project::with_list(
        "replaced
    command false
    replace false => true
first-fails
    command false && true
    command true
part-fails
    command false; true
no-test
    shell   cargo() { echo 'test result: ok. 0 passed; 0 failed'; }
    command cargo test renamed
one-test
    shell   cargo() { echo 'test result: ok. 1 passed; 0 failed'; }
    command cargo test named
no-tool
    shell   needs a-missing-tool
    command false
excused
    command true
    reason  It is an example.
",
    );
    for (names, code) in [
        ("replaced one-test", 0),
        ("first-fails replaced", 1),
        ("part-fails", 1),
        ("no-test", 1),
        ("no-tool replaced", 77),
        ("no-tool no-test", 1),
        ("excused", 2),
        ("mistyped", 2),
    ] {
        let output = project.run(&format!("scripts/test-targets {names}"));
        assert_eq!(output.status.code(), Some(code), "{names}: {output:?}");
    }
}

#[test]
#[ignore = "needs Git"]
fn entry_that_changes_a_file_fails_and_uncommitted_work_is_kept() {
    let project = Project::with_list("stale\n    writes\n    command echo new >lib.rs\n");
    let output = project.run(
        "git init && git add . && git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -m first
        echo mine >lib.rs
        scripts/test-targets",
    );
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("FAILED  stale"), "{output:?}");
    assert_eq!(read(project.0.path().join("lib.rs")), "mine\n");
}
