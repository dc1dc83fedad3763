//! Tests the stacks that Eddy gets from the installed runtimes. In each program of `stacks/`, the first request
//! holds a lock forever, and a comment marks the lines at which the requests wait.

use std::fs;
use std::path::Path;
use std::process::Command;

use eddy_harness::tools::skip::skipped;
use eddy_supervised_host::SupervisedHost;
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use test_support::markdown::code_blocks;

use crate::executable::{isolated_eddy, write_executable};

const GO: (&str, &str) = ("main.go", include_str!("main.go"));
const PYTHON: (&str, &str) = ("node.py", include_str!("node.py"));
const JAVA: (&str, &str) = ("Node.java", include_str!("Node.java"));
const RUST: (&str, &str) = ("threads.rs", include_str!("threads.rs"));

/// With `--preempt`, Eddy does not check the failure again in real time.
const SIMULATED: &str = "--simulate --preempt";

/// All clients must send a request, even after a stall. The longer load is free, because a request times out after 5 s.
const REAL_TIME: &str = "--time-limit 5";

/// A directory with a program, and with the wrapper script `node` that starts it.
struct Project {
    directory: TempDir,
    source: String,
}

/// What a failed test printed and stored.
struct Failure {
    output: String,
    /// The content of `stacks.json`, or `null`.
    stacks: Json,
}

impl Project {
    /// Returns `None`, and reports the test as skipped, if `tool` is missing or programs cannot be simulated.
    fn build(tool: &str, file: (&str, &str), build: &str, start: &str) -> Option<Project> {
        let directory = tempfile::tempdir().unwrap();
        let succeeds = |command: &str| {
            let mut shell = Command::new("sh");
            shell.args(["-c", command]).current_dir(directory.path());
            shell.output().unwrap().status.success()
        };
        if !succeeds(&format!("command -v {tool}")) || SupervisedHost::check_available().is_err() {
            skipped(&format!("{tool}, or ptrace on Linux"));
            return None;
        }
        let (name, source) = file;
        fs::write(directory.path().join(name), source).unwrap();
        assert!(succeeds(build), "{build}");
        // The `exit` keeps the shell from replacing itself with the program.
        let wrapper = directory.path().join("node");
        write_executable(&wrapper, format!("#!/bin/sh\n{start} \"$@\"\nexit\n"));
        Some(Project {
            directory,
            source: source.to_owned(),
        })
    }

    fn go(flags: &str) -> Option<Project> {
        let build = format!("go build {flags} -o program main.go");
        Project::build("go", GO, &build, "./program")
    }

    /// With `-S`, Python does not load our module, so only `faulthandler` answers.
    fn python() -> Option<Project> {
        Project::build("python3", PYTHON, "true", "python3 -S node.py")
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    fn test(&self, options: &str) -> Failure {
        let test = "test -w unique-ids --bin ./node --node-count 1 --concurrency 3 --rate 100 --time-limit 1 --seed 1";
        let output = isolated_eddy()
            .args(test.split(' ').chain(options.split_whitespace()))
            .current_dir(self.path())
            .output()
            .unwrap();
        assert!(!output.status.success());
        let stacks = fs::read(self.path().join("store/current/stacks.json"));
        Failure {
            output: String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
            stacks: stacks.map_or(Json::Null, |text| serde_json::from_slice(&text).unwrap()),
        }
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path().join("store/current").join(file)).unwrap()
    }

    /// Returns the number of the line whose comment has this word.
    fn line(&self, mark: &str) -> usize {
        let has_mark = |line: &str| {
            let comment = line.split_once(" // ").or(line.split_once(" # "));
            comment.is_some_and(|(_, comment)| comment.contains(mark))
        };
        self.source.lines().position(has_mark).unwrap() + 1
    }

    /// Asserts that the requests which wait for the lock come first, then its holder, and nothing else.
    fn assert_finds_the_lock(&self, failure: &Failure, calls: [&str; 2]) {
        let expected = json!([
            [true, "waits-for-lock", calls[0], self.line("waits")],
            [false, "waits", calls[1], self.line("holds")],
        ]);
        assert_eq!(failure.groups(), expected, "{}", failure.output);
    }
}

impl Failure {
    /// Returns for each group whether it has several threads, its state, its call and its first line.
    fn groups(&self) -> Json {
        let groups = self.stacks["nodes"][0]["groups"].as_array();
        let summary = |group: &Json| {
            let line = &group["frames"][0]["line"];
            json!([group["count"] != 1, group["state"], group["call"], line])
        };
        groups.into_iter().flatten().map(summary).collect()
    }

    fn assert_says_why(&self, reason: &str) {
        assert_eq!(self.groups(), json!([]));
        let line = format!("No stacks for n0: {reason}");
        assert!(self.output.contains(&line), "{}", self.output);
    }

    fn first_source_line(&self) -> &Json {
        &self.stacks["nodes"][0]["groups"][0]["frames"][0]["source"]
    }
}

#[test]
#[ignore = "needs Go and ptrace"]
fn goroutines_are_on_the_console_in_the_report_and_in_the_store_but_not_in_the_log() {
    let Some(project) = Project::go("") else {
        return;
    };
    let failure = project.test(SIMULATED);
    project.assert_finds_the_lock(&failure, ["Mutex.Lock", "chan receive"]);
    let row = "goroutines  Mutex.Lock    main.go:19  lock.Lock() // waits";
    assert!(failure.output.contains(row), "{}", failure.output);
    assert!(
        !failure.output.contains("No cause found"),
        "{}",
        failure.output
    );
    assert!(project.read("index.html").contains(row));
    assert!(project.read("stacks/n0.txt").contains("main.generate("));
    assert_eq!(project.read("node-logs/n0.log"), "");
    assert!(!project.read("results.json").contains("stack-trace"));
}

#[test]
#[ignore = "needs Go and ptrace"]
fn stripped_go_program_without_its_source_answers_in_real_time() {
    let Some(project) = Project::go("-ldflags=-s") else {
        return;
    };
    fs::remove_file(project.path().join(GO.0)).unwrap();
    let failure = project.test(REAL_TIME);
    project.assert_finds_the_lock(&failure, ["Mutex.Lock", "chan receive"]);
    assert_eq!(*failure.first_source_line(), Json::Null);
    assert_eq!(project.read("node-logs/n0.log"), "");
}

#[test]
#[ignore = "needs Go and ptrace"]
fn program_that_handles_the_signal_gets_the_same_run_without_stacks() {
    let Some(project) = Project::go("") else {
        return;
    };
    let failure = project.test(&format!("{SIMULATED} -- deaf"));
    failure.assert_says_why("it printed none on SIGQUIT");
    let results: Json = serde_json::from_str(&project.read("results.json")).unwrap();
    assert_eq!(results["verdict"], "invalid");
}

#[test]
#[ignore = "needs ptrace"]
fn program_of_an_unknown_runtime_gets_no_signal() {
    let script = r#"trap 'touch signaled' QUIT ABRT
        read init
        echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'
        while read request; do :; done"#;
    let Some(project) = Project::build("sh", ("node.sh", script), "true", "sh node.sh") else {
        return;
    };
    project
        .test(SIMULATED)
        .assert_says_why("Eddy cannot ask this runtime");
    assert!(project.read("results.json").contains("unanswered-request"));
    assert!(!project.path().join("signaled").exists());
}

#[test]
#[ignore = "needs Python and ptrace"]
fn python_threads_are_listed() {
    let Some(project) = Project::python() else {
        return;
    };
    let failure = project.test(SIMULATED);
    project.assert_finds_the_lock(&failure, ["lock", "threading.wait"]);
    assert_eq!(failure.first_source_line(), "with lock:  # waits");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn oldest_of_more_than_100_python_threads_is_listed() {
    let source = PYTHON
        .1
        .replace("threading.Thread(", "for _ in range(10): threading.Thread(");
    let Some(project) = Project::build("python3", (PYTHON.0, &source), "true", "python3 node.py")
    else {
        return;
    };
    let failure = project.test(SIMULATED);
    project.assert_finds_the_lock(&failure, ["lock", "threading.wait"]);
    assert!(failure.stacks["nodes"][0]["groups"][0]["count"].as_u64() > Some(100));
}

#[test]
#[ignore = "needs Python and ptrace"]
fn python_starter_shows_its_pending_handlers_and_a_task_that_died() {
    let handlers = "
async def background():
    global lock, gossip
    lock, gossip = asyncio.Lock(), asyncio.create_task(fail())
async def fail():
    raise KeyError  # dies
async def handle(src, request):
    async with lock:  # waits
        await asyncio.Future()  # holds
asyncio.run(";
    let source = include_str!("../../../starters/python/node.py").replace("asyncio.run(", handlers);
    let Some(project) = Project::build("python3", ("node.py", &source), "true", "python3 node.py")
    else {
        return;
    };
    let expected = json!([
        [false, "crashed", "died of KeyError", project.line("dies")],
        [true, "waits-for-lock", "lock", project.line("waits")],
        [false, "waits", "await", project.line("holds")],
    ]);
    assert_eq!(project.test(SIMULATED).groups(), expected);
}

#[test]
#[ignore = "needs Node.js and ptrace"]
fn javascript_starter_shows_its_pending_handlers() {
    let handler = "
  if (globalThis.first) await globalThis.first; // follower
  await (globalThis.first = cx.sleep(1e9)); // leader
  switch (";
    let source = include_str!("../../../starters/javascript/node.js").replace("switch (", handler);
    let Some(project) = Project::build("node", ("node.js", &source), "true", "node node.js") else {
        return;
    };
    let expected = json!([
        [true, "waits", "await", project.line("follower")],
        [false, "waits", "Context.sleep", project.line("leader")],
    ]);
    assert_eq!(project.test(SIMULATED).groups(), expected);
}

#[test]
#[ignore = "needs gdb and ptrace"]
fn rust_threads_are_listed_in_simulation() {
    let Some(project) = Project::build("gdb", RUST, "rustc -g threads.rs", "./threads") else {
        return;
    };
    project.assert_finds_the_lock(&project.test(SIMULATED), ["mutex", "channel recv"]);
}

#[test]
#[ignore = "needs gdb and ptrace"]
fn running_rust_thread_comes_first_in_real_time() {
    let Some(project) = Project::build("gdb", RUST, "rustc -g threads.rs", "exec ./threads") else {
        return;
    };
    let expected = json!([
        [false, "running", "running", project.line("spins")],
        [true, "waits-for-lock", "mutex", project.line("waits")],
    ]);
    assert_eq!(
        project.test(&format!("{REAL_TIME} -- spin")).groups(),
        expected
    );
}

#[test]
#[ignore = "needs Java and ptrace"]
fn java_threads_are_listed() {
    let start = "java -cp . Node";
    let Some(project) = Project::build("javac", JAVA, "javac Node.java", start) else {
        return;
    };
    let failure = project.test(SIMULATED);
    let calls = ["synchronized", "Semaphore.acquireUninterruptibly"];
    project.assert_finds_the_lock(&failure, calls);
    assert!(failure.first_source_line().is_string());
}

#[test]
#[ignore = "needs Python and ptrace"]
fn endless_loop_is_shown_with_its_line_its_message_and_a_replay() {
    let Some(project) = Project::python() else {
        return;
    };
    let failure = project.test(&format!("{SIMULATED} -- spin"));
    assert_eq!(
        failure.groups()[0],
        json!([false, "running", "running", project.line("spins")])
    );
    assert!(project.read("failure.txt").contains(r#""type":"generate""#));
    assert!(failure.output.contains("\nreplay: "), "{}", failure.output);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn requests_that_time_out_are_shown_while_they_wait_and_get_no_tuning_advice() {
    let source = r#"
import itertools, json, sys, threading, time
lock, ids = threading.Lock(), itertools.count()
def answer(message):
    with lock:  # waits
        number = next(ids)
        if number == 5:
            time.sleep(6)  # holds
        request = message["body"]
        body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        if number > 0:
            body["id"] = number
        print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
for line in sys.stdin:
    threading.Thread(target=answer, args=[json.loads(line)]).start()
"#;
    let Some(project) = Project::build("python3", ("node.py", source), "true", "python3 node.py")
    else {
        return;
    };
    let eddy = |command: &str| {
        let mut eddy = isolated_eddy();
        eddy.args(command.split(' ')).current_dir(project.path());
        let output = eddy.output().unwrap();
        assert!(output.status.success(), "{command}");
        String::from_utf8(output.stdout).unwrap()
    };
    let test = "test -w unique-ids --bin ./node --node-count 1 --concurrency 3 --rate 10 \
                --time-limit 9 --seed 1 --simulate";
    for output in [eddy(test), eddy("analyze store/latest")] {
        assert!(output.contains("timed out without any fault"), "{output}");
        for mark in ["waits", "holds"] {
            let location = format!("node.py:{}", project.line(mark));
            assert!(output.contains(&location), "{output}");
        }
    }
    assert!(eddy("traffic").contains("Fix this first"));
}

#[test]
#[ignore = "needs Go"]
fn deadlock_in_the_broadcast_lesson_fails_as_quoted() {
    let lesson = include_str!("../../../../challenges/broadcast/README.md");
    let (_, section) = lesson.split_once("### Waiting inside a lock").unwrap();
    let block = |language: &str| {
        code_blocks(section)
            .find(|block| block.info == language)
            .unwrap()
            .content
    };
    let starter = include_str!("../../../starters/go/node.go");
    let (head, _) = starter.split_once("func handle(").unwrap();
    let tail = &starter[starter.find("// background runs").unwrap()..];
    let source = format!("{head}{}\n{tail}", block("go"));
    let build = "go build -o program node.go";
    let Some(project) = Project::build("go", ("node.go", &source), build, "./program") else {
        return;
    };
    let test = "test 3b --bin ./program --node-count 2 --latency 100 --time-limit 3 --seeds 1";
    let output = isolated_eddy()
        .args(test.split(' '))
        .current_dir(project.path())
        .output()
        .unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    // The number of goroutines depends on the version of Go.
    for line in block("text").lines() {
        let line = line.trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit());
        assert!(output.contains(line), "{line}\n{output}");
    }
    assert!(
        output.contains("README.md#waiting-inside-a-lock"),
        "{output}"
    );
}
