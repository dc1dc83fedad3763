//! Checks that the book's simulator gives the same responses whether it is compiled to native code or to a WebAssembly
//! module.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use book::Conversation;
use eddy_harness::tools::skip::skipped;
use serde_json::Value as Json;
use test_support::book_module;

/// A Node.js script that runs the WebAssembly module just as the book's web pages do. The script reads one request per
/// line from standard input, and prints each response.
const SCRIPT: &str = "
import { readFileSync } from 'node:fs';
const [script, module] = process.argv.slice(1);
const { start } = await import('data:text/javascript,' + encodeURIComponent(readFileSync(script, 'utf8')));
const ask = await start(await WebAssembly.compile(readFileSync(module)));
for (const line of readFileSync(0, 'utf8').split('\\n')) process.stdout.write(`${ask(line)}\\n`);
";

const REQUESTS: [&str; 4] = [
    r#"{"challenge":"broadcast","step":"flood","seed":3,"commands":"{\"at\":3,\"do\":\"cut\",\"groups\":[[\"n0\"],[\"n1\",\"n2\"]]}"}"#,
    r#"{"challenge":"leader-election","step":"lease","seed":7,"commands":"{\"at\":4,\"do\":\"kill\",\"node\":\"n0\"}"}"#,
    r#"{"challenge":"kafka"}"#,
    r#"{"challenge":"raft","seed":5,"seconds":4}"#,
];

/// Sends `REQUESTS` to the WebAssembly module, and returns its responses, one per line. If Node.js is not installed,
/// reports the test as skipped and returns `None`.
fn run_in_nodejs(module: &Path) -> Option<String> {
    let loader_script = Path::new(env!("CARGO_MANIFEST_DIR")).join("site/assets/program.js");
    let nodejs = Command::new("node")
        .args(["--input-type=module", "--eval", SCRIPT])
        .args([&loader_script, module])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn();
    let Ok(mut nodejs) = nodejs else {
        skipped("the module runs in Node.js, which is not on the path");
        return None;
    };
    let mut input = nodejs.stdin.take().expect("the input is a pipe");
    input
        .write_all(REQUESTS.join("\n").as_bytes())
        .expect("Node.js reads its input");
    drop(input);
    let output = nodejs.wait_with_output().expect("Node.js exits");
    assert!(
        output.status.success(),
        "Node.js failed; see its output above"
    );
    Some(String::from_utf8(output.stdout).expect("responses are UTF-8"))
}

/// Describes the first difference between two JSON values, or returns `None` if they are equal. `location` is the path
/// to these values within a response.
fn first_difference(native: &Json, wasm: &Json, location: &str) -> Option<String> {
    let compare_children =
        |key: &str, a: &Json, b: &Json| first_difference(a, b, &format!("{location} {key}"));
    match (native, wasm) {
        (Json::Object(a), Json::Object(b)) if a.len() == b.len() => {
            a.iter().find_map(|(key, value)| {
                compare_children(key, value, b.get(key).unwrap_or(&Json::Null))
            })
        }
        (Json::Array(a), Json::Array(b)) if a.len() == b.len() => {
            let mut pairs = a.iter().zip(b).enumerate();
            pairs.find_map(|(index, (a, b))| compare_children(&index.to_string(), a, b))
        }
        (a, b) => (a != b).then(|| format!("{location}: {a} natively, {b} in the module")),
    }
}

#[test]
#[ignore = "needs WebAssembly"]
fn module_gives_the_same_run_as_the_native_program() {
    let Some(responses) = book_module::find_or_build().and_then(|module| run_in_nodejs(&module))
    else {
        return;
    };
    let responses: Vec<Json> = responses
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(responses.len(), REQUESTS.len());
    for (request_json, wasm) in REQUESTS.iter().zip(responses) {
        let native = Conversation::default().handle_line(request_json);
        let native: Json = serde_json::from_str(&native).unwrap();
        assert!(native.get("verdict").is_some(), "{native}");
        assert_eq!(first_difference(&native, &wasm, request_json), None);
    }
}
