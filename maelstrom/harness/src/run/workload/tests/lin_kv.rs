//! Tests how the lin-kv workload assigns operations and keys to its client threads.
//!
//! The client threads are divided into *groups*. Each group has two threads per node, and uses one key at a time. As in
//! Jepsen, a thread gets a new *process* ID after each timeout. At most 20 processes may use one key, so repeated
//! timeouts force a group to move to a fresh key.
//!
//! The arguments of `settings` are the node count, the thread count and the rate. The number passed to `run` is a
//! duration in seconds.

use std::collections::BTreeSet;

use super::*;

/// Returns the key of an operation.
fn key_of(op: &Operation) -> i64 {
    let key = op.value.as_seq().and_then(|parts| parts.first());
    key.and_then(Value::as_int).expect("a key and a value")
}

#[test]
fn concurrency_must_be_a_multiple_of_group_size() {
    for (nodes, concurrency, is_valid) in [
        (3, 6, true),
        (3, 12, true),
        (3, 3, false),
        (3, 9, false),
        (1, 1, false),
        (1, 2, true),
    ] {
        match LinKv.validate(&settings(nodes, concurrency, 1.0)) {
            Ok(_) => assert!(is_valid, "{concurrency} threads on {nodes} nodes"),
            Err(text) => {
                assert!(!is_valid, "{concurrency} threads on {nodes} nodes");
                assert!(text.contains("multiple"), "{text}");
            }
        }
    }
}

/// With 2 nodes, the 12 threads form three groups of four. The first half of the first group (threads 0 and 1) performs
/// only reads. The other threads never read, and choose `cas` twice as often as `write`.
#[test]
fn only_the_first_thread_group_performs_reads() {
    let history = run(&LinKv, settings(2, 12, 500.0), 20, reply_ok);
    let mut counts = BTreeMap::<(usize, &str), usize>::new();
    for op in invocations(&history) {
        let thread = thread_of(op, 12);
        if op.f == "read" {
            assert!(thread < 2, "thread {thread} must not read");
        } else {
            assert!(thread >= 2, "thread {thread} must not write");
        }
        *counts.entry((thread / 4, op.f.as_ref())).or_default() += 1;
    }
    let total = invocations(&history).count();
    for group in 0..3 {
        let count_of = |f| counts.get(&(group, f)).copied().unwrap_or(0);
        let group_total = count_of("read") + count_of("write") + count_of("cas");
        assert_fraction(group_total, total, 1.0 / 3.0);
        let read_fraction = if group == 0 { 0.5 } else { 0.0 };
        assert_fraction(count_of("read"), group_total, read_fraction);
        assert_fraction(count_of("write"), group_total, (1.0 - read_fraction) / 3.0);
        assert_fraction(
            count_of("cas"),
            group_total,
            (1.0 - read_fraction) * 2.0 / 3.0,
        );
    }
}

#[test]
fn generated_values_cover_0_through_4() {
    let history = run(&LinKv, settings(1, 2, 500.0), 20, reply_ok);
    let values: BTreeSet<_> = invocations(&history)
        .map(|op| op.value.to_string())
        .collect();
    let mut expected = BTreeSet::from(["[0 nil]".to_owned()]);
    for from in 0..5 {
        expected.insert(format!("[0 {from}]"));
        expected.extend((0..5).map(|to| format!("[0 [{from} {to}]]")));
    }
    assert_eq!(values, expected);
}

#[test]
fn groups_keep_their_keys_if_nothing_times_out() {
    let history = run(&LinKv, settings(1, 6, 500.0), 20, reply_ok);
    let keys: BTreeSet<_> = invocations(&history)
        .map(|op| (thread_of(op, 6) / 2, key_of(op)))
        .collect();
    let groups: BTreeSet<_> = keys.iter().map(|(group, _)| *group).collect();
    assert_eq!((keys.len(), groups.len()), (3, 3));
}

#[test]
fn at_most_20_processes_use_each_key() {
    let mut call_count = 0;
    let drop_every_tenth_reply = move |thread, request: &Json| {
        call_count += 1;
        (call_count % 10 != 0)
            .then(|| reply_ok(thread, request))
            .flatten()
    };
    let history = run(&LinKv, settings(3, 12, 200.0), 60, drop_every_tenth_reply);
    let mut processes = BTreeMap::<i64, BTreeSet<Process>>::new();
    for op in invocations(&history) {
        processes.entry(key_of(op)).or_default().insert(op.process);
    }
    assert!(
        processes.len() > 20,
        "only {} keys were used",
        processes.len()
    );
    assert!(processes.keys().copied().eq(0..processes.len() as i64));
    for (key, processes) in &processes {
        assert!(
            processes.len() <= 20,
            "{} processes used key {key}",
            processes.len()
        );
    }
    let max_processes = processes.values().map(BTreeSet::len).max();
    assert!(
        max_processes >= Some(15),
        "the busiest key had only {max_processes:?} processes"
    );
}

/// With 13 nodes, the 52 threads form two groups of 26. Each group therefore exceeds the usual limit of 20 processes
/// per key from the start. Each group must still get a key, and keep that key for the whole run.
#[test]
fn group_larger_than_the_process_limit_does_not_hang() {
    let history = run(&LinKv, settings(13, 52, 100.0), 5, reply_ok);
    let keys: BTreeSet<_> = invocations(&history).map(key_of).collect();
    assert_eq!(keys.len(), 2);
}

/// The timeout is ten times the latency, but at least 1,000 ms.
#[test]
fn timeout_scales_with_latency_and_has_a_minimum() {
    let timeout = |latency_ms| {
        let settings = Settings {
            latency: Duration::from_millis(latency_ms),
            ..settings(1, 2, 1.0)
        };
        LinKv.rules(&settings).timeout.as_millis()
    };
    assert_eq!((timeout(0), timeout(100), timeout(101)), (1000, 1000, 1010));
}

#[test]
fn client_encodes_requests_and_decodes_replies() {
    let mut client = LinKv.client(&settings(1, 2, 1.0));
    let mut exchange = |f, value: Value, reply: Json| {
        let invocation = Invocation::new(f, Value::Vector([7.into(), value].into()));
        let Step::Call(request) = client.invoke(&invocation) else {
            panic!("expected {f} to send a request");
        };
        match client.reply(&invocation, &reply) {
            Ok(Step::Ok(value)) => (request, value.to_string()),
            other => panic!("expected a completion, not {other:?}"),
        }
    };
    let read = exchange("read", Value::Nil, json!({ "type": "read_ok", "value": 3 }));
    assert_eq!(
        read,
        (json!({ "type": "read", "key": 7 }), "[7 3]".to_owned())
    );
    let write = exchange("write", 4.into(), json!({ "type": "write_ok" }));
    assert_eq!(write.0, json!({ "type": "write", "key": 7, "value": 4 }));
    assert_eq!(write.1, "[7 4]");
    let cas = exchange("cas", Value::vector([1, 2]), json!({ "type": "cas_ok" }));
    assert_eq!(
        cas.0,
        json!({ "type": "cas", "key": 7, "from": 1, "to": 2 })
    );
    assert_eq!(cas.1, "[7 [1 2]]");
}
