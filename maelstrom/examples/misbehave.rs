//! A node that misbehaves on purpose, to show how Eddy (the test harness) reacts. The first command-line argument
//! selects the misbehavior.
//!
//! ```sh
//! cargo build -p eddy --examples
//! cargo run -p eddy -- test -w echo --bin target/debug/examples/misbehave -- garbage
//! ```
//!
//! The node implements Maelstrom's protocol directly, as a node in another language would. It does not use the
//! `glomers` library.
#![allow(clippy::print_stdout, reason = "nodes send messages on stdout")]

use std::io::{BufRead, Write};

use serde_json::{Value, json};

/// The list of valid arguments, which is printed if the argument is unknown. The argument `nothing` makes the node
/// behave correctly.
const MISBEHAVIORS: &str = "\
    nothing, exit (after five requests), garbage (a line that is not a message before every fifth \
    answer), stranger (a message to an unknown node before every fifth answer), extra (an extra field in \
    every answer), deny (every request, with error 11), mute (answers only init), forget \
    (every seventh value of a broadcast)";

fn main() {
    let misbehavior = std::env::args()
        .nth(1)
        .unwrap_or_else(|| "nothing".to_owned());
    eprintln!("pid {}", std::process::id());
    let mut node = Node {
        misbehavior,
        id: String::new(),
        request_count: 0,
        values: Vec::new(),
    };
    for line in std::io::stdin().lock().lines() {
        let Ok(line) = line else { break };
        match serde_json::from_str(&line) {
            Ok(message) => node.handle(&message),
            Err(error) => eprintln!("{line} is not a message: {error}"),
        }
    }
}

struct Node {
    misbehavior: String,
    id: String,
    request_count: u64,
    values: Vec<Value>,
}

impl Node {
    fn handle(&mut self, message: &Value) {
        let body = &message["body"];
        if body["type"] == "init" {
            self.id = body["node_id"].as_str().unwrap_or_default().to_owned();
            self.send(
                &message["src"],
                json!({ "type": "init_ok", "in_reply_to": body["msg_id"] }),
            );
            return;
        }
        self.request_count += 1;
        let is_fifth_request = self.request_count.is_multiple_of(5);
        match self.misbehavior.as_str() {
            "nothing" | "forget" | "extra" | "deny" => {}
            "exit" if is_fifth_request => std::process::exit(0),
            "garbage" if is_fifth_request => println!("this is no message"),
            "stranger" if is_fifth_request => self.send(&json!("n99"), json!({ "type": "hello" })),
            "mute" => return,
            "exit" | "garbage" | "stranger" => {}
            other => panic!("unknown misbehavior {other}; the choices are {MISBEHAVIORS}"),
        }
        let mut reply = self.build_reply(body);
        reply["in_reply_to"] = body["msg_id"].clone();
        if self.misbehavior == "extra" {
            reply["surprise"] = json!(true);
        }
        self.send(&message["src"], reply);
    }

    fn build_reply(&mut self, body: &Value) -> Value {
        if self.misbehavior == "deny" {
            return json!({ "type": "error", "code": 11, "text": "not today" });
        }
        match body["type"].as_str() {
            Some("echo") => json!({ "type": "echo_ok", "echo": body["echo"] }),
            Some("topology") => json!({ "type": "topology_ok" }),
            Some("broadcast") => {
                let is_forgotten = self.misbehavior == "forget"
                    && body["message"].as_u64().is_some_and(|value| value % 7 == 3);
                if !is_forgotten {
                    self.values.push(body["message"].clone());
                }
                json!({ "type": "broadcast_ok" })
            }
            Some("read") => json!({ "type": "read_ok", "messages": self.values }),
            _ => json!({ "type": "error", "code": 10, "text": format!("what is {body}?") }),
        }
    }

    fn send(&self, dest: &Value, body: Value) {
        println!("{}", json!({ "src": self.id, "dest": dest, "body": body }));
        let _ = std::io::stdout().flush();
    }
}
