//! Compiles and runs the programs that readers copy: each one-file solution as the `main.rs` of a crate of its own, and
//! the first and last programs of a lesson's text with the Rust starter's `main.rs`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::{Value, json};

use crate::lesson_steps::{first_program, last_program};

/// The only crates that a one-file solution may use.
const DEPENDENCIES: [&str; 2] = ["glomers", "serde"];

static DEPENDENCY_ARGUMENTS: LazyLock<Vec<String>> = LazyLock::new(dependency_arguments);

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Returns the arguments with which rustc links a crate to [`DEPENDENCIES`].
///
/// Cargo lists them among the artifacts of this very test, which `make test` has already built. In a
/// new Cargo package, it would compile the runtime and everything below it again.
fn dependency_arguments() -> Vec<String> {
    let output = Command::new(env!("CARGO"))
        .args(["build", "--locked", "--offline", "--workspace"])
        .args(["--test", "project", "--message-format=json"])
        .current_dir(root())
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");

    let mut arguments = Vec::new();
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        let message: Value = serde_json::from_str(line).unwrap();
        if message["reason"] != "compiler-artifact" {
            continue;
        }
        let name = message["target"]["name"].as_str().unwrap();
        let file = Path::new(message["filenames"][0].as_str().unwrap());
        let search = format!("-Ldependency={}", file.parent().unwrap().display());
        if !arguments.contains(&search) {
            arguments.push(search);
        }
        if DEPENDENCIES.contains(&name) {
            arguments.push(format!("--extern={name}={}", file.display()));
        }
    }
    arguments
}

/// Compiles a challenge's one-file solution as a program, and returns its path.
fn compile(challenge: &str) -> PathBuf {
    let file = root().join(format!("challenges/{challenge}/src/simple.rs"));
    compile_text(challenge, &fs::read_to_string(file).unwrap())
}

/// Compiles a `src/lib.rs` of the starter. The starter's library is called `node`, and a module of that name stands in
/// for it.
fn compile_in_starter(name: &str, library: &str) -> PathBuf {
    let main = include_str!("../../maelstrom/starters/rust/src/main.rs");
    compile_text(name, &format!("mod node {{\n{library}}}\n{main}"))
}

fn compile_text(name: &str, text: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("one-file/{name}"));
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join("main.rs"), text).unwrap();

    let output = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()))
        .args(["main.rs", "--edition=2024", "--deny=warnings", "-o", "node"])
        .args(&*DEPENDENCY_ARGUMENTS)
        .current_dir(&directory)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{name}: {errors}");
    directory.join("node")
}

/// Sends requests to a single node, one at a time, and returns its reply to the last one.
fn last_reply(program: &Path, requests: &[Value]) -> Value {
    let mut node = Command::new(program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = node.stdin.take().unwrap();
    let mut output = BufReader::new(node.stdout.take().unwrap()).lines();
    let mut ask = |request: &Value| {
        let mut message = json!({"src": "c1", "dest": "n0", "body": request});
        message["body"]["msg_id"] = 1.into();
        writeln!(input, "{message}").unwrap();
        loop {
            let line = output.next().expect("the node replies").unwrap();
            let mut sent: Value = serde_json::from_str(&line).unwrap();
            if sent["dest"] == "c1" {
                return sent["body"].take();
            }
            // The services have no keys.
            let body = json!({"type": "error", "code": 20, "in_reply_to": sent["body"]["msg_id"]});
            let error = json!({"src": sent["dest"], "dest": "n0", "body": body});
            writeln!(input, "{error}").unwrap();
        }
    };
    let mut reply = ask(&json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]}));
    for request in requests {
        // Raft is unavailable until it has elected a leader.
        for _ in 0..300 {
            reply = ask(request);
            if reply["code"] != 11 {
                break;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }
    drop(input);
    assert!(node.wait().unwrap().success());
    reply
}

fn first_step_reply(challenge: &str, requests: &[Value]) -> Value {
    let name = format!("{challenge}-first-step");
    last_reply(
        &compile_in_starter(&name, &first_program(challenge)),
        requests,
    )
}

fn last_step_reply(challenge: &str, node_name: &str, requests: &[Value]) -> Value {
    let name = format!("{challenge}-last-step");
    let library = last_program(challenge, node_name);
    last_reply(&compile_in_starter(&name, &library), requests)
}

fn solution_reply(challenge: &str, requests: &[Value]) -> Value {
    last_reply(&compile(challenge), requests)
}

#[test]
fn first_step_of_a_lesson_runs_in_the_starter() {
    let read = json!({"type": "read"});

    let broadcast = json!({"type": "broadcast", "message": 7});
    let reply = first_step_reply("broadcast", &[broadcast, read.clone()]);
    assert_eq!(reply["messages"], json!([7]));

    assert_eq!(first_step_reply("g-counter", &[read])["value"], 0);

    let send = json!({"type": "send", "key": "a", "msg": 7});
    let poll = json!({"type": "poll", "offsets": {"a": 0}});
    let reply = first_step_reply("kafka", &[send, poll]);
    assert_eq!(reply["msgs"], json!({"a": [[0, 7]]}));

    let txn = json!({"type": "txn", "txn": [["r", 1, null], ["w", 1, 7], ["r", 1, null]]});
    let reply = first_step_reply("txn-rw-register", &[txn]);
    assert_eq!(
        reply["txn"],
        json!([["r", 1, null], ["w", 1, 7], ["r", 1, 7]])
    );
}

#[test]
fn lesson_followed_to_its_one_file_solution_runs_in_the_starter() {
    let requests = [
        json!({"type": "broadcast", "message": 7}),
        json!({"type": "read"}),
    ];
    let reply = last_step_reply("broadcast", "Broadcast", &requests);
    assert_eq!(reply["messages"], json!([7]));

    let send = json!({"type": "send", "key": "a", "msg": 7});
    let poll = json!({"type": "poll", "offsets": {"a": 0}});
    let reply = last_step_reply("kafka", "Kafka", &[send, poll]);
    assert_eq!(reply["msgs"], json!({"a": [[0, 7]]}));

    let txn = json!({"type": "txn", "txn": [["r", 1, null], ["w", 1, 7], ["r", 1, null]]});
    let reply = last_step_reply("txn-rw-register", "Registers", &[txn]);
    assert_eq!(
        reply["txn"],
        json!([["r", 1, null], ["w", 1, 7], ["r", 1, 7]])
    );

    let txn = json!({"type": "txn", "txn": [["r", 1, null]]});
    let reply = last_step_reply("txn-list-append", "MyNode", &[txn]);
    assert_eq!(reply["txn"], json!([["r", 1, null]]));

    let add = json!({"type": "add", "delta": -7});
    let reply = last_step_reply("pn-counter", "MyNode", &[add, json!({"type": "read"})]);
    assert_eq!(reply["value"], -7);

    let add = json!({"type": "add", "element": 7});
    let reply = last_step_reply("g-set", "MyNode", &[add, json!({"type": "read"})]);
    assert_eq!(reply["value"], json!([7]));
}

#[test]
fn echo_runs_in_a_crate_of_its_own() {
    let reply = solution_reply("echo", &[json!({"type": "echo", "echo": 7})]);
    assert_eq!(reply["echo"], 7);
}

#[test]
fn unique_ids_runs_in_a_crate_of_its_own() {
    let reply = solution_reply("unique-ids", &[json!({"type": "generate"})]);
    assert_eq!(reply["id"], "n0-1");
}

#[test]
fn g_set_runs_in_a_crate_of_its_own() {
    let add = json!({"type": "add", "element": 7});
    let reply = solution_reply("g-set", &[add, json!({"type": "read"})]);
    assert_eq!(reply["value"], json!([7]));
}

#[test]
fn pn_counter_runs_in_a_crate_of_its_own() {
    let add = json!({"type": "add", "delta": -7});
    let reply = solution_reply("pn-counter", &[add, json!({"type": "read"})]);
    assert_eq!(reply["value"], -7);
}

#[test]
fn lin_kv_runs_in_a_crate_of_its_own() {
    let write = json!({"type": "write", "key": 1, "value": 7});
    let reply = solution_reply("lin-kv", &[write, json!({"type": "read", "key": 1})]);
    assert_eq!(reply["value"], 7);
}

#[test]
fn txn_list_append_runs_in_a_crate_of_its_own() {
    let txn = json!({"type": "txn", "txn": [["r", 1, null]]});
    let reply = solution_reply("txn-list-append", &[txn]);
    assert_eq!(reply["type"], "txn_ok");
}

#[test]
fn broadcast_runs_in_a_crate_of_its_own() {
    let broadcast = json!({"type": "broadcast", "message": 7});
    let reply = solution_reply("broadcast", &[broadcast, json!({"type": "read"})]);
    assert_eq!(reply["messages"], json!([7]));
}

#[test]
fn g_counter_runs_in_a_crate_of_its_own() {
    // Any other add would need seq-kv.
    let add = json!({"type": "add", "delta": 0});
    let reply = solution_reply("g-counter", &[add, json!({"type": "read"})]);
    assert_eq!(reply["value"], 0);
}

#[test]
fn kafka_runs_in_a_crate_of_its_own() {
    let send = json!({"type": "send", "key": "a", "msg": 7});
    let poll = json!({"type": "poll", "offsets": {"a": 0}});
    let reply = solution_reply("kafka", &[send, poll]);
    assert_eq!(reply["msgs"], json!({"a": [[0, 7]]}));
}

#[test]
fn txn_rw_register_runs_in_a_crate_of_its_own() {
    let txn = json!({"type": "txn", "txn": [["w", 1, 7], ["r", 1, null]]});
    let reply = solution_reply("txn-rw-register", &[txn]);
    assert_eq!(reply["txn"], json!([["w", 1, 7], ["r", 1, 7]]));
}
