//! Uses small synthetic runs to test the traffic statistics and the advice that is derived from them.
//!
//! Each workload has a lesson that develops a solution in named *steps*. The advice recommends one of those steps. For
//! the broadcast workload, the advice can be:
//!
//! - `retry`: retry a message until it is acknowledged.
//! - `star`: use a star topology.
//! - `batches`: send several values in one message.
//! - `hardened`: piggyback acknowledgments on the next round of messages.
//! - `timed`: time the batches so that a value waits at only one node.

use std::collections::{BTreeSet, VecDeque};

use serde_json::{Value as Json, json};

use super::*;
use eddy_harness::check::set_full::Connectivity;
use eddy_harness::workload::Workloads;
use std::time::Duration;

/// The network latency between two nodes.
const HOP_MS: i64 = 100;
const VALUE_COUNT: i64 = 40;

/// Builds the message log of a synthetic run.
#[derive(Default)]
struct LogBuilder {
    lines: Vec<String>,
    last_id: u64,
}

impl LogBuilder {
    /// Logs a message and returns its `msg_id`. The message arrives after `latency_ms`, or is dropped if that is
    /// `None`.
    fn send(
        &mut self,
        at_ms: i64,
        endpoints: [&str; 2],
        mut body: Json,
        latency_ms: Option<i64>,
    ) -> u64 {
        self.last_id += 1;
        let id = self.last_id;
        body["msg_id"] = json!(id);
        let send_record = json!([at_ms * 1000, id, endpoints[0], endpoints[1], null, body]);
        let outcome_record = match latency_ms {
            Some(latency_ms) => json!([(at_ms + latency_ms) * 1000, id]),
            None => json!([at_ms * 1000, id, "partitioned"]),
        };
        self.lines
            .extend([send_record, outcome_record].map(|line| format!("{line}\n")));
        id
    }

    /// Logs a request and its reply.
    fn call(&mut self, at_ms: i64, [src, dest]: [&str; 2], body: Json) {
        let id = self.send(at_ms, [src, dest], body, Some(HOP_MS));
        let reply = json!({ "type": "thanks", "in_reply_to": id });
        self.send(at_ms + HOP_MS, [dest, src], reply, Some(HOP_MS));
    }

    /// Logs a client's request to broadcast `value`.
    fn broadcast(&mut self, at_ms: i64, node: &str, value: i64) {
        let body = json!({ "type": "broadcast", "message": value });
        self.send(at_ms, ["c1", node], body, Some(0));
    }

    /// Logs a node's reply to a client's read.
    fn read_ok(&mut self, at_ms: i64, node: &str, values: impl Iterator<Item = i64>) {
        let body = json!({ "type": "read_ok", "messages": values.collect::<Vec<_>>() });
        self.send(at_ms, [node, "c1"], body, Some(0));
    }

    fn traffic(&self, workload: &str) -> Traffic {
        let table = MessageTable::read(self.lines.concat().as_bytes()).unwrap();
        Traffic::of(
            &table,
            Workloads::default().decoder(workload),
            VALUE_COUNT as usize,
            &PathHints::default(),
        )
    }
}

/// Simulates flooding. Every 20 ms, a client sends a value to n0. When a node receives a new value, it immediately
/// forwards the value to all of its neighbors except the sender. `body` builds the message body for a value.
fn simulate_flooding(links: &[(usize, usize)], body: impl Fn(i64) -> Json) -> LogBuilder {
    let mut log = LogBuilder::default();
    let name = |node: usize| format!("n{node}");
    for value in 0..VALUE_COUNT {
        log.broadcast(20 * value, "n0", value);
        let mut reached_nodes = BTreeSet::from([0]);
        let mut senders = VecDeque::from([(0, 0, 20 * value)]);
        while let Some((node, parent, at_ms)) = senders.pop_front() {
            let directed_links = links.iter().flat_map(|&(a, b)| [(a, b), (b, a)]);
            for (_, next) in directed_links.filter(|&(a, b)| a == node && b != parent) {
                log.call(at_ms, [&name(node), &name(next)], body(value));
                if reached_nodes.insert(next) {
                    senders.push_back((next, node, at_ms + HOP_MS));
                }
            }
        }
    }
    for &(_, node) in links {
        log.read_ok(9000, &name(node), 0..VALUE_COUNT);
    }
    log
}

fn gossip_body(value: i64) -> Json {
    json!({ "type": "gossip", "value": value, "epoch": 0 })
}

fn advised_step(traffic: &Traffic, max_latency_ms: Option<f64>) -> Option<&'static str> {
    advise(traffic, "broadcast", max_latency_ms).map(|advice| advice.step)
}

const LINE_TOPOLOGY: [(usize, usize); 3] = [(0, 1), (1, 2), (2, 3)];

#[test]
fn mesh_flooding_gets_star_advice() {
    let mesh = [(0, 1), (0, 2), (0, 3), (1, 2), (1, 3), (2, 3)];
    let traffic = simulate_flooding(&mesh, gossip_body).traffic("broadcast");
    // For each of the 40 values, n0 sends 3 messages, and each receiver forwards the value to the 2 other receivers.
    // That makes 9 deliveries per value, of which 6 are duplicates. Each delivery gets a reply.
    assert_eq!((traffic.messages, traffic.replies), (720, 360));
    let stats = traffic.values.as_ref().unwrap();
    assert_eq!(
        (stats.deliveries, stats.duplicates, stats.resent),
        (360, 240, 0)
    );
    assert_eq!(advised_step(&traffic, None), Some("star"));
}

#[test]
fn line_topology_gets_batching_or_star_advice_depending_on_latency_limit() {
    let traffic = simulate_flooding(&LINE_TOPOLOGY, gossip_body).traffic("broadcast");
    let path = traffic.values.as_ref().unwrap().slowest.as_ref().unwrap();
    assert_eq!(
        (path.hops.len(), path.network_ms(), path.waiting_ms()),
        (3, 300.0, 0.0)
    );
    assert_eq!(traffic.busiest.as_ref().unwrap().node, "n1");
    assert_eq!(advised_step(&traffic, Some(600.0)), Some("batches"));
    assert_eq!(advised_step(&traffic, Some(250.0)), Some("star"));
}

#[test]
fn values_are_traced_in_any_json_structure() {
    let encodings: [fn(i64) -> Json; 4] = [
        |value| json!({ "set": { value.to_string(): true } }),
        |value| json!({ "by": { "n0": [value as f64] } }),
        |value| json!({ "entries": [[value / 7, value]] }),
        |value| json!({ "value": value, "seen": (value - 3).max(0), "clock": [value / 9, 0] }),
    ];
    for encoding in encodings {
        let traffic = simulate_flooding(&LINE_TOPOLOGY, encoding).traffic("broadcast");
        let stats = traffic.values.unwrap();
        let counts = (stats.deliveries, stats.duplicates + stats.resent);
        // Each of the 40 values crosses each of the 3 links once.
        assert_eq!(counts, (120, 0), "{}", encoding(8));
    }
}

#[test]
fn values_in_a_custom_encoding_are_untraceable() {
    let traffic = simulate_flooding(
        &LINE_TOPOLOGY,
        |value| json!({ "bits": format!("x{value}"), "round": value / 2 }),
    )
    .traffic("broadcast");
    assert_eq!(traffic.untraceable, Some(Untraceable::NotInMessages));
    assert!(traffic.values.is_none());
}

/// Simulates batching. Every 20 ms, a client sends a value to n1. The values travel in batches from n1 through n0 to
/// n2. `first_value` maps the index of a batch to the first value in that batch.
fn simulate_batches(first_value: impl Fn(i64) -> i64, is_acknowledged: bool) -> Traffic {
    let mut log = LogBuilder::default();
    for batch in 0..VALUE_COUNT / 10 {
        let end = 10 * batch + 10;
        for value in end - 10..end {
            log.broadcast(20 * value, "n1", value);
        }
        let body =
            json!({ "type": "batch", "values": (first_value(batch)..end).collect::<Vec<_>>() });
        for (at_ms, endpoints) in [(20 * end, ["n1", "n0"]), (20 * end + 250, ["n0", "n2"])] {
            if is_acknowledged {
                log.call(at_ms, endpoints, body.clone());
            } else {
                log.send(at_ms, endpoints, body.clone(), Some(HOP_MS));
            }
        }
    }
    log.read_ok(9000, "n2", 0..VALUE_COUNT);
    log.traffic("broadcast")
}

#[test]
fn advice_for_batches_depends_on_whether_they_are_acknowledged() {
    let traffic = simulate_batches(|batch| 10 * batch, true);
    let stats = traffic.values.as_ref().unwrap();
    let path = stats.slowest.as_ref().unwrap();
    assert_eq!(stats.per_message(), 10.0);
    assert_eq!((path.network_ms(), path.waiting_ms()), (200.0, 350.0));
    assert_eq!(advised_step(&traffic, None), Some("hardened"));
    assert_eq!(
        advised_step(&simulate_batches(|batch| 10 * batch, false), None),
        Some("timed")
    );
}

/// Every batch starts at value 0, and therefore repeats all earlier values. These repeats must not be mistaken for
/// retries.
#[test]
fn full_state_gossip_gets_no_retry_advice() {
    assert_eq!(
        advised_step(&simulate_batches(|_| 0, true), None),
        Some("hardened")
    );
    assert_eq!(
        advised_step(&simulate_batches(|_| 0, false), None),
        Some("timed")
    );
}

fn remark_kinds(traffic: &Traffic) -> Vec<RemarkKind> {
    let advice = advise(traffic, "broadcast", None);
    let remarks = remarks(traffic, advice.as_ref());
    remarks.iter().map(|remark| remark.kind).collect()
}

#[test]
fn values_in_consecutive_batches_get_a_remark() {
    let twice = simulate_batches(|batch| (10 * batch - 10).max(0), false);
    assert_eq!(remark_kinds(&twice), [RemarkKind::ResentValues]);
    // 30 of the 70 values on each link are resent, and every batch also has new ones.
    let finding = &remarks(&twice, None)[0].finding;
    assert!(
        finding.starts_with("43% of the values") && finding.contains(" 0% of the messages"),
        "{finding}"
    );
    assert_eq!(
        remark_kinds(&simulate_batches(|batch| 10 * batch, false)),
        []
    );
}

/// Simulates a node n1 that gets a batch of one value every 200 ms. A read arrives `delay_ms` after each batch, or just
/// before it if that is `None`. The read lacks the latest `hidden` values.
fn simulate_reads(delay_ms: Option<i64>, hidden: i64) -> Traffic {
    let mut log = LogBuilder::default();
    for value in 0..VALUE_COUNT {
        let at_ms = 200 * value;
        let read = |log: &mut LogBuilder, delay_ms: i64| {
            let id = log.send(
                at_ms + 50,
                ["c2", "n1"],
                json!({ "type": "read" }),
                Some(50 + delay_ms),
            );
            let values = Vec::from_iter(0..=value - hidden);
            let reply = json!({ "type": "read_ok", "in_reply_to": id, "messages": values });
            log.send(at_ms + HOP_MS + delay_ms, ["n1", "c2"], reply, Some(0));
        };
        log.broadcast(at_ms, "n0", value);
        if delay_ms.is_none() {
            read(&mut log, 0);
        }
        log.send(at_ms, ["n0", "n1"], gossip_body(value), Some(HOP_MS));
        if let Some(delay_ms) = delay_ms {
            read(&mut log, delay_ms);
        }
    }
    log.read_ok(9000, "n1", 0..VALUE_COUNT);
    log.traffic("broadcast")
}

#[test]
fn read_overtakes_only_a_message_that_arrived_just_before_it() {
    for (case, delay_ms, hidden, expected) in [
        ("at the same time", Some(0), 1, 40),
        ("in real time", Some(1), 1, 40),
        ("in order", Some(0), 0, 0),
        ("the read came first", None, 1, 0),
        ("the value is held back", Some(50), 1, 0),
        // Only the first read has no earlier value to miss.
        ("earlier values are held back too", Some(0), 2, 1),
    ] {
        let traffic = simulate_reads(delay_ms, hidden);
        let overtaking = &traffic.values.as_ref().unwrap().overtaking;
        assert_eq!(
            (overtaking.reads, overtaking.overtaking_reads),
            (40, expected),
            "{case}"
        );
        let has_remark = remark_kinds(&traffic) == [RemarkKind::OvertakingReads];
        assert_eq!(has_remark, expected == 40, "{case}");
    }
}

/// Simulates five nodes that exchange batches in rounds. In each round, a client sends ten consecutive values, two to
/// each node.
///
/// `batches_of` takes a node and the first value of a round. It returns the `(receiver, batch)` pairs that the node
/// sends in that round.
fn simulate_rounds(batches_of: impl Fn(i64, i64) -> Vec<(i64, Vec<i64>)>) -> Traffic {
    let mut log = LogBuilder::default();
    let name = |node: i64| format!("n{node}");
    for round in 0..VALUE_COUNT / 10 {
        for value in 10 * round..10 * round + 10 {
            log.broadcast(500 * round, &name(value % 10 / 2), value);
        }
        // n0 sends last, so that it can forward the values that it has received.
        for (node, at_ms) in [(1, 10), (2, 10), (3, 10), (4, 10), (0, 200)] {
            for (dest, values) in batches_of(node, 10 * round) {
                let body = json!({ "type": "batch", "values": values });
                log.call(500 * round + at_ms, [&name(node), &name(dest)], body);
            }
        }
    }
    for node in 0..5 {
        log.read_ok(9000, &name(node), 0..VALUE_COUNT);
    }
    log.traffic("broadcast")
}

#[test]
fn all_to_all_batches_get_star_advice() {
    let traffic = simulate_rounds(|node, first_value| {
        let own_values = vec![first_value + 2 * node, first_value + 2 * node + 1];
        let peers = (0..5).filter(|dest| *dest != node);
        peers.map(|dest| (dest, own_values.clone())).collect()
    });
    let stats = traffic.values.as_ref().unwrap();
    assert_eq!(
        (stats.links, stats.tree_links, stats.duplicates),
        (20, 8, 0)
    );
    assert_eq!(advised_step(&traffic, None), Some("star"));
}

#[test]
fn star_topology_with_duplicates_gets_rounds_advice() {
    let traffic = simulate_rounds(|node, first_value| match node {
        0 => (1..5)
            .map(|dest| (dest, (first_value..first_value + 10).collect()))
            .collect(),
        // Each of n1 to n4 sends its new values to n0. It also repeats the values that it received from n0 in the
        // previous round.
        _ => {
            let previous_batch = (first_value - 10).max(0)..first_value;
            let previous_batch = previous_batch.filter(|value| value % 10 / 2 != node);
            vec![(
                0,
                previous_batch
                    .chain([first_value + 2 * node, first_value + 2 * node + 1])
                    .collect(),
            )]
        }
    });
    let stats = traffic.values.as_ref().unwrap();
    // Duplicates are common in this run: there is at least one for every two useful deliveries.
    assert!(2 * stats.duplicates >= stats.deliveries - stats.duplicates);
    let advice = advise(&traffic, "broadcast", None).unwrap();
    assert_eq!(advice.step, "hardened");
    assert!(advice.finding.starts_with("50% of"), "{}", advice.finding);
}

#[test]
fn omitted_zero_does_not_count_as_lost() {
    // Go's `omitempty` leaves the value 0 out of a message.
    let body = |value| match value {
        0 => json!({ "type": "gossip" }),
        _ => gossip_body(value),
    };
    let traffic = simulate_flooding(&LINE_TOPOLOGY, body).traffic("broadcast");
    assert_eq!(traffic.values.unwrap().incomplete, 0);
}

#[test]
fn lost_value_gets_retry_advice_unless_the_node_already_retries() {
    let mut log = simulate_flooding(&LINE_TOPOLOGY, gossip_body);
    log.broadcast(9500, "n0", VALUE_COUNT);
    log.send(9500, ["n0", "n1"], gossip_body(VALUE_COUNT), None);
    let traffic = log.traffic("broadcast");
    assert_eq!(traffic.values.as_ref().unwrap().incomplete, 1);
    assert_eq!(advised_step(&traffic, None), Some("retry"));
    log.send(9600, ["n0", "n1"], gossip_body(VALUE_COUNT), None);
    assert_eq!(advised_step(&log.traffic("broadcast"), None), None);
}

#[test]
fn repeated_request_counts_as_retry_until_a_reply_arrives() {
    let mut log = LogBuilder::default();
    let endpoints = ["n0", "n1"];
    log.send(0, endpoints, gossip_body(1), None);
    // The request above is lost, so the message at 1000 ms is a retry. The message at 1150 ms is a needless retry,
    // because a reply is already on its way. The message at 2000 ms follows the reply, so it is a new request.
    for at_ms in [1000, 1150, 2000] {
        log.call(at_ms, endpoints, gossip_body(1));
    }
    // Heartbeats never get a reply, so the second heartbeat does not count as a retry.
    for at_ms in [0, 10] {
        log.send(
            at_ms,
            endpoints,
            json!({ "type": "heartbeat" }),
            Some(HOP_MS),
        );
    }
    let traffic = log.traffic("lin-kv");
    assert_eq!(
        (traffic.retries, traffic.needless_retries, traffic.dropped),
        (2, 1, 1)
    );
}

#[test]
fn repeated_batch_is_a_retry_only_if_it_has_values() {
    for (values, retries) in [
        (json!([]), 0),
        (json!(null), 0),
        (json!({ "n0": [] }), 0),
        (json!([7]), 1),
        (json!({ "n0": 7 }), 1),
    ] {
        let mut log = LogBuilder::default();
        for at_ms in [0, 50] {
            log.call(
                at_ms,
                ["n0", "n1"],
                json!({ "type": "news", "values": values }),
            );
        }
        assert_eq!(log.traffic("lin-kv").retries, retries, "{values}");
    }
}

/// A node sends many requests to Maelstrom's `lin-kv` service. For `kafka`, the advice is to give each log a leader
/// (the step `leader`). For `g-counter`, it is to serve reads from memory (the step `memory`).
#[test]
fn advice_on_heavy_use_of_a_service_depends_on_the_workload() {
    let mut log = LogBuilder::default();
    for at_ms in 0..VALUE_COUNT {
        log.call(at_ms, ["n0", "lin-kv"], json!({ "type": "read", "key": 1 }));
    }
    for (workload, expected) in [
        ("kafka", Some("leader")),
        ("g-counter", Some("memory")),
        ("echo", None),
    ] {
        let traffic = log.traffic(workload);
        assert_eq!(
            (&*traffic.types[0].name, traffic.retries),
            ("read (lin-kv)", 0)
        );
        assert_eq!(
            advise(&traffic, workload, None).map(|advice| advice.step),
            expected
        );
    }
}

/// The lesson's step 4 forwards requests to leaders, but still keeps the committed offsets in `lin-kv`.
#[test]
fn kafka_with_leaders_is_advised_to_replicate_unless_it_rarely_uses_the_service() {
    for (service_requests, expected) in [(VALUE_COUNT / 2, Some("simple")), (2, None)] {
        let mut log = LogBuilder::default();
        for at_ms in 0..service_requests {
            log.call(at_ms, ["n0", "lin-kv"], json!({ "type": "read", "key": 1 }));
            log.call(at_ms, ["n0", "n1"], json!({ "type": "send", "msg": at_ms }));
        }
        let advice = advise(&log.traffic("kafka"), "kafka", None);
        assert_eq!(advice.map(|advice| advice.step), expected);
    }
}

#[test]
fn equal_forwarded_requests_are_retries_only_if_one_client_waits() {
    let poll = json!({ "type": "poll", "offsets": { "1": 0 } });
    for (clients, retries) in [(&["c1"][..], 1), (&["c1", "c2"], 0)] {
        let mut log = LogBuilder::default();
        for &client in clients {
            let id = log.send(0, [client, "n0"], poll.clone(), Some(0));
            let reply = json!({ "type": "poll_ok", "in_reply_to": id });
            log.send(300, ["n0", client], reply, Some(0));
        }
        // The second poll leaves before the reply to the first has arrived.
        for at_ms in [0, 50] {
            log.call(at_ms, ["n0", "n1"], poll.clone());
        }
        let traffic = log.traffic("kafka");
        assert_eq!(
            (traffic.retries, traffic.needless_retries),
            (retries, retries),
            "{clients:?}"
        );
    }
}

#[test]
fn background_retries_count_while_several_clients_wait() {
    let mut log = LogBuilder::default();
    for client in ["c1", "c2"] {
        log.send(500, [client, "n0"], json!({ "type": "send" }), Some(0));
    }
    log.send(0, ["n0", "n1"], gossip_body(1), None);
    log.call(1000, ["n0", "n1"], gossip_body(1));
    assert_eq!(log.traffic("kafka").retries, 1);
}

/// Returns the traffic of a run in which n0 sends n1 each of the bodies once.
fn traffic_of_bodies(bodies: impl IntoIterator<Item = Json>) -> Traffic {
    let mut log = LogBuilder::default();
    for body in bodies {
        log.send(0, ["n0", "n1"], body, Some(HOP_MS));
    }
    log.traffic("lin-kv")
}

fn type_names(traffic: &Traffic) -> Vec<&str> {
    traffic.types.iter().map(|kind| &*kind.name).collect()
}

#[test]
fn wrapper_type_is_split_by_the_message_that_it_holds() {
    let wrappers: [fn(&str) -> Json; 4] = [
        |name| json!({ "type": "peer", "note": { "founders": {} }, "rpc": { name: { "entries": [{ "type": "cas" }] } } }),
        |name| json!({ "type": "peer", "kind": name }),
        |name| json!({ "type": "peer", "message": { "type": name, "term": 1 } }),
        |name| json!({ "type": "peer", "packets": [[0, { "term": 1, "rpc": { name: {} } }]] }),
    ];
    for wrap in wrappers {
        let traffic = traffic_of_bodies(["append", "append", "append_reply"].map(wrap));
        assert_eq!(
            type_names(&traffic),
            ["peer (append)", "peer (append_reply)"],
            "{}",
            wrap("append")
        );
        assert_eq!(traffic.replies, 1);
    }
    let packets = json!([{ "kind": "ping" }, { "kind": "pong" }]);
    let traffic = traffic_of_bodies([
        json!({ "type": "peer", "kind": "ping" }),
        json!({ "type": "peer", "packets": packets }),
    ]);
    assert_eq!(type_names(&traffic), ["peer (mixed)", "peer (ping)"]);
}

#[test]
fn type_is_not_split_by_its_data() {
    let traffic = traffic_of_bodies([
        json!({ "type": "append", "entries": [{ "type": "read" }] }),
        json!({ "type": "append", "entries": [{ "type": "write" }] }),
        json!({ "type": "gossip", "totals": { "n0": { "added": 1 } } }),
        json!({ "type": "gossip", "totals": { "n1": { "added": 2 } } }),
    ]);
    assert_eq!(type_names(&traffic), ["append", "gossip"]);
}

#[test]
fn errors_are_split_by_code_and_request() {
    let mut log = LogBuilder::default();
    for (kind, code) in [("cas", 22), ("cas", 22), ("cas", 20), ("read", 20)] {
        let id = log.send(0, ["n0", "lin-kv"], json!({ "type": kind }), Some(1));
        let error = json!({ "type": "error", "code": code, "in_reply_to": id });
        log.send(1, ["lin-kv", "n0"], error, Some(1));
    }
    let traffic = log.traffic("kafka");
    let errors: Vec<(&str, usize)> = traffic
        .types
        .iter()
        .filter(|count| count.name.starts_with("error"))
        .map(|count| (&*count.name, count.messages))
        .collect();
    assert_eq!(
        errors,
        [
            ("error 22 to cas (lin-kv)", 2),
            ("error 20 to cas (lin-kv)", 1),
            ("error 20 to read (lin-kv)", 1)
        ]
    );
}

/// n0 is cut off from 1 s to 9 s. Value 0 waits for that at n0, and value 1 takes 800 ms after the partition.
#[test]
fn slowest_path_leaves_out_a_partition_and_follows_the_slowest_read() {
    let mut log = LogBuilder::default();
    for (value, added_ms, sent_ms) in [(0, 900, 9200), (1, 10_000, 10_700)] {
        log.broadcast(added_ms, "n0", value);
        log.call(
            sent_ms,
            ["n0", "n1"],
            json!({ "type": "gossip", "values": [value] }),
        );
        log.read_ok(sent_ms + 2 * HOP_MS, "n1", 0..=value);
    }
    let table = MessageTable::read(log.lines.concat().as_bytes()).unwrap();
    let mut connectivity = Connectivity::new(&["n0".to_owned(), "n1".to_owned()]);
    connectivity.regroup(Duration::from_secs(1), vec![Some(0), Some(1)]);
    connectivity.regroup(Duration::from_secs(9), vec![Some(0), Some(0)]);
    let slowest = |slowest_read| {
        let hints = PathHints {
            connectivity: Some(&connectivity),
            slowest_read,
        };
        let workloads = Workloads::default();
        let traffic = Traffic::of(&table, workloads.decoder("broadcast"), 2, &hints);
        let stats = traffic.values.unwrap();
        let path = stats.slowest.unwrap();
        (
            path.value,
            path.waiting_ms(),
            stats.slowest_cut_off[0].path_ms,
        )
    };
    assert_eq!(slowest(None), (1, 700.0, 0.0));
    assert_eq!(slowest(Some((0, "n1"))), (0, 300.0, 8000.0));
}
