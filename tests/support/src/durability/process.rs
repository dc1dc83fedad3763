//! Runs a node's binary as the only node of a cluster, and plays its client and lin-kv.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::rc::Rc;

use eddy_harness::tools::time_limit::TimeLimit;
use serde_json::{Value, json};

/// The lin-kv service of one test. Clones share its state, so that it outlives a process.
#[derive(Clone, Default)]
pub struct LinKv(Rc<RefCell<Store>>);

#[derive(Default)]
struct Store {
    values: BTreeMap<String, Value>,
    request_count: usize,
}

impl LinKv {
    /// Returns how many requests the service has answered.
    pub fn request_count(&self) -> usize {
        self.0.borrow().request_count
    }

    /// Answers a read, or a compare-and-set that may create its key.
    fn answer(&self, request: &Value) -> Value {
        let store = &mut *self.0.borrow_mut();
        store.request_count += 1;
        let key = request["key"].to_string();
        let mut reply = match store.values.get(&key) {
            Some(value) if request["type"] == "read" => json!({"type": "read_ok", "value": value}),
            None if request["type"] == "read" => json!({"type": "error", "code": 20}),
            Some(value) if *value != request["from"] => json!({"type": "error", "code": 22}),
            _ => {
                store.values.insert(key, request["to"].clone());
                json!({"type": "cas_ok"})
            }
        };
        reply["in_reply_to"] = request["msg_id"].clone();
        reply
    }
}

/// Pipes `init` and `requests` into a program, and returns its replies to those requests, in their order.
pub fn replies_to_pipe(mut command: Command, requests: &[Value]) -> Vec<Value> {
    let (reader, mut writer) = std::io::pipe().expect("a pipe");
    let init = json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]});
    for (msg_id, body) in [&init].into_iter().chain(requests).enumerate() {
        let mut message = json!({"src": "c1", "dest": "n0", "body": body});
        message["body"]["msg_id"] = json!(msg_id);
        writeln!(writer, "{message}").expect("the pipe has room");
    }
    drop(writer);
    let output = command.stdin(reader).output().expect("the program starts");
    assert!(output.status.success(), "{output:?}");
    let mut replies: Vec<Value> = serde_json::Deserializer::from_slice(&output.stdout)
        .into_iter::<Value>()
        .map(|message| message.expect("the output is JSON")["body"].take())
        .filter(|body| body["in_reply_to"].is_u64())
        .collect();
    replies.sort_by_key(|reply| reply["in_reply_to"].as_u64());
    assert_eq!(replies.remove(0)["type"], "init_ok");
    replies
}

/// The process of node `n0`. Dropping it sends SIGKILL.
pub struct Process {
    child: Child,
    output: Lines<BufReader<ChildStdout>>,
    lin_kv: LinKv,
    /// Kills the process if it hangs.
    _time_limit: TimeLimit,
}

impl Process {
    /// Starts a process without `EDDY_DATA_DIR`, unless `command` sets it, and initializes the node.
    ///
    /// # Errors
    ///
    /// Returns the error text if the node replies to `init` with an error.
    pub fn start(mut command: Command, lin_kv: LinKv) -> Result<Self, String> {
        if command.get_envs().all(|(name, _)| name != "EDDY_DATA_DIR") {
            command.env_remove("EDDY_DATA_DIR");
        }
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the program starts");
        let mut process = Self {
            output: BufReader::new(child.stdout.take().expect("a pipe")).lines(),
            lin_kv,
            _time_limit: TimeLimit::of(&child),
            child,
        };
        let init = json!({"type": "init", "node_id": "n0", "node_ids": ["n0"]});
        let reply = process.call(init).expect("the node answers init");
        match reply["text"].as_str() {
            Some(error) => Err(error.to_owned()),
            None => Ok(process),
        }
    }

    /// Sends a client's request.
    pub fn send(&mut self, mut request: Value) {
        request["msg_id"] = json!(1);
        self.write("c1", &request);
    }

    /// Returns the body of the next reply to a client, or `None` if the process has exited. Serves lin-kv meanwhile.
    pub fn next_reply(&mut self) -> Option<Value> {
        loop {
            let line = self.output.next()?.expect("the output is UTF-8");
            let mut message: Value = serde_json::from_str(&line).expect("the output is JSON");
            if message["dest"] != "lin-kv" {
                return Some(message["body"].take());
            }
            let reply = self.lin_kv.answer(&message["body"]);
            self.write("lin-kv", &reply);
        }
    }

    /// Sends a client's request, and returns the [next reply](Self::next_reply).
    pub fn call(&mut self, request: Value) -> Option<Value> {
        self.send(request);
        self.next_reply()
    }

    /// Ends the input of a process, waits until it exits, and returns its exit code and its log.
    pub fn wait_for_exit(mut self) -> (Option<i32>, String) {
        drop(self.child.stdin.take());
        let stderr = self.child.stderr.take().expect("a pipe");
        let log = std::io::read_to_string(stderr).expect("the log is UTF-8");
        (self.child.wait().expect("the process exits").code(), log)
    }

    fn write(&mut self, src: &str, body: &Value) {
        let line = format!("{}\n", json!({"src": src, "dest": "n0", "body": body}));
        let input = self.child.stdin.as_mut().expect("a pipe");
        input.write_all(line.as_bytes()).expect("the node runs");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Both calls may fail if the process has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
