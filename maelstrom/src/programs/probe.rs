//! Asks a program which challenges it implements, by sending it one request of each.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::Result;
use eddy_bench::host::Scratch;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};

/// How long a program may take to start and answer `init`. A JVM on a busy machine needs several seconds.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a program may take to react to a request. Only a program that ignores the request takes this long.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns whether a file mentions Maelstrom's protocol. No other file is run to find out what it is.
pub(super) fn mentions_protocol(file: &Path) -> bool {
    let bytes = fs::read(file).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    ["in_reply_to", "init_ok", "node_ids"]
        .iter()
        .any(|word| text.contains(word))
}

/// Returns the numbers of the challenges whose first request the program handles.
///
/// # Errors
///
/// The program cannot be started.
pub(super) fn implemented_challenges(program: &Path) -> Result<Vec<u8>> {
    let requests = [
        json!({"type": "echo", "echo": "hello"}),
        json!({"type": "generate"}),
        json!({"type": "broadcast", "message": 1}),
        json!({"type": "add", "delta": 1}),
        json!({"type": "send", "key": "1", "msg": 1}),
        json!({"type": "txn", "txn": [["w", 1, 1]]}),
    ];
    // Many programs exit on a request that they do not know, so each request gets a process of its own.
    let outcomes = thread::scope(|scope| {
        requests
            .map(|request| scope.spawn(move || handles(program, request)))
            .map(|probe| probe.join().expect("a probe does not panic"))
    });
    let mut implemented = Vec::new();
    for (number, outcome) in (1..).zip(outcomes) {
        if outcome? {
            implemented.push(number);
        }
    }
    Ok(implemented)
}

/// Returns whether a one-node cluster acknowledges the request, or turns to a service to handle it.
fn handles(program: &Path, request: Value) -> Result<bool> {
    let mut node = Node::start(program)?;
    node.send(
        1,
        json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]}),
    );
    let is_ready = node
        .receive(START_TIMEOUT, |message| message["body"]["in_reply_to"] == 1)
        .is_some();
    if !is_ready {
        return Ok(false);
    }
    let kind = request["type"].as_str().unwrap_or_default().to_owned();
    if kind == "broadcast" {
        node.send(2, json!({"type": "topology", "topology": {"n0": []}}));
        node.receive(REPLY_TIMEOUT, |message| message["body"]["in_reply_to"] == 2);
    }
    // A node that polls a service on a timer would otherwise seem to implement every challenge.
    let services: &[&str] = match &*kind {
        "add" => &["seq-kv"],
        "send" => &["lin-kv"],
        _ => &[],
    };
    node.send(3, request);
    let reaction = node.receive(REPLY_TIMEOUT, |message| {
        message["body"]["in_reply_to"] == 3
            || services.iter().any(|service| message["dest"] == *service)
    });
    Ok(reaction.is_some_and(|message| {
        message["dest"] != "c1" || message["body"]["type"] == format!("{kind}_ok")
    }))
}

/// A running program, which is killed with its children when this is dropped.
struct Node {
    process: Child,
    messages: mpsc::Receiver<Value>,
    _directory: Scratch,
}

impl Node {
    fn start(program: &Path) -> Result<Node> {
        let directory = Scratch::create()?;
        let mut process = Command::new(std::path::absolute(program)?)
            .current_dir(directory.path())
            .env("EDDY_DATA_DIR", directory.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        let stdout = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let (sender, messages) = mpsc::sync_channel(0);
        thread::spawn(move || {
            stdout
                .lines()
                .map_while(Result::ok)
                .filter_map(|line| serde_json::from_str(&line).ok())
                .try_for_each(|message| sender.send(message))
        });
        Ok(Node {
            process,
            messages,
            _directory: directory,
        })
    }

    fn send(&mut self, msg_id: u64, mut body: Value) {
        body["msg_id"] = json!(msg_id);
        let message = json!({"id": msg_id, "src": "c1", "dest": "n0", "body": body});
        let stdin = self.process.stdin.as_mut().expect("stdin is piped");
        // A program that has exited sends no reply, which is all that the caller needs to know.
        let _ = stdin.write_all(format!("{message}\n").as_bytes());
    }

    /// Returns the first wanted message; `None` if the program exits or the time passes before it sends one.
    #[allow(clippy::disallowed_methods, reason = "the program runs in real time")]
    fn receive(&self, timeout: Duration, is_wanted: impl Fn(&Value) -> bool) -> Option<Value> {
        let deadline = Instant::now() + timeout;
        std::iter::from_fn(|| {
            self.messages
                .recv_timeout(deadline.checked_duration_since(Instant::now())?)
                .ok()
        })
        .find(is_wanted)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Both calls fail only if the program has already ended.
        let _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        let _ = self.process.wait();
    }
}
