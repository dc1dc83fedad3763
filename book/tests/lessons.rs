//! Checks that the pictures, metrics, output and code in the lessons match the programs.
//!
//! `make pictures` updates all lessons, and `make pictures LESSON=broadcast` updates one.

use std::collections::BTreeMap;
use std::fs::{self, read_to_string};
use std::path::{Path, PathBuf};

use book::Conversation;
use book::pictures::{Lesson, list_runs, replay};
use expect_test::expect_file;
use serde_json::{Value as Json, json};

fn challenges() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges");
    let folders = root.read_dir().expect("the folder of challenges exists");
    let mut folders: Vec<PathBuf> = folders
        .map(|entry| entry.expect("the folder can be read").path())
        .collect();
    if let Ok(lesson) = std::env::var("LESSON") {
        folders.retain(|folder| folder.ends_with(&lesson));
        assert!(!folders.is_empty(), "there is no challenge {lesson}");
    }
    folders.sort();
    folders
}

/// This test also runs every command of every lesson, and checks what `lesson.toml` claims about it.
#[test]
fn lesson_pictures_and_metrics_match_their_runs() {
    let mut problems = Vec::new();
    for folder in challenges() {
        match Lesson::of(&folder) {
            Ok(Some(lesson)) => {
                for line in lesson.figures {
                    eprintln!("{line}");
                }
                expect_file![folder.join("README.md")].assert_eq(&lesson.readme);
                for (name, picture) in lesson.pictures {
                    expect_file![folder.join(name)].assert_eq(&picture);
                }
            }
            Ok(None) => {}
            Err(problem) => problems.push(problem),
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}

/// Returns the lines of a text without their indentation.
fn lines(text: &str) -> Vec<&str> {
    text.lines().map(str::trim).collect()
}

/// Returns the contents of all Rust files under a directory.
fn sources(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in folder.read_dir().expect("a challenge has sources") {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(read_to_string(path).expect("a source is text"));
        }
    }
    found
}

/// A line with `// …` marks code that the lesson omits.
#[test]
fn lesson_code_matches_the_sources() {
    for folder in challenges() {
        if !folder.join("lesson.toml").exists() {
            continue;
        }
        let readme = read_to_string(folder.join("README.md")).expect("a challenge has a README");
        let sources = sources(&folder.join("src"));
        let blocks = readme.split("```rust\n").skip(1);
        let blocks = blocks.filter_map(|rest| Some(rest.split_once("```")?.0));
        for part in blocks.flat_map(|block| block.split("// …")) {
            let part = lines(part.trim());
            let contains_part = |source: &String| {
                lines(source)
                    .windows(part.len())
                    .any(|window| window == part)
            };
            assert!(
                sources.iter().any(contains_part),
                "{}: no source has\n{}",
                folder.display(),
                part.join("\n")
            );
        }
    }
}

/// Generates the README of a one-run echo lesson from `readme`. `claims` is appended to the run's TOML table.
fn generate(case: &str, readme: &str, claims: &str) -> Result<String, String> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("lessons/{case}/echo"));
    let script = format!("[[run]]\nstep = 'runtime'\nseconds = 1\n{claims}");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("README.md"), readme).unwrap();
    fs::write(folder.join("lesson.toml"), script).unwrap();
    Lesson::of(&folder).map(|lesson| lesson.expect("the lesson exists").readme)
}

#[test]
fn handwritten_output_is_replaced_with_the_real_output() {
    let block = |output| format!("```console\n$ make lesson-echo RUN=runtime\n{output}\n```\n");
    assert_eq!(
        generate("output", &block("Verdict: perfect"), "expect = 'valid'"),
        Ok(block("...\nVerdict: valid"))
    );
}

#[test]
fn false_or_unchecked_claim_is_an_error() {
    let valid = "expect = 'valid'";
    let drop = r#"commands = '{"at":0,"do":"drop","message":{"from":"n0","to":"n0","nth":1}}'"#;
    for (readme, claims, expected) in [
        ("", "expect = 'invalid'", "expected invalid, but got"),
        (
            "",
            &*format!("{valid}\nprints = ['Verdict', 'Metrics']"),
            "expected Metrics",
        ),
        ("", &format!("{valid}\nnetwork = 'independent'"), "must say"),
        ("", &format!("{valid}\n{drop}"), "set network to"),
        (
            "`make lesson-echo RUN=runtime STEP=x`",
            valid,
            "claims no verdict",
        ),
        ("`make lesson-echo RUN=other`", valid, "has no run"),
        ("```json\n{type: 1}\n```", valid, "key must be a string"),
    ] {
        let problem = generate("claims", readme, claims).unwrap_err();
        assert!(problem.contains(expected), "{problem}");
    }
}

#[test]
fn runs_are_listed_with_their_scenarios() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/lin-kv");
    let runs = list_runs(&folder).unwrap();
    assert!(runs.starts_with("RUN=copies "), "{runs}");
    assert!(runs.contains("step raft: 5 nodes"), "{runs}");
}

#[test]
fn replay_prints_responses_metrics_and_the_verdict() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/lin-kv");
    let stale = replay(&folder, "copies", None).unwrap();
    for part in [
        r#"{"type":"read_ok","value":1}"#,
        "msgs/op",
        "Verdict: invalid",
    ] {
        assert!(stale.contains(part), "{stale}");
    }
    let fixed = replay(&folder, "copies", Some("primary")).unwrap();
    assert!(fixed.contains("Verdict: valid"), "{fixed}");
    let by_alias = replay(&folder, "small-raft", None).unwrap();
    assert!(by_alias.contains("step simple"), "{by_alias}");
    let unknown = replay(&folder, "paxos", None).unwrap_err();
    assert!(unknown.contains("it has copies, "), "{unknown}");
}

/// Returns the adversary run from the lin-kv lesson's `lesson.toml`.
fn figure_8() -> toml::Table {
    let script = include_str!("../../challenges/lin-kv/lesson.toml");
    let script: toml::Table = script.parse().unwrap();
    let mut runs = script["run"].as_array().unwrap().iter();
    let run = runs.find(|run| run.get("overwrite").is_some()).unwrap();
    run.as_table().unwrap().clone()
}

#[test]
fn page_replays_the_shrunk_attack_against_any_step() {
    let run = figure_8();
    let simulate = |step: &str, shrunk: &str| -> Json {
        let request = json!({
            "challenge": "lin-kv", "step": step, "network": "maelstrom", "commands": "",
            "nodes": run["nodes"], "rate": run["rate"], "latency_ms": run["latency-ms"], "seconds": run["seconds"],
            "faults": run["faults"], "seed": run["seed"], "shrunk": shrunk,
        });
        serde_json::from_str(&Conversation::default().handle_line(&request.to_string())).unwrap()
    };
    let token = run["shrunk"].as_str().unwrap();
    let flawed = simulate("no-term-check", token);
    assert_eq!(flawed["verdict"], "invalid");
    assert_eq!(flawed["figures"][0]["name"], "operations");
    assert!(flawed["figures"][0]["value"].as_f64().unwrap() <= 12.0);
    for step in ["simple", "small-raft", "raft"] {
        assert_eq!(simulate(step, token)["verdict"], "valid", "{step}");
    }
    let error = simulate("raft", "0,x")["error"].to_string();
    assert!(error.contains("shrunk: expected a token"), "{error}");
}

#[test]
#[ignore = "shrinks five attacks, which takes half a minute"]
fn outdated_attack_fails_and_suggests_a_working_replacement() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("lessons/attack/lin-kv");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("README.md"), "").unwrap();
    let generate = |attack: &str| {
        let mut run = figure_8();
        run.extend(attack.parse::<toml::Table>().unwrap());
        let script = toml::to_string(&BTreeMap::from([("run", [run])])).unwrap();
        fs::write(folder.join("lesson.toml"), script).unwrap();
        Lesson::of(&folder).map(|lesson| lesson.unwrap().pictures.len())
    };
    let problem = generate("shrunk = '0,a0'").unwrap_err();
    let (_, replacement) = problem.split_once("`make pictures`:").expect(&problem);
    assert_eq!(generate(replacement), Ok(1));
}
