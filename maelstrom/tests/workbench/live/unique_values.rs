//! Tests that the form and the generated load never write a value twice, and that the page follows a value.

use serde_json::json;

use super::cluster::{http_request, retry_until_ok};
use super::cluster_state::{give, load};
use super::page_state::{open_broadcast, send};
use super::{Browser, Cluster, misbehaving_node_path, write_executable};
use crate::processes::Eddy;

/// Writes the program `./node`, which passes its input through the shell command `filter` to the test node. The
/// filter can write messages to file descriptor 3.
pub(super) fn write_node(eddy: &Eddy, filter: &str) {
    let node = misbehaving_node_path();
    let script = format!("#!/bin/sh\nexec 3>&1\n{filter} | '{}'", node.display());
    write_executable(&eddy.path("node"), script);
}

#[test]
fn load_skips_and_form_refuses_the_values_of_other_clients() {
    let append = |value| json!({ "type": "txn", "txn": [["append", 0, value]] });
    let write = |value| json!({ "type": "txn", "txn": [["w", 0, value]] });
    let send = |value| json!({ "type": "send", "key": "0", "msg": value });
    let add = |value| json!({ "type": "add", "element": value });
    let order = |id| json!({ "type": "order", "order": id, "lines": [["p0", 1]] });
    // The load would write both values of each pair among its first operations.
    for (workload, [own, generated], own_text) in [
        (
            "txn-list-append --key-count 1 --max-txn-length 1",
            [1, 2].map(append),
            r#"["append",0,1]"#,
        ),
        (
            "txn-rw-register --key-count 1 --max-txn-length 1",
            [1, 2].map(write),
            r#"["w",0,1]"#,
        ),
        (
            "kafka --key-count 1",
            [1, 2].map(send),
            r#""key":"0","msg":1,"#,
        ),
        ("g-set", [1, 2].map(add), r#""element":1,"#),
        ("orders", ["o0", "o1"].map(order), r#"],"order":"o0""#),
    ] {
        let eddy = Eddy::new();
        write_node(&eddy, "tee input");
        let options = format!("-w {workload} --bin ./node --node-count 1 --rate 0 --seed 1");
        let cluster = Cluster::start(&eddy, &options);
        assert_eq!(cluster.post("nodes/n0", &own).0, 200, "{workload}");
        give(&cluster, json!({ "do": "traffic", "rate": 1000 }));
        cluster.wait_until("the load has passed both values", |state| {
            state["figures"]["operations"].as_u64() > Some(100)
        });
        for request in [&own, &generated] {
            let (status, response) = cluster.post("form/n0", request);
            let reason = response["error"].as_str().unwrap_or_default();
            assert!(
                status == 409 && reason.contains("already uses"),
                "{request}: {response}"
            );
        }
        let input = std::fs::read_to_string(eddy.path("input")).unwrap();
        assert_eq!(input.matches(own_text).count(), 1, "{own_text}: {input}");
        assert_eq!(cluster.post("nodes/n0", &own).0, 200, "the API may retry");
    }
}

#[test]
#[ignore = "needs a browser"]
fn form_refuses_a_value_of_the_generated_load() {
    for is_simulated in [false, true] {
        let eddy = Eddy::new();
        let Some((cluster, mut page)) = open_broadcast(&eddy, is_simulated) else {
            return;
        };
        if !is_simulated {
            retry_until_ok("the load has sent its first value", || {
                let (_, reply) = cluster.post("nodes", &json!({ "type": "read" }));
                (reply["messages"][0] == 0)
                    .then_some(())
                    .ok_or(reply.to_string())
            });
            let other = json!({ "type": "broadcast", "message": 4242 });
            assert_eq!(cluster.post("nodes", &other).0, 200);
            send(&mut page, "message", "4242", "already uses the value 4242");
        }
        send(&mut page, "message", "0", "already uses the value 0");
        send(&mut page, "message", "4243", "broadcast_ok");
        assert_eq!(page.take_errors(), [""; 0]);
    }
}

#[test]
#[ignore = "needs a browser"]
fn only_a_message_that_carries_a_value_is_labeled_with_it() {
    let Some(mut page) = Browser::open() else {
        return;
    };
    let eddy = Eddy::new();
    write_node(
        &eddy,
        r#"while read -r line; do
            case $line in *'"broadcast"'*)
                echo '{"src":"n0","dest":"n1","body":{"type":"gossip","messages":[142,420],"round":42}}' >&3
                echo '{"src":"n0","dest":"n1","body":{"type":"gossip","messages":[7,42]}}' >&3
            esac
            echo "$line"
        done"#,
    );
    let cluster = Cluster::start(&eddy, "-w broadcast --bin ./node --node-count 2 --rate 0");
    // The messages between the nodes then stay in flight.
    give(&cluster, json!({ "do": "pace", "pace": 0 }));
    load(&mut page, &cluster);
    page.wait_until(
        "the page follows the run",
        "!document.querySelector('#step').disabled",
    );
    page.choose("#ask [name=node]", "n0");
    send(&mut page, "message", "42", "broadcast_ok");
    page.wait_until(
        "only the second message has the label",
        "[...document.querySelectorAll('.dot')].map((dot) => dot.textContent).join() === ',42'",
    );
    assert_eq!(page.take_errors(), [""; 0]);
}

#[test]
fn form_refuses_a_used_number_in_another_notation() {
    let eddy = Eddy::new();
    let cluster = Cluster::start(&eddy, "-w broadcast --bin NODE --node-count 1 --rate 0");
    for (value, expected_status) in [
        ("500", 200),
        ("500.0", 409),
        ("5e2", 409),
        ("500.5", 200),
        (r#""500""#, 200),
        (r#"[{"a":-0.0}]"#, 200),
        (r#"[{"a":0}]"#, 409),
    ] {
        let body = format!(r#"{{"type":"broadcast","message":{value}}}"#);
        let (status, response) = http_request(&cluster.base_url, "POST", "form/n0", &body, "");
        assert_eq!(status, expected_status, "{value}: {response}");
    }
}
