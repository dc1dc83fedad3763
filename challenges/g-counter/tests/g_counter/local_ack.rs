//! Tests `--ack local`, with which a node acknowledges an add once its journal has it.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use eddy_harness::nemesis::{Fault, Kill, Partition};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, for_each_seed, ms, secs};
use g_counter::{Ack, Options, Strategy};
use glomers::{AnyNode, Context, Disks, Result, TestNode};
use serde_json::{Value, json};
use test_support::claims::{Step, crashes};
use test_support::durability::{read_files, without_disk};

use crate::claims::challenge;
use crate::reads::assert_reads_are_fresh;
use crate::{counter, load, print_metrics};

fn make_node(cx: &Context) -> Result<AnyNode> {
    Strategy::Hardened.node(cx, Options::for_ack(Ack::Local))
}

#[test]
fn challenge_4_takes_few_messages_and_has_fresh_reads() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::Local))
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        print_metrics(&run);
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 0.36, "{}", run.messages_per_op());
        let lag = run.connected_latency(1.0);
        assert!(lag <= ms(1300), "{lag:?}");
        assert_reads_are_fresh(&run, ms(1300));
    });
}

/// At this rate, a refresh is often overdue when a read arrives.
#[test]
fn rare_reads_are_as_fresh_as_frequent_ones() {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, counter(Ack::Local))
            .run(load().rate(10.0).time_limit(secs(60)));
        run.assert_valid();
        assert_reads_are_fresh(&run, ms(1300));
    });
}

/// The syncs are so slow that many kills interrupt one.
#[test]
fn acknowledged_adds_survive_kills_that_tear_a_write() {
    let torn_count = AtomicU64::new(0);
    for_each_seed(|seed| {
        let disks = Disks::new(ms(50));
        let run = Simulation::new(seed)
            .nodes(3, disks.clone().give_to(make_node))
            .latency(Latency::exponential(ms(20)))
            .nemesis(Kill::one().every(ms(300)))
            .run(load().concurrency(30));
        run.assert_valid();
        torn_count.fetch_add(disks.losses().torn, Ordering::Relaxed);
    });
    assert!(torn_count.into_inner() > 0, "no kill tore a write");
}

#[test]
#[ignore = "slow"]
fn acknowledged_adds_survive_the_crash_of_all_five_nodes() {
    let mut challenge = challenge();
    challenge.steps.push(Step::new("local", make_node));
    crashes::assert_survives(&challenge.solution("local"), 5, 5);
}

#[test]
#[ignore = "slow"]
fn mutant_that_replies_before_it_writes_is_caught() {
    crashes::assert_catches_reply_before_write(&challenge(), make_node);
}

/// Plays seq-kv, whose only value is `share`, for two seconds.
fn serve(node: &mut TestNode, share: &mut Value) {
    for _ in 0..20 {
        node.run_for(ms(100));
        while let Some(request) = node.next_body() {
            let mut reply = if request["type"] == "read" {
                json!({"type": "read_ok", "value": share})
            } else if share.is_null() || *share == request["from"] {
                *share = request["to"].clone();
                json!({"type": "cas_ok"})
            } else {
                json!({"type": "error", "code": 22})
            };
            reply["in_reply_to"] = request["msg_id"].clone();
            node.send("seq-kv", reply);
        }
    }
}

/// Adds an amount, and drops the node's requests to seq-kv until the acknowledgement.
fn add(node: &mut TestNode, delta: u64) {
    node.send("c1", json!({"type": "add", "msg_id": 1, "delta": delta}));
    node.run_for(ms(1));
    let replies = Vec::from_iter(std::iter::from_fn(|| node.next_body()));
    assert!(replies.iter().any(|reply| reply["type"] == "add_ok"));
}

/// The journal starts empty beside an existing share, as it does after the loss of a disk or a change of `--ack`.
#[test]
fn each_add_counts_once_wherever_a_crash_comes() {
    let mut share = json!({"version": 7, "total": 100});
    let mut node = TestNode::start(make_node);
    // The node does not know its share yet.
    for delta in [1, 2] {
        add(&mut node, delta);
        node.restart();
    }
    serve(&mut node, &mut share);
    assert_eq!(share["total"], 103);

    // seq-kv has all adds, and then all but one.
    node.restart();
    serve(&mut node, &mut share);
    add(&mut node, 4);
    node.restart();
    add(&mut node, 8);
    serve(&mut node, &mut share);
    assert_eq!(share["total"], 115);
}

#[test]
fn lost_disk_costs_only_the_adds_that_seq_kv_lacks() {
    let mut share = Value::Null;
    let mut node = TestNode::start(|cx| make_node(without_disk(cx)));
    add(&mut node, 1);
    serve(&mut node, &mut share);
    add(&mut node, 2);
    node.restart();
    add(&mut node, 4);
    serve(&mut node, &mut share);
    assert_eq!(share["total"], 5);
}

/// The directory holds adds of 2 and 3, which seq-kv has never seen.
#[test]
fn directory_of_the_first_format_opens() {
    let dir = tempfile::tempdir().unwrap();
    let node_dir = dir.path().join("n0");
    fs::create_dir(&node_dir).unwrap();
    for (name, bytes) in read_files(Path::new("tests/data-0.4.0/n0")) {
        fs::write(node_dir.join(name), bytes).unwrap();
    }
    let data_dir = dir.path().to_owned();
    let mut node = TestNode::start(move |cx| {
        cx.set_data_dir(&data_dir);
        make_node(cx)
    });
    let mut share = Value::Null;
    serve(&mut node, &mut share);
    assert_eq!(share["total"], 5);
}
