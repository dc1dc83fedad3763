//! Tests how a node reacts to a *foreign value*: a value that another program has written to one of the counter's keys
//! in seq-kv, Maelstrom's key-value service.

use std::time::Duration;

use g_counter::{Options, Strategy};
use glomers::{Context, Link, Seams};
use serde_json::{Value, json};
use tokio::runtime::Builder;
use tokio::time::timeout;

/// Starts node n0 and sends it `request`. The node talks to a fake seq-kv in which `key` holds the string `"foreign"`.
/// Returns `Ok` with the node's reply, or `Err` with the error message if the node exits.
fn run_with_foreign_value(strategy: Strategy, key: &str, request: Value) -> Result<Value, String> {
    let (link, to_node, mut from_node) = Link::in_memory();
    let send = |src: &str, body: Value| {
        let message = json!({"src": src, "dest": "n0", "body": body});
        to_node.send(message.to_string().into()).unwrap();
    };
    let init = json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0", "n1"]});
    send("c0", init);
    send("c1", request);
    let fake_seq_kv = async {
        while let Some(line) = from_node.recv().await {
            let message: Value = serde_json::from_str(&line).unwrap();
            let body = &message["body"];
            if message["dest"] == "c1" {
                return body.clone();
            }
            if message["dest"] == "seq-kv" {
                // Error code 20 means "key does not exist". Code 22 means "precondition failed".
                let mut reply = match (body["type"].as_str().unwrap(), body["key"] == key) {
                    ("read", true) => json!({"type": "read_ok", "value": "foreign"}),
                    ("read", false) => json!({"type": "error", "code": 20}),
                    ("cas", true) => json!({"type": "error", "code": 22}),
                    (other, _) => json!({"type": format!("{other}_ok")}),
                };
                reply["in_reply_to"] = body["msg_id"].clone();
                send("seq-kv", reply);
            }
        }
        std::future::pending().await
    };
    // `Seams` supplies the node's clock, random seed and log.
    let node = glomers::serve(link, Seams::simulated(1), move |cx: &Context| {
        strategy.node(cx, Options::default())
    });
    let reply_or_error = async {
        tokio::select! {
            biased;
            exit_result = node => Err(exit_result.unwrap_err().to_string()),
            reply = fake_seq_kv => Ok(reply),
        }
    };
    Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build_local(Default::default())
        .unwrap()
        .block_on(async { timeout(Duration::from_mins(1), reply_or_error).await })
        .expect("the node neither replies nor stops")
}

#[test]
fn hardened_node_exits_and_reports_the_invalid_value() {
    for key in ["n0", "n1"] {
        let read = json!({"type": "read", "msg_id": 1});
        let error = run_with_foreign_value(Strategy::Hardened, key, read).unwrap_err();
        let expected = format!(r#"key "{key}" of seq-kv holds "foreign""#);
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn simple_strategy_rejects_the_add() {
    let add = json!({"type": "add", "msg_id": 1, "delta": 1});
    let reply = run_with_foreign_value(Strategy::Simple, "n0", add).unwrap();
    assert_eq!(reply["type"], "error");
    assert!(
        reply["text"]
            .as_str()
            .unwrap()
            .contains("unexpected reply from seq-kv"),
        "{reply}"
    );
}
