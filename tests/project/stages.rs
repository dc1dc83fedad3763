//! Checks how `scripts/verify` selects its stages and reports them. `true` or `false` stands in for Cargo.

use std::process::{Command, Output};

use eddy_harness::tools::skip::skipped;

fn verify(cargo: &str, stages: &[&str]) -> Output {
    Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/verify"))
        .args(stages)
        .env("CARGO", cargo)
        .env_remove("MAKEFLAGS")
        .env_remove("VERIFY_COMMAND")
        .output()
        .unwrap()
}

#[test]
fn named_stage_runs_alone() {
    let output = verify("true", &["doc"]);
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    let (_, table) = text.split_once("result  stage\n").unwrap();
    assert_eq!(table.lines().count(), 1, "{text}");
    assert!(table.ends_with("ok      doc\n"), "{text}");
}

#[test]
fn each_failed_stage_gets_a_command_that_repeats_it() {
    let output = verify("false", &["doc", "shards"]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(
        text.ends_with("\n  scripts/verify doc\n  scripts/verify shards\n"),
        "{text}"
    );
}

#[test]
#[ignore = "needs Python"]
fn missing_maelstrom_is_a_listed_skip_unless_it_is_required() {
    if Command::new("python3").arg("--version").output().is_err() {
        return skipped("scripts/test-maelstrom needs python3");
    }
    // The copy has no installed Maelstrom, and the mock of `type` finds none on the PATH.
    let script = r#"
        type() { [ "$2" != maelstrom ] && builtin type "$@"; }
        export -f type
        cp -R "$0/scripts" . && env MAELSTROM= NO_SKIPS= $1 scripts/verify maelstrom"#;
    for (setting, code, row) in [
        ("", 0, "skip    maelstrom"),
        ("NO_SKIPS=1", 1, "FAILED  maelstrom"),
        ("MAELSTROM=mistyped", 1, "FAILED  maelstrom"),
    ] {
        let clone = tempfile::tempdir().unwrap();
        let output = Command::new("bash")
            .args(["-c", script, env!("CARGO_MANIFEST_DIR"), setting])
            .current_dir(&clone)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(text.contains(row), "{text}");
        assert!(text.contains("There is no Maelstrom"), "{text}");
    }
}

#[test]
fn unknown_stage_is_refused_and_the_workflow_names_every_stage_of_a_commit() {
    let output = verify("true", &["doc", "lnit"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(output.stdout.is_empty(), "{output:?}");

    let errors = String::from_utf8(output.stderr).unwrap();
    let mut stages: Vec<&str> = errors
        .lines()
        .find_map(|line| line.strip_prefix("The stages of every commit: "))
        .unwrap()
        .split(' ')
        .collect();
    let workflow = include_str!("../../.github/workflows/test.yml");
    let (_, matrix) = workflow.split_once(r#"'["--release"]' || '"#).unwrap();
    let (matrix, _) = matrix.split_once('\'').unwrap();
    let jobs: Vec<String> = serde_json::from_str(matrix).unwrap();
    let mut in_workflow: Vec<&str> = jobs.iter().flat_map(|job| job.split(' ')).collect();
    stages.sort_unstable();
    in_workflow.sort_unstable();
    assert_eq!(in_workflow, stages);
}
