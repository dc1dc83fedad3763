//! Tests the starter nodes (project templates) that `eddy new` generates. A language is tested only if its toolchain is
//! installed. The test extends each node with a handler that forwards client requests to the `lin-kv` service.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use eddy_supervised_host::SupervisedHost;

use crate::console::parse_json;
use crate::executable::isolated_eddy;

/// How to build, extend and run the starter of one language.
struct Language {
    /// The value for `eddy new --lang`.
    name: &'static str,
    /// The programs that have to be installed.
    tools: &'static [&'static str],
    /// The node's source file.
    file: &'static str,
    /// The command that builds the node in its directory.
    build_command: &'static str,
    /// The executable to pass to `--bin`.
    program: &'static str,
    /// A patch of the form `[anchor, handler]`. The anchor is existing code at the start of the `echo` handler. The
    /// test inserts the forwarding handler just before the anchor.
    forwarding_patch: [&'static str; 2],
}

const LANGUAGES: [Language; 5] = [
    Language {
        name: "python",
        tools: &["python3"],
        file: "node.py",
        build_command: "true",
        program: "node.py",
        forwarding_patch: [
            "    if request[\"type\"] == \"echo\"",
            "    if \"key\" in request:\n        return await call(\"lin-kv\", request)\n",
        ],
    },
    Language {
        name: "javascript",
        tools: &["node"],
        file: "node.js",
        build_command: "true",
        program: "node.js",
        forwarding_patch: [
            "  switch (request.type)",
            "  if ('key' in request) return cx.call('lin-kv', request);\n",
        ],
    },
    Language {
        name: "go",
        tools: &["go"],
        file: "node.go",
        build_command: "go build -o node",
        program: "node",
        forwarding_patch: [
            "\tswitch request[\"type\"]",
            "\tif _, ok := request[\"key\"]; ok {\n\t\trequest[\"key\"] = integer(request[\"key\"])\n\t\treturn call(\"lin-kv\", request, time.Second)\n\t}\n",
        ],
    },
    Language {
        name: "java",
        tools: &["javac", "java"],
        file: "Node.java",
        build_command: "javac Node.java && printf '#!/bin/sh\\nexec java -cp \"${0%%/*}\" Node\\n' > node && chmod +x node",
        program: "node",
        forwarding_patch: [
            "        switch (text(request.get(\"type\")))",
            "        if (request.containsKey(\"key\")) return fields(call(\"lin-kv\", fields(request), 1000));\n",
        ],
    },
    Language {
        name: "cpp",
        tools: &["c++"],
        file: "node.cpp",
        build_command: "c++ -std=c++17 -pthread -o node node.cpp",
        program: "node",
        forwarding_patch: [
            "    std::string type = ",
            "    if (request.count(\"key\")) return fields(call(\"lin-kv\", fields(request)).value());\n",
        ],
    },
];

pub(crate) fn is_installed(program: &str) -> bool {
    let argument = match program {
        "go" => "version",
        _ => "--version",
    };
    let status = Command::new(program)
        .arg(argument)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    status.is_ok_and(|status| status.success())
}

pub(crate) fn assert_succeeds(command: &mut Command) {
    let output = command.output().expect("the program can be started");
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    assert!(output.status.success(), "{command:?}:\n{text}");
}

/// Runs a workload against the node for one second, and asserts that the run is valid. The run is stored in
/// `store/WORKLOAD/latest`.
fn assert_passes(language: &Language, directory: &Path, workload: &str) {
    // A lin-kv run is valid only if at least one compare-and-set succeeds. A high rate makes that likely.
    assert_succeeds(
        isolated_eddy()
            .args(["test", "-w", workload, "--node-count", "1", "--rate", "200"])
            .args(["--time-limit", "1", "--init-timeout", "100", "--bin"])
            .arg(format!("./{}", language.program))
            .env("EDDY_STATE", "1")
            .current_dir(directory),
    );
    let results = directory.join(format!("store/{workload}/latest/results.json"));
    let results = parse_json(&fs::read_to_string(results).unwrap());
    assert_eq!(results["verdict"], "valid", "{}", language.name);
}

/// Simulates two runs with the same seed, and asserts that their messages are identical. The node handles concurrent
/// requests in both runs.
fn assert_deterministic(language: &Language, directory: &Path) {
    if SupervisedHost::check_available().is_err() {
        return eddy_harness::tools::skip::skipped("ptrace on Linux");
    }
    let record_messages = || {
        assert_succeeds(
            isolated_eddy()
                .args([
                    "test",
                    "--simulate",
                    "--seed",
                    "1",
                    "-w",
                    "lin-kv",
                    "--node-count",
                    "1",
                ])
                .args([
                    "--rate",
                    "200",
                    "--time-limit",
                    "1",
                    "--latency",
                    "5",
                    "--bin",
                ])
                .arg(format!("./{}", language.program))
                .current_dir(directory),
        );
        fs::read(directory.join("store/lin-kv/latest/messages.jsonl")).unwrap()
    };
    assert!(record_messages() == record_messages(), "{}", language.name);
}

#[test]
#[ignore = "needs Python, Node.js, Go, Java, C++ and ptrace"]
fn starter_nodes_reply_and_forward_requests() {
    let temp_dir = tempfile::tempdir().unwrap();
    for language in &LANGUAGES {
        let name = language.name;
        if let Some(missing_tool) = language.tools.iter().find(|tool| !is_installed(tool)) {
            eddy_harness::tools::skip::skipped(&format!("the {name} starter needs {missing_tool}"));
            continue;
        }
        let new_arguments = ["new", "--lang", name, name];
        let eddy = env!("CARGO_BIN_EXE_eddy");
        assert_succeeds(
            Command::new(eddy)
                .args(new_arguments)
                .current_dir(temp_dir.path()),
        );
        let directory = temp_dir.path().join(name);
        let file = directory.join(language.file);
        let text = fs::read_to_string(&file).unwrap();
        let [anchor, handler] = language.forwarding_patch;
        assert!(text.contains(anchor), "{name}: {text}");
        let text = text.replacen(anchor, &format!("{handler}{anchor}"), 1);
        fs::write(&file, text).unwrap();
        let build_arguments = ["-c", language.build_command];
        assert_succeeds(
            Command::new("sh")
                .args(build_arguments)
                .current_dir(&directory),
        );
        // The echo run mostly waits, and passes on a busy machine too, so the simulations can run meanwhile.
        std::thread::scope(|scope| {
            scope.spawn(|| assert_passes(language, &directory, "echo"));
            assert_deterministic(language, &directory);
        });
        // `assert_passes` sets `EDDY_STATE`, which makes the starter node report its state.
        let states = fs::read_to_string(directory.join("store/echo/latest/states.jsonl")).unwrap();
        assert!(states.contains("{\"last\":"), "{name}: {states}");
        // `assert_deterministic` has already run lin-kv, unless this machine cannot simulate.
        if SupervisedHost::check_available().is_err() {
            assert_passes(language, &directory, "lin-kv");
        }
    }
}
