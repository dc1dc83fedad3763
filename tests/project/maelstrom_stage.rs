//! Checks that each check of `scripts/test-maelstrom` can fail. A mock of Eddy reports a run that Maelstrom stored.

use std::fs;
use std::path::Path;
use std::process::Command;

use eddy_harness::tools::skip::skipped;
use serde_json::{Value, json};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Returns what `eddy suite --json` reports for a stored run of echo.
fn result_of(run: &str, is_valid: bool) -> Value {
    json!({
        "suite": "echo", "challenge": "1", "bench": "maelstrom", "met": is_valid, "skipped": null, "reason": null,
        "limits": {"msgs/op": 0},
        "runs": [{
            "directory": Path::new(ROOT).join("maelstrom/harness/tests/golden").join(run),
            "valid?": is_valid,
            "figures": {"msgs/op": 0, "ok-fraction": 1},
        }],
    })
}

/// Runs the script on the challenge `name`, and returns its output as an error if it fails.
fn check(name: &str, result: &Value) -> Result<(), String> {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("result"), json!([result]).to_string()).unwrap();
    let script = r#"
        printf '#!/bin/sh\nuntil [ "$1" = --json ]; do shift; done\ncp result "$2"\n' >eddy
        chmod +x eddy
        PROGRAMS=. MAELSTROM=/usr/bin/true MAELSTROM_SKIP_CHECKS=1 "$0/scripts/test-maelstrom" "$1" 2>&1"#;
    let output = Command::new("sh")
        .args(["-c", script, ROOT, name])
        .current_dir(&directory)
        .output()
        .unwrap();
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8(output.stdout).unwrap())
    }
}

#[test]
#[ignore = "needs Python"]
fn wrong_verdict_metric_or_cost_fails_the_stage() {
    if Command::new("python3").arg("--version").output().is_err() {
        return skipped("scripts/test-maelstrom needs python3");
    }
    let assert_fails = |name, result: &Value, problem: &str| {
        let text = check(name, result).expect_err(problem);
        assert!(text.contains(problem), "{problem}: {text}");
    };
    let valid = result_of("echo-plain-two", true);
    let mut invalid = result_of("echo-wrong", false);
    assert_eq!(check("1", &valid), Ok(()));
    assert_eq!(check("broken", &invalid), Ok(()));

    assert_fails("1", &invalid, "expected :valid? true");
    assert_fails("broken", &valid, "expected :valid? false");
    invalid["met"] = json!(true);
    assert_fails("broken", &invalid, "counts an invalid run as met");

    for (pointer, value, problem) in [
        ("/bench", json!("simulated"), "did not run on Maelstrom"),
        ("/runs", json!([]), "did not run on Maelstrom"),
        ("/runs/0/directory", json!(null), "wrote no results.edn"),
        ("/runs/0/valid?", json!(false), "reports valid? false"),
        ("/runs/0/figures", json!({}), "reports msgs/op null"),
        ("/runs/0/figures/ok-fraction", json!(0.9999), "has 1.0"),
        ("/limits", json!({"msgs/op": -1}), "above Fly.io's limit"),
    ] {
        let mut result = valid.clone();
        *result.pointer_mut(pointer).unwrap() = value;
        assert_fails("1", &result, problem);
    }
}
