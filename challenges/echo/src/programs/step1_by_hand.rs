//! Step 1: a node written with `serde_json` alone.
//!
//! **Wrong** if a client sends a request other than `init` or `echo`: the node does not reply.

use std::io::{self, Write, stdin, stdout};

use serde_json::{Value, json};

/// Reads one request per line from stdin, and writes each reply to stdout.
///
/// # Errors
///
/// Returns an error if a line is not JSON, or if reading stdin or writing stdout fails.
pub fn run() -> io::Result<()> {
    for line in stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        if let Some(reply) = reply(&request) {
            writeln!(stdout(), "{reply}")?;
        }
    }
    Ok(())
}

/// Returns the reply to a request, or `None` if the request's type is unknown.
fn reply(request: &Value) -> Option<Value> {
    let body = &request["body"];
    let mut reply = match body["type"].as_str()? {
        "init" => json!({ "type": "init_ok" }),
        "echo" => json!({ "type": "echo_ok", "echo": body["echo"] }),
        _ => return None,
    };
    reply["in_reply_to"] = body["msg_id"].clone();
    Some(json!({ "src": request["dest"], "dest": request["src"], "body": reply }))
}
