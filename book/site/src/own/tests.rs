use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write as _};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use book::Conversation;
use eddy_bench::workload;
use serde_json::{Value as Json, json};

use super::*;

/// The maximum number of operations in a test. Without this limit, the challenges with high request rates take a minute
/// in an unoptimized build.
const MAX_OPERATIONS: u64 = 1000;

fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

#[test]
fn official_test_becomes_a_simulator_request() {
    let tests = tests(repository(), "broadcast").unwrap();
    let names: Vec<&str> = tests.iter().map(|test| &*test.name).collect();
    assert_eq!(names, ["3a", "3b", "3c", "3d", "3e"]);
    let question = json!(tests[3].question);
    assert_eq!(
        question,
        json!({"nodes": 25, "seconds": 20, "rate": 100, "latency_ms": 100})
    );
    assert_eq!(tests[3].targets["msgs_per_op"], 30.0);
    assert_eq!(json!(tests[2].question)["faults"], json!(["partition"]));
}

#[test]
fn concurrency_is_resolved_and_other_options_go_to_the_workload() {
    let tests = tests(repository(), "txn-rw-register").unwrap();
    let question = json!(tests[1].question);
    assert_eq!(question["concurrency"], 4);
    assert_eq!(
        question["options"],
        json!({"consistency-models": "read-uncommitted"})
    );
}

#[test]
fn every_challenge_has_a_task_and_hints() {
    for (name, protocol) in TASKS {
        let [task, requirements] = task(repository(), protocol).unwrap();
        assert!(task.contains("| request | reply |"), "{task}");
        assert!(!requirements.contains("eddy test"), "{requirements}");
        let lesson = repository().join("challenges").join(name).join("README.md");
        let hints = hints(&fs::read_to_string(lesson).unwrap());
        assert!(!hints.is_empty(), "{name}");
    }
}

/// Returns a command that runs the nodes of a solution, or `None` if Node.js or the npm packages are missing.
fn solution_command(name: &str, options: &[&str]) -> Option<Command> {
    let folder = repository().join("book/own");
    let has_node = Command::new("node").arg("--version").output().is_ok();
    if !has_node || !repository().join("book/node_modules").is_dir() {
        eddy_bench::skip::skipped("nodes in JavaScript need Node.js and `npm ci --prefix book`");
        return None;
    }
    let solution = folder.join("solutions").join(name).with_extension("js");
    let mut command = Command::new("node");
    command
        .arg(folder.join("act.mjs"))
        .arg(solution)
        .args(options);
    Some(command)
}

/// Runs a solution in the simulator, as its page does, and returns the response.
fn simulate(name: &str, question: &Json) -> Option<Json> {
    let mut node = solution_command(name, &[])?
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = node.stdin.take().unwrap();
    let mut output = BufReader::new(node.stdout.take().unwrap()).lines();
    let mut conversation = Conversation::default();
    let mut response = conversation.handle_line(&question.to_string());
    while response.starts_with("{\"at\"") {
        writeln!(input, "{response}").unwrap();
        response = conversation.handle_line(&output.next().unwrap().unwrap());
    }
    drop(input);
    assert!(node.wait().unwrap().success());
    Some(serde_json::from_str(&response).unwrap())
}

#[test]
fn solutions_in_javascript_pass_the_official_tests() {
    for (name, _) in TASKS {
        for test in tests(repository(), name).unwrap() {
            let mut question = json!(test.question);
            let rate = question["rate"].as_u64().unwrap_or(5);
            let seconds = question["seconds"].as_u64().unwrap();
            question["seconds"] = seconds.min(MAX_OPERATIONS / rate).into();
            question["challenge"] = name.into();
            (question["own"], question["brief"]) = (true.into(), true.into());
            let Some(answer) = simulate(name, &question) else {
                return;
            };
            let mut context = test.name.clone();
            write!(context, ": {}", answer["explanation"]).unwrap();
            assert_eq!(answer["verdict"], "valid", "{context}");
            let metric = |name: &str| {
                let metrics = answer["figures"].as_array().unwrap();
                let found = metrics.iter().find(|metric| metric["name"] == name);
                found.and_then(|metric| metric["value"].as_f64()).unwrap()
            };
            if let Some(&limit) = test.targets.get("msgs_per_op") {
                assert!(metric("messages-per-op") < limit, "{}", test.name);
                let latencies = [("median", "median"), ("max", "max")];
                for (target, part) in latencies {
                    let measured = metric(&format!("stable-latency-{part}-ms"));
                    assert!(
                        measured < test.targets[target],
                        "{}: {measured} ms",
                        test.name
                    );
                }
            }
        }
    }
}

#[test]
fn run_with_javascript_nodes_is_deterministic() {
    let question =
        json!({"challenge": "broadcast", "own": true, "seed": 5, "faults": ["partition", "kill"]});
    let runs = [(); 2].map(|()| simulate("broadcast", &question));
    if let [Some(a), Some(b)] = runs {
        assert!(a["bodies"].as_array().unwrap().len() > 100);
        assert!(a == b, "the same request gives the same response");
    }
}

/// Writes the standalone program that the page offers for download.
fn write_program(folder: &Path, name: &str) -> Option<PathBuf> {
    let program = solution_command(name, &["--program"])?
        .output()
        .unwrap()
        .stdout;
    let path = folder.join(name).with_extension("js");
    fs::write(&path, program).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    Some(path)
}

#[test]
fn downloaded_programs_pass_as_real_processes() {
    let folder = tempfile::tempdir().unwrap();
    let run = |name: &str, test: eddy_bench::Test| {
        let Some(program) = write_program(folder.path(), name) else {
            return;
        };
        let test = test.command(program, [""; 0]).node_count(2).rate(50.0);
        let run = test.time_limit(Duration::from_secs(2)).run().unwrap();
        run.assert_valid();
    };
    thread::scope(|scope| {
        scope.spawn(|| run("echo", eddy_bench::Test::new(workload::Echo)));
        scope.spawn(|| run("unique-ids", eddy_bench::Test::new(workload::UniqueIds)));
        scope.spawn(|| run("broadcast", eddy_bench::Test::new(workload::Broadcast)));
        scope.spawn(|| run("g-counter", eddy_bench::Test::new(workload::GCounter)));
        scope.spawn(|| run("kafka", eddy_bench::Test::new(workload::Kafka)));
        scope.spawn(|| {
            let test = eddy_bench::Test::new(workload::TxnRwRegister);
            run(
                "txn-rw-register",
                test.option("consistency-models", "read-committed"),
            );
        });
    });
}
