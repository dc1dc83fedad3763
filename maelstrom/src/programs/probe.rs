//! Detects which of Fly.io's challenges a program implements. For each challenge, a *probe* sends the program a few
//! typical requests and checks the replies.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use eddy_harness::cluster::host::{scratch_directory, spawn};
use eddy_harness::seed::{ChaCha8Rng, Seed};
use eddy_harness::service::{self, Service, ServiceOptions};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The default time limit for a program to start and answer `init`. `eddy test` uses the same limit.
const INIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for a reply. In practice, this limit is reached only if the program ignores the request.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the challenges that the program implements, as numbers from 1 to 6.
///
/// # Errors
///
/// Returns an error if the program cannot be started or does not answer `init` within `init_timeout`.
#[expect(clippy::disallowed_methods, reason = "the program runs in real time")]
pub(super) fn implemented_challenges(
    program: &Path,
    init_timeout: Option<Duration>,
) -> Result<Vec<u8>> {
    let init_timeout = init_timeout.unwrap_or(INIT_TIMEOUT);
    let start_time = Instant::now();
    // Start the program once on its own, to measure its startup time.
    Node::start(program, init_timeout)?;
    let probes = probes();
    // The probes run concurrently and slow each other down, especially if the program runs on a JVM and the machine is
    // busy. To compensate, extend the timeouts by the measured startup time multiplied by the number of probes.
    let extra_time = start_time.elapsed() * probes.len() as u32;
    let run_probe = |probe| {
        let node = Node::start(program, init_timeout.saturating_add(extra_time))?;
        anyhow::Ok(passes_probe(node, probe, REPLY_TIMEOUT + extra_time))
    };
    // Many programs exit on an unknown request, so each challenge gets its own process.
    let outcomes = thread::scope(|scope| {
        probes
            .map(|probe| scope.spawn(move || run_probe(probe)))
            .map(|handle| handle.join().expect("a probe does not panic"))
    });
    let mut challenges = Vec::new();
    for (number, outcome) in (1..).zip(outcomes) {
        if outcome? {
            challenges.push(number);
        }
    }
    Ok(challenges)
}

/// The requests that show whether a program implements a challenge.
struct Probe {
    requests: Vec<Value>,
    /// The field that must be present in the reply to the last request.
    required_field: &'static str,
}

/// Returns the probes for challenges 1 to 6.
fn probes() -> [Probe; 6] {
    let probe = |required_field, requests| Probe {
        requests,
        required_field,
    };
    let topology = json!({"type": "topology", "topology": {"n0": []}});
    let read = || json!({"type": "read"});
    [
        probe("echo", vec![json!({"type": "echo", "echo": "hello"})]),
        probe("id", vec![json!({"type": "generate"})]),
        probe(
            "messages",
            vec![topology, json!({"type": "broadcast", "message": 1}), read()],
        ),
        probe("value", vec![json!({"type": "add", "delta": 1}), read()]),
        probe(
            "offset",
            vec![json!({"type": "send", "key": "1", "msg": 1})],
        ),
        probe("txn", vec![json!({"type": "txn", "txn": [["w", 1, 1]]})]),
    ]
}

/// Returns whether a node answers all of a probe's requests as expected. `timeout` applies to each request.
fn passes_probe(mut node: Node, probe: Probe, timeout: Duration) -> bool {
    let mut reply = Value::Null;
    for (msg_id, request) in (2..).zip(probe.requests) {
        let expected_type = format!("{}_ok", request["type"].as_str().unwrap_or_default());
        node.send_request(msg_id, request);
        match node.receive(timeout, |message| message["body"]["in_reply_to"] == msg_id) {
            Some(message) if message["body"]["type"] == expected_type => reply = message,
            _ => return false,
        }
    }
    reply["body"].get(probe.required_field).is_some()
}

/// A running program. Dropping it kills the program and its children.
struct Node {
    process: Child,
    messages: mpsc::Receiver<Value>,
    /// Lines for the program's stdin. A separate thread writes them, so a program that stops reading cannot block the
    /// probe.
    input: mpsc::Sender<String>,
    services: Vec<(&'static str, Box<dyn Service>)>,
    service_rng: ChaCha8Rng,
    _directory: TempDir,
}

impl Node {
    /// Starts the program as the only node of a cluster, and waits until the node has answered `init`.
    fn start(program: &Path, init_timeout: Duration) -> Result<Node> {
        let directory = scratch_directory()?;
        let mut process = spawn(
            Command::new(std::path::absolute(program)?)
                .current_dir(directory.path())
                .env("EDDY_DATA_DIR", directory.path())
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::null())
                .process_group(0),
        )
        .context("cannot run")?;
        let stdout = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let (sender, messages) = mpsc::sync_channel(0);
        thread::spawn(move || {
            stdout
                .lines()
                .map_while(Result::ok)
                .filter_map(|line| serde_json::from_str(&line).ok())
                .try_for_each(|message| sender.send(message))
        });
        let mut stdin = process.stdin.take().expect("stdin is piped");
        let (input, lines) = mpsc::channel::<String>();
        thread::spawn(move || {
            lines
                .iter()
                .try_for_each(|line| stdin.write_all(line.as_bytes()))
        });
        let mut node = Node {
            process,
            messages,
            input,
            services: service::all(ServiceOptions::default()),
            service_rng: Seed(0).stream("services"),
            _directory: directory,
        };
        node.send_request(
            1,
            json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]}),
        );
        node.receive(init_timeout, |message| message["body"]["type"] == "init_ok")
            .with_context(|| {
                format!("exited, or did not answer init within {init_timeout:?} (--init-timeout)")
            })?;
        Ok(node)
    }

    fn send_request(&mut self, msg_id: u64, mut body: Value) {
        body["msg_id"] = json!(msg_id);
        self.deliver("c1", &body);
    }

    fn deliver(&mut self, src: &str, body: &Value) {
        let message = json!({"id": 0, "src": src, "dest": "n0", "body": body});
        // Ignore the error. If the program has exited, the caller notices the missing reply.
        let _ = self.input.send(format!("{message}\n"));
    }

    /// Waits for a message to the client, and returns the first such message that satisfies `predicate`. Returns `None`
    /// if the program exits or the timeout expires. While waiting, this method delivers the messages that the node
    /// sends to itself or to Maelstrom's services, such as `lin-kv`.
    #[expect(clippy::disallowed_methods, reason = "the program runs in real time")]
    fn receive(&mut self, timeout: Duration, predicate: impl Fn(&Value) -> bool) -> Option<Value> {
        let deadline = Instant::now() + timeout;
        loop {
            let remaining = deadline.checked_duration_since(Instant::now())?;
            let message = self.messages.recv_timeout(remaining).ok()?;
            let dest = message["dest"].as_str().unwrap_or_default();
            let body = &message["body"];
            if let Some((_, service)) = self.services.iter_mut().find(|(name, _)| *name == dest) {
                if let Some(mut reply) = service.handle("n0", body, &mut self.service_rng) {
                    reply["in_reply_to"] = body["msg_id"].clone();
                    self.deliver(dest, &reply);
                }
            } else if dest == "n0" {
                self.deliver(dest, body);
            } else if predicate(&message) {
                return Some(message);
            }
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Ignore the errors, which can only mean that the program has already exited.
        let _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        let _ = self.process.wait();
    }
}
