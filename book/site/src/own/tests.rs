//! Tests for the editor pages and their sample solutions. On an editor page, readers write their own node in
//! JavaScript and run it in the book's simulator. An *official test* is the test that Gossip Glomers specifies for a
//! challenge, such as 3a.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write as _};
use std::process::{Command, Stdio};

use book::Conversation;
use serde_json::{Value as Json, json};

use super::*;

/// The maximum number of operations in one simulated run. Without this limit, the challenges with high request rates
/// would take a minute in an unoptimized build.
const MAX_OPERATIONS: u64 = 1000;

fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

#[test]
fn official_test_is_converted_to_a_simulator_request() {
    let tests = official_tests(repository(), "broadcast").unwrap();
    let names: Vec<&str> = tests.iter().map(|test| &*test.name).collect();
    assert_eq!(names, ["3a", "3b", "3c", "3d", "3e"]);
    // The field `question` holds the request that the page sends to the simulator to start this test.
    let request = json!(tests[3].question);
    assert_eq!(
        request,
        json!({"nodes": 25, "seconds": 20, "rate": 100, "latency_ms": 100})
    );
    assert_eq!(tests[3].targets["msgs_per_op"], 30.0);
    assert_eq!(json!(tests[2].question)["faults"], json!(["partition"]));
}

#[test]
fn request_includes_concurrency_and_workload_options() {
    let tests = official_tests(repository(), "txn-rw-register").unwrap();
    let request = json!(tests[1].question);
    assert_eq!(request["concurrency"], 4);
    assert_eq!(
        request["options"],
        json!({"consistency-models": "read-uncommitted"})
    );
}

#[test]
fn every_challenge_has_a_task_and_hints() {
    for (name, protocol) in CHALLENGES {
        let [task, requirements] = read_protocol(repository(), protocol).unwrap();
        assert!(task.contains("| request | reply |"), "{task}");
        assert!(!requirements.contains("eddy test"), "{requirements}");
        let lesson = repository().join("challenges").join(name).join("README.md");
        let hints = extract_hints(&fs::read_to_string(lesson).unwrap());
        assert!(!hints.is_empty(), "{name}");
    }
}

/// Returns a command that runs the sample solution to the challenge `name` under Node.js. Returns `None` if Node.js or
/// the npm packages are missing.
fn solution_command(name: &str) -> Option<Command> {
    let folder = repository().join("book/own");
    let has_nodejs = Command::new("node").arg("--version").output().is_ok();
    if !has_nodejs || !repository().join("book/node_modules").is_dir() {
        eddy_harness::tools::skip::skipped(
            "nodes in JavaScript need Node.js and `npm ci --prefix book`",
        );
        return None;
    }
    let solution = folder.join("solutions").join(name).with_extension("js");
    let mut command = Command::new("node");
    command.arg(folder.join("act.mjs")).arg(solution);
    Some(command)
}

/// Runs a sample solution in the simulator, as the editor page does. Returns the simulator's final response, or `None`
/// if Node.js or the npm packages are missing.
fn simulate(name: &str, request: &Json) -> Option<Json> {
    let mut nodejs_process = solution_command(name)?
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = nodejs_process.stdin.take().unwrap();
    let mut output = BufReader::new(nodejs_process.stdout.take().unwrap()).lines();
    let mut conversation = Conversation::default();
    let mut response = conversation.handle_line(&request.to_string());
    // A response whose first JSON key is `at` is a batch of events for the nodes. Any other response ends the run.
    while response.starts_with("{\"at\"") {
        writeln!(input, "{response}").unwrap();
        response = conversation.handle_line(&output.next().unwrap().unwrap());
    }
    drop(input);
    assert!(nodejs_process.wait().unwrap().success());
    Some(serde_json::from_str(&response).unwrap())
}

#[test]
#[ignore = "needs Node.js and npm packages"]
fn javascript_solutions_pass_the_official_tests() {
    // Challenges 3d and 3e differ only in their targets, so they share a run.
    let mut responses = BTreeMap::new();
    for (name, _) in CHALLENGES {
        for test in official_tests(repository(), name).unwrap() {
            let mut request = json!(test.question);
            let rate = request["rate"].as_u64().unwrap_or(5);
            let seconds = request["seconds"].as_u64().unwrap();
            request["seconds"] = seconds.min(MAX_OPERATIONS / rate).into();
            request["challenge"] = name.into();
            // `own` runs the reader's own JavaScript nodes. `brief` omits messages and node states from the response.
            (request["own"], request["brief"]) = (true.into(), true.into());
            let response = responses
                .entry(request.to_string())
                .or_insert_with(|| simulate(name, &request));
            let Some(response) = response else {
                return;
            };
            let mut context = test.name.clone();
            write!(context, ": {}", response["explanation"]).unwrap();
            assert_eq!(response["verdict"], "valid", "{context}");
            let metric = |name: &str| {
                let metrics = response["figures"].as_array().unwrap();
                let entry = metrics.iter().find(|metric| metric["name"] == name);
                entry.and_then(|metric| metric["value"].as_f64()).unwrap()
            };
            if let Some(&limit) = test.targets.get("msgs_per_op") {
                assert!(metric("messages-per-op") < limit, "{}", test.name);
                for statistic in ["median", "max"] {
                    let measured = metric(&format!("stable-latency-{statistic}-ms"));
                    assert!(
                        measured < test.targets[statistic],
                        "{}: {measured} ms",
                        test.name
                    );
                }
            }
        }
    }
}

#[test]
#[ignore = "needs Node.js and npm packages"]
fn run_with_javascript_nodes_is_deterministic() {
    let request =
        json!({"challenge": "broadcast", "own": true, "seed": 5, "faults": ["partition", "kill"]});
    let runs = [(); 2].map(|()| simulate("broadcast", &request));
    if let [Some(a), Some(b)] = runs {
        // `bodies` lists the bodies of all messages in the run.
        assert!(a["bodies"].as_array().unwrap().len() > 100);
        assert!(a == b, "the same request gives the same response");
    }
}
