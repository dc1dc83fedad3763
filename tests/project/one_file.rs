//! Copies each one-file solution into a crate of its own, adds the `main` that its comment gives, and runs it.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

/// The only crates that a one-file solution may use.
const DEPENDENCIES: [&str; 2] = ["glomers", "serde"];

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
fn compile(challenge: &str, dependencies: &[String]) -> PathBuf {
    let file = root().join(format!("challenges/{challenge}/src/simple.rs"));
    let source = fs::read_to_string(file).unwrap();
    let main = source
        .lines()
        .filter_map(|line| line.strip_prefix("//! `")?.strip_suffix('`'))
        .find(|code| code.starts_with("fn main"))
        .expect("the comment gives a main function");
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("one-file/{challenge}"));
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join("main.rs"), format!("{source}\n{main}\n")).unwrap();

    let output = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()))
        .args(["main.rs", "--edition=2024", "--deny=warnings", "-o", "node"])
        .args(dependencies)
        .current_dir(&directory)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{challenge}: {errors}");
    directory.join("node")
}

/// Sends requests to a single node, and returns its reply to the last one.
fn last_reply(program: &Path, requests: &[Value]) -> Value {
    let mut node = Command::new(program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = node.stdin.take().unwrap();
    let init = json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]});
    for (id, request) in [&init].into_iter().chain(requests).enumerate() {
        let mut message = json!({"src": "c1", "dest": "n0", "body": request});
        message["body"]["msg_id"] = id.into();
        writeln!(input, "{message}").unwrap();
    }
    drop(input);

    let output = node.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout)
        .unwrap()
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap()["body"].take())
        .find(|body| body["in_reply_to"] == requests.len())
        .expect("the node replies")
}

#[test]
fn each_solution_runs_in_a_crate_of_its_own() {
    let dependencies = dependency_arguments();
    let ask =
        |challenge, requests: &[Value]| last_reply(&compile(challenge, &dependencies), requests);
    let read = json!({"type": "read"});

    let broadcast = json!({"type": "broadcast", "message": 7});
    let reply = ask("broadcast", &[broadcast, read.clone()]);
    assert_eq!(reply["messages"], json!([7]));

    // Any other add would need seq-kv.
    let reply = ask("g-counter", &[json!({"type": "add", "delta": 0}), read]);
    assert_eq!(reply["value"], 0);

    let send = json!({"type": "send", "key": "a", "msg": 7});
    let poll = json!({"type": "poll", "offsets": {"a": 0}});
    let reply = ask("kafka", &[send, poll]);
    assert_eq!(reply["msgs"], json!({"a": [[0, 7]]}));

    let txn = json!({"type": "txn", "txn": [["w", 1, 7], ["r", 1, null]]});
    let reply = ask("txn-rw-register", &[txn]);
    assert_eq!(reply["txn"], json!([["w", 1, 7], ["r", 1, 7]]));
}
