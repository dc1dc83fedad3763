//! Checks that the pictures, metrics, output and code in the lessons match the programs.
//!
//! A lesson is a challenge's README, and a *step* is one of the lesson's node implementations. The lesson's
//! `lesson.toml` defines simulated runs. It also makes *claims* about those runs, such as the expected verdict for a
//! given step.
//!
//! `make pictures` regenerates the pictures, metrics and output of all lessons. To regenerate only one lesson, add an
//! argument such as `LESSON=broadcast`.

use std::collections::BTreeMap;
use std::fs::{self, read_to_string};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::thread;

use book::Conversation;
use book::pictures::{Lesson, list_runs, replay};
use eddy_harness::simulation::{find_on_all_cores, secs};
use eddy_harness::{Test, workload};
use expect_test::expect_file;
use serde_json::{Value as Json, json};
use test_support::markdown::code_blocks;

fn challenge_folders() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges");
    let mut folders: Vec<PathBuf> = root
        .read_dir()
        .expect("the folder of challenges exists")
        .map(|entry| entry.expect("the folder can be read").path())
        .filter(|path| path.is_dir())
        .collect();
    if let Ok(lesson) = std::env::var("LESSON") {
        folders.retain(|folder| folder.ends_with(&lesson));
        assert!(!folders.is_empty(), "there is no challenge {lesson}");
    }
    folders.sort();
    folders
}

/// `Lesson::of` regenerates a lesson. It also runs each `make lesson-NAME` command that the lesson shows, and checks
/// the result against the claims in `lesson.toml`.
#[test]
#[ignore = "regenerates every lesson"]
fn lesson_pictures_and_metrics_match_their_runs() {
    let lessons = Mutex::new(BTreeMap::new());
    find_on_all_cores(challenge_folders().into_iter(), |folder| {
        let lesson = Lesson::of(&folder);
        lessons.lock().unwrap().insert(folder, lesson);
        None::<()>
    });
    let mut problems = Vec::new();
    for (folder, lesson) in lessons.into_inner().unwrap() {
        match lesson {
            Ok(Some(lesson)) => {
                // Print each run's metrics.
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

/// Runs a sample solution in JavaScript as the program that an editor page's Download button saves.
fn assert_downloaded_program_passes(name: &str, test: Test) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("own");
    let program = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("downloaded-{name}.js"));
    // A shell writes the file. If this process did, another thread's child could inherit the writable descriptor, and
    // executing the file would fail with ETXTBSY.
    let output = Command::new("sh")
        .args(["-c", r#"node "$@" > "$0" && chmod 755 "$0""#])
        .arg(&program)
        .arg(folder.join("act.mjs"))
        .arg(folder.join(format!("solutions/{name}.js")))
        .arg("--program")
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    test.command(program, [""; 0])
        .node_count(2)
        .rate(50.0)
        .time_limit(secs(2))
        .run()
        .unwrap()
        .assert_valid();
}

/// The programs are mostly idle, so this test shares a binary with the lessons' runs.
#[test]
#[ignore = "needs npm packages and 12 s of real time"]
fn downloaded_programs_pass_when_run_outside_the_simulator() {
    let has_nodejs = Command::new("node").arg("--version").output().is_ok();
    if !has_nodejs
        || !Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("node_modules")
            .is_dir()
    {
        eddy_harness::tools::skip::skipped(
            "nodes in JavaScript need Node.js and `npm ci --prefix book`",
        );
        return;
    }
    let run = assert_downloaded_program_passes;
    thread::scope(|scope| {
        scope.spawn(|| run("echo", Test::new(workload::Echo)));
        scope.spawn(|| run("unique-ids", Test::new(workload::UniqueIds)));
        scope.spawn(|| run("broadcast", Test::new(workload::Broadcast)));
        scope.spawn(|| run("g-counter", Test::new(workload::GCounter)));
        scope.spawn(|| run("kafka", Test::new(workload::Kafka)));
        scope.spawn(|| {
            let test = Test::new(workload::TxnRwRegister);
            run(
                "txn-rw-register",
                test.option("consistency-models", "read-committed"),
            );
        });
    });
}

/// Returns the lines of a text without their indentation.
fn trimmed_lines(text: &str) -> Vec<&str> {
    text.lines().map(str::trim).collect()
}

/// Returns the contents of all Rust files under a directory.
fn read_sources(folder: &Path) -> Vec<String> {
    let mut sources = Vec::new();
    for entry in folder.read_dir().expect("a challenge has sources") {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            sources.extend(read_sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            sources.push(read_to_string(path).expect("a source is text"));
        }
    }
    sources
}

/// Each Rust block in a lesson must appear in the challenge's sources. The comment `// …` stands for omitted code, so
/// the parts before and after it are matched separately.
#[test]
fn lesson_code_matches_the_sources() {
    for folder in challenge_folders() {
        if !folder.join("lesson.toml").exists() {
            continue;
        }
        let readme = read_to_string(folder.join("README.md")).expect("a challenge has a README");
        let sources = read_sources(&folder.join("src"));
        let blocks: Vec<String> = code_blocks(&readme)
            .filter(|block| block.info == "rust")
            .map(|block| block.content)
            .collect();
        for part in blocks.iter().flat_map(|block| block.split("// …")) {
            let part = trimmed_lines(part.trim());
            let contains_part = |source: &String| {
                trimmed_lines(source)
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

/// Creates an echo lesson that has one run and the given README. Returns the regenerated README. `claims` holds
/// additional TOML lines for the run. `case` is the name of a temporary directory, and must be unique to each test.
fn generate_readme(case: &str, readme: &str, claims: &str) -> Result<String, String> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("lessons/{case}/echo"));
    let lesson_toml = format!("[[run]]\nstep = 'runtime'\nseconds = 1\n{claims}");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("README.md"), readme).unwrap();
    fs::write(folder.join("lesson.toml"), lesson_toml).unwrap();
    Lesson::of(&folder).map(|lesson| lesson.expect("the lesson exists").readme)
}

#[test]
fn handwritten_output_is_replaced_with_the_real_output() {
    let block = |output| format!("```console\n$ make lesson-echo RUN=runtime\n{output}\n```\n");
    assert_eq!(
        generate_readme("output", &block("Verdict: perfect"), "expect = 'valid'"),
        Ok(block("...\nVerdict: valid"))
    );
}

#[test]
fn false_or_unchecked_claim_is_an_error() {
    let true_claim = "expect = 'valid'";
    let drop_command =
        r#"commands = '{"at":0,"do":"drop","message":{"from":"n0","to":"n0","nth":1}}'"#;
    for (readme, claims, expected) in [
        ("", "expect = 'invalid'", "expected invalid, but got"),
        (
            "",
            &*format!("{true_claim}\nprints = ['Verdict', 'Metrics']"),
            "expected Metrics",
        ),
        (
            "",
            &format!("{true_claim}\nnetwork = 'independent'"),
            "must say",
        ),
        (
            "",
            &format!("{true_claim}\n{drop_command}"),
            "set network to",
        ),
        (
            "`make lesson-echo RUN=runtime STEP=x`",
            true_claim,
            "claims no verdict",
        ),
        ("`make lesson-echo RUN=other`", true_claim, "has no run"),
        (
            "```json\n{type: 1}\n```",
            true_claim,
            "key must be a string",
        ),
    ] {
        let problem = generate_readme("claims", readme, claims).unwrap_err();
        assert!(problem.contains(expected), "{problem}");
    }
}

#[test]
fn hardened_solution_is_the_last_step_and_keeps_its_other_name() {
    let catalog = book::catalog::all();
    let other_names: Vec<Json> = catalog
        .iter()
        .filter(|challenge| !["echo", "raft"].contains(&challenge.name))
        .map(|challenge| {
            let step = challenge.steps.last().unwrap();
            assert_eq!(step.name, "hardened", "{}", challenge.name);
            json!([challenge.name, json!(step)["aliases"][0]])
        })
        .collect();
    for documented in [
        ["unique-ids", "incarnation"],
        ["broadcast", "rounds"],
        ["g-counter", "versions"],
        ["kafka", "in-sync"],
        ["txn-rw-register", "rounds"],
        ["g-set", "rounds"],
        ["pn-counter", "rounds"],
        ["lin-kv", "raft"],
        ["txn-list-append", "raft"],
        ["leader-election", "lease"],
        ["orders", "sharded"],
        ["jobs", "best"],
    ] {
        assert!(other_names.contains(&json!(documented)), "{documented:?}");
    }
}

#[test]
fn run_list_shows_names_and_settings() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/lin-kv");
    let runs = list_runs(&folder).unwrap();
    assert!(runs.starts_with("RUN=copies "), "{runs}");
    assert!(runs.contains("step hardened: 5 nodes"), "{runs}");
}

#[test]
fn replay_prints_responses_metrics_and_the_verdict() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges/lin-kv");
    // The run named `copies` has a stale read. The step named `primary` fixes that bug.
    let stale_read_output = replay(&folder, "copies", None).unwrap();
    for expected in [
        r#"{"type":"read_ok","value":1}"#,
        "msgs/op",
        "Verdict: invalid",
    ] {
        assert!(stale_read_output.contains(expected), "{stale_read_output}");
    }
    let fixed_output = replay(&folder, "copies", Some("primary")).unwrap();
    assert!(fixed_output.contains("Verdict: valid"), "{fixed_output}");
    // `hardened` is the name of both a step and a run. The step has the alias `raft`, which selects the run too.
    let alias_output = replay(&folder, "raft", None).unwrap();
    assert!(alias_output.contains("step hardened"), "{alias_output}");
    let unknown_run_error = replay(&folder, "paxos", None).unwrap_err();
    assert!(
        unknown_run_error.contains("it has copies, "),
        "{unknown_run_error}"
    );
}

/// Returns the lin-kv lesson's `[[run]]` table for Figure 8 of the Raft paper. That run is an *attack*: a sequence of
/// operations and faults that causes a committed entry to be overwritten. The attack has been *shrunk* (minimized). The
/// table's `shrunk` field holds a *token*, a string that encodes which operations and faults remain after shrinking.
fn figure_8_run() -> toml::Table {
    let lesson_toml: toml::Table = include_str!("../../../challenges/lin-kv/lesson.toml")
        .parse()
        .unwrap();
    let mut runs = lesson_toml["run"].as_array().unwrap().iter();
    let run = runs.find(|run| run.get("overwrite").is_some()).unwrap();
    run.as_table().unwrap().clone()
}

#[test]
fn shrunk_attack_can_be_replayed_against_any_step() {
    let run = figure_8_run();
    let simulate = |step: &str, token: &str| -> Json {
        let request = json!({
            "challenge": "lin-kv", "step": step, "network": "maelstrom", "commands": "",
            "nodes": run["nodes"], "rate": run["rate"], "latency_ms": run["latency-ms"], "seconds": run["seconds"],
            "faults": run["faults"], "seed": run["seed"], "shrunk": token,
        });
        // A `Conversation` is the simulator's JSON interface.
        serde_json::from_str(&Conversation::default().handle_line(&request.to_string())).unwrap()
    };
    let token = run["shrunk"].as_str().unwrap();
    let flawed_response = simulate("no-term-check", token);
    assert_eq!(flawed_response["verdict"], "invalid");
    // `figures` holds the run's metrics. The shrunk attack needs only a few operations.
    assert_eq!(flawed_response["figures"][0]["name"], "operations");
    assert!(flawed_response["figures"][0]["value"].as_f64().unwrap() <= 12.0);
    for step in ["simple", "hardened", "raft"] {
        assert_eq!(simulate(step, token)["verdict"], "valid", "{step}");
    }
    let error = simulate("raft", "0,x")["error"].to_string();
    assert!(error.contains("shrunk: expected a token"), "{error}");
}

#[test]
#[ignore = "shrinks five attacks, which takes half a minute"]
fn error_for_an_outdated_attack_suggests_a_working_replacement_on_demand() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("lessons/attack/lin-kv");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("README.md"), "").unwrap();
    let count_pictures = |toml_overrides: &str| {
        let mut run = figure_8_run();
        run.extend(toml_overrides.parse::<toml::Table>().unwrap());
        let lesson_toml = toml::to_string(&BTreeMap::from([("run", [run])])).unwrap();
        fs::write(folder.join("lesson.toml"), lesson_toml).unwrap();
        Lesson::of(&folder).map(|lesson| lesson.unwrap().pictures.len())
    };
    // A code change can make a token outdated. Imitate that with a token that does not reproduce the bug. The error
    // message must end with TOML lines that do reproduce it.
    let problem = count_pictures("shrunk = '0,a0'").unwrap_err();
    let (_, replacement) = problem.split_once("`make pictures`:").expect(&problem);
    assert_eq!(count_pictures(replacement), Ok(1));
}
