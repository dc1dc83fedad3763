//! Tests the audits, which warn about bugs that Maelstrom's checkers miss. A typical test has one small run that
//! triggers a warning, and a similar run that does not.
//!
//! Histories are written with one entry per line: the process, the entry type, the operation and its value.
//! Even-numbered processes send their requests to node `n0`, and odd-numbered processes to `n1`.

use std::sync::Arc;
use std::time::Duration;

use eddy_checkers::notation::history;

use super::*;
use crate::cluster::net::Role;
use crate::run::observer::Transit;
use crate::run::warning::WarningKind;
use crate::run::workload::{
    Broadcast, Echo, GCounter, GSet, Kafka, LinKv, PnCounter, TxnListAppend, TxnRwRegister,
};

type Route = [(Role, usize); 2];

const CLIENT: (Role, usize) = (Role::Client, 9);
const N0: (Role, usize) = (Role::Node, 0);
const N1: (Role, usize) = (Role::Node, 1);

impl Audits {
    fn of(workload: impl Workload + 'static, nodes: usize) -> Audits {
        Audits::new(
            &(Arc::new(workload) as AnyWorkload),
            &settings(nodes),
            Visibility::AllMessages,
        )
    }

    fn record_sent(&mut self, at: Duration, route: Route, body: &str) {
        self.observe(Event::Sent(Transit::between(route, at, &body.into())));
    }

    fn record_delivery(&mut self, at: Duration, route: Route, body: &str) {
        self.observe(Event::Delivered(Transit::between(route, at, &body.into())));
    }

    fn violations_in(
        &self,
        workload: &dyn Workload,
        history: &History,
        nodes: usize,
    ) -> Vec<Warning> {
        let settings = settings(nodes);
        let counts = FaultCounts::default();
        self.violations(&CompletedRun::new(
            workload,
            &settings,
            history,
            counts,
            history.end(),
        ))
    }
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn settings(nodes: usize) -> Settings {
    Settings::new(&GSet, (0..nodes).map(|node| format!("n{node}")).collect())
}

fn warning_texts(findings: Vec<Warning>) -> Vec<String> {
    findings
        .into_iter()
        .map(|finding| format!("{}: {}", finding.kind, finding.first))
        .collect()
}

/// Returns the audit's warnings about omissions in a two-node run. An *omission* is something that should have happened
/// but never did, such as a reply. `text` is the run's history, `spacing` is the time between history entries, and
/// `end` is the time at which the run ends.
fn omissions(audit: &Audits, text: &str, spacing: Duration, end: Duration) -> Vec<String> {
    let entries = history(text);
    let history = History::new(entries.iter().cloned().map(|mut entry| {
        entry.time = spacing * entry.index as u32;
        entry
    }));
    warning_texts(audit.omissions(&CompletedRun::new(
        &TxnRwRegister,
        &settings(2),
        &history,
        FaultCounts::default(),
        end,
    )))
}

/// Returns the warnings about a series of node states. Each pair holds a node's index and the state that the node
/// reported, as JSON. The reports are one second apart.
fn state_warnings(states: &[(usize, &str)]) -> Vec<String> {
    let mut audit = Audits::of(GSet, 2);
    for (second, (node, state)) in (0..).zip(states) {
        audit.observe(Event::StateReported {
            at: secs(second),
            node: *node,
            state,
        });
    }
    warning_texts(audit.violations_in(&GSet, &History::default(), 2))
}

#[test]
fn two_leaders_are_reported_only_in_same_term() {
    let first = (0, r#"{"role":"leader","term":2}"#);
    assert_eq!(
        state_warnings(&[first, (1, first.1)]),
        ["two-leaders: n0 (at 0.000 s) and n1 (at 1.000 s) both reported that they lead term 2"]
    );
    assert_eq!(
        state_warnings(&[first, first, (1, r#"{"role":"leader","term":3}"#)]),
        [""; 0]
    );
}

/// In a state, `committed` is the number of committed entries. `log` may show only the tail of the log, and `before` is
/// then the number of entries that precede the tail.
#[test]
fn replaced_entry_is_reported_only_if_committed() {
    let first = (
        0,
        r#"{"term":1,"log":[{"term":1},{"term":1}],"committed":2}"#,
    );
    assert_eq!(
        state_warnings(&[
            first,
            (
                1,
                r#"{"term":2,"log":[{"term":2}],"before":1,"committed":2}"#
            )
        ]),
        [
            r#"committed-entry-changed: committed log entry 2 was {"term":1} on n0 at 0.000 s, and {"term":2} on n1 at 1.000 s"#
        ]
    );
    assert_eq!(
        state_warnings(&[
            first,
            (
                1,
                r#"{"term":2,"log":[{"term":2}],"before":1,"committed":1}"#
            )
        ]),
        [""; 0]
    );
}

#[test]
fn entries_that_differ_more_are_never_reported_less() {
    let state = |node: usize, field: &str, changed_count: usize| {
        let log = Vec::from_iter((0..6).map(|index| {
            let value = if index < changed_count { "x" } else { "y" };
            serde_json::json!({"term": 1, field: value, "applied": node == 0})
        }));
        serde_json::json!({"term": 1, "log": log, "committed": 6}).to_string()
    };
    for (field, kind) in [
        ("op", WarningKind::CommittedEntryChanged),
        ("Command", WarningKind::CommittedEntryChanged),
        ("received", WarningKind::DifferingEntryField),
    ] {
        // The second report comes from the same node or from another.
        for node in [0, 1] {
            for changed_count in 0..=6 {
                let first = state(0, field, 0);
                let second = state(node, field, changed_count);
                let warnings = state_warnings(&[(0, &first), (node, &second)]);
                let kinds: Vec<_> = warnings
                    .iter()
                    .filter_map(|warning| warning.split(':').next())
                    .collect();
                let expected = (changed_count > 0).then_some(kind.name());
                assert_eq!(kinds, expected.as_slice(), "{field}, {changed_count}");
            }
        }
    }
}

#[test]
fn log_tails_are_not_compared_if_their_start_indexes_are_unknown() {
    let states = [
        (0, r#"{"log":["a","b"],"committed":2}"#),
        (0, r#"{"log":["b","c"],"committed":3}"#),
    ];
    assert_eq!(state_warnings(&states), [""; 0]);
}

fn offset_warnings(commits: &[i64], listed: &str) -> Vec<String> {
    warning_texts(audit_of_commits_and_listing(commits, listed).violations_in(
        &Kafka,
        &History::default(),
        1,
    ))
}

/// Returns the audit of a Kafka run. Once per second, a client commits the next offset in `commits` for key `k`. After
/// 9 seconds, the client asks for the committed offsets, and the node replies with the JSON object `listed`.
fn audit_of_commits_and_listing(commits: &[i64], listed: &str) -> Audits {
    observe_commits_and_listing(Audits::of(Kafka, 1), commits, listed)
}

fn observe_commits_and_listing(mut audit: Audits, commits: &[i64], listed: &str) -> Audits {
    let mut call = |id: u64, request: String, reply: String| {
        audit.record_sent(
            secs(id),
            [CLIENT, N0],
            &format!(r#"{{{request},"msg_id":{id}}}"#),
        );
        audit.record_sent(
            secs(id),
            [N0, CLIENT],
            &format!(r#"{{{reply},"in_reply_to":{id}}}"#),
        );
    };
    for (id, offset) in (1..).zip(commits) {
        let request = format!(r#""type":"commit_offsets","offsets":{{"k":{offset}}}"#);
        call(id, request, r#""type":"commit_offsets_ok""#.to_owned());
    }
    let reply = format!(r#""type":"list_committed_offsets_ok","offsets":{listed}"#);
    call(
        9,
        r#""type":"list_committed_offsets","keys":["k"]"#.to_owned(),
        reply,
    );
    audit
}

#[test]
fn stale_offset_during_fault_is_allowed_with_multiple_nodes() {
    let partition = history("nemesis info start-partition :one\n0 invoke poll nil");
    let partition = History::new(partition.iter().cloned().map(|mut entry| {
        entry.time += secs(2);
        entry
    }));
    // The node acknowledges the commit of offset 3, but later lists no offset.
    let audit = audit_of_commits_and_listing(&[3], "{}");
    let count = |history, nodes| audit.violations_in(&Kafka, history, nodes).len();
    let fault_free = History::default();
    assert_eq!(
        [
            count(&fault_free, 2),
            count(&partition, 1),
            count(&partition, 2)
        ],
        [1, 1, 0]
    );
}

#[test]
fn listed_offset_must_match_the_highest_or_the_latest_commit() {
    assert_eq!(
        offset_warnings(&[3], "{}"),
        [
            "committed-offset-lost: n0 acknowledged the commit of offset 3 for key k at 1.000 s, but listed no offset at 9.000 s"
        ]
    );
    assert_eq!(offset_warnings(&[3, 5], r#"{"k":3}"#).len(), 1);
    assert_eq!(offset_warnings(&[5, 3], r#"{"k":3}"#), [""; 0]);
    assert_eq!(offset_warnings(&[5, 3], r#"{"k":5}"#), [""; 0]);
}

/// Returns the warnings of `audit` if key `k` has messages at the offsets 10, 20 and 30.
fn warnings_with_sparse_log(audit: &Audits) -> Vec<String> {
    let sends = [10, 20, 30].map(|offset| {
        format!("0 invoke send [[:send \"k\" {offset}]]\n0 ok send [[:send \"k\" [{offset} {offset}]]]\n")
    });
    warning_texts(audit.violations_in(&Kafka, &history(&sends.concat()), 1))
}

#[test]
fn listed_offset_must_not_skip_an_uncommitted_message() {
    let warnings_for = |commits: &[i64], offset: i64| {
        let listed = format!(r#"{{"k":{offset}}}"#);
        warnings_with_sparse_log(&audit_of_commits_and_listing(commits, &listed))
    };
    assert_eq!(
        warnings_for(&[10], 30),
        [
            "uncommitted-offset: n0 listed offset 30 for key k at 9.000 s, but the highest commit was 10. A consumer that \
             resumes there skips the message at offset 20"
        ]
    );
    assert_eq!(
        [10, 11, 20, 21].map(|offset| warnings_for(&[10], offset).len()),
        [0, 0, 0, 1]
    );
    assert_eq!(
        [-1, 0, 10, 11].map(|offset| warnings_for(&[], offset).len()),
        [0, 0, 0, 1]
    );
    assert_eq!(warnings_for(&[30, 10], 30), [""; 0]);
}

#[test]
fn offsets_must_be_listed_at_least_once() {
    let timeout = "0 invoke assign [\"k\"]\n0 fail assign [\"k\"] :error :net-timeout\n";
    let refusal = "0 invoke assign [\"k\"]\n0 fail assign [\"k\"] :error [:not-supported \"\"]\n";
    let success = "0 invoke assign [\"k\"]\n0 ok assign [\"k\"]\n";
    let rewind = "0 invoke assign [\"k\"] :seek-to-beginning? true\n0 ok assign [\"k\"]\n";
    let warnings_for = |lines: &[&str]| read_warnings(&Kafka, &lines.concat());
    assert_eq!(
        warnings_for(&[timeout, refusal, refusal, rewind]),
        [
            "unlisted-offsets: none of the 3 list_committed_offsets requests succeeded, although there was no fault. \
             The first timed out"
        ]
    );
    assert_eq!(warnings_for(&[timeout, refusal]), [""; 0]);
    let failed_send = "0 invoke send [[:send \"k\" 1]]\n0 info send [[:send \"k\" 1]]\n";
    let failed_poll = "1 invoke poll [[:poll]]\n1 fail poll [[:poll]]\n";
    for excuse in [
        success,
        "nemesis info pause :one\n",
        failed_send,
        failed_poll,
    ] {
        assert_eq!(warnings_for(&[excuse, &timeout.repeat(3)]), [""; 0]);
    }
}

#[test]
fn unanswered_commit_may_be_listed() {
    let mut audit = Audits::of(Kafka, 1);
    let request = r#"{"type":"commit_offsets","offsets":{"k":30},"msg_id":1}"#;
    audit.record_sent(secs(1), [CLIENT, N0], request);
    let audit = observe_commits_and_listing(audit, &[], r#"{"k":30}"#);
    assert_eq!(warnings_with_sparse_log(&audit), [""; 0]);
}

#[test]
fn resumed_run_may_list_commits_of_the_earlier_run() {
    let warning_count = |visibility| {
        let audit = Audits::new(&(Arc::new(Kafka) as AnyWorkload), &settings(1), visibility);
        warnings_with_sparse_log(&observe_commits_and_listing(audit, &[], r#"{"k":30}"#)).len()
    };
    assert_eq!(
        [Visibility::LaterMessages, Visibility::AllMessages].map(warning_count),
        [0, 1]
    );
}

/// Returns the warnings about a run in which `n0` sends a message to `n1` every second for 10 s. `body` returns the
/// message body for a sequence number, and `is_answered` says whether `n1` replies. The run lasts `run_secs` seconds.
fn repetition_warnings(
    body: impl Fn(u64) -> String,
    is_answered: bool,
    run_secs: u64,
) -> Vec<String> {
    let mut audit = Audits::of(GSet, 2);
    for id in 0..10 {
        audit.record_delivery(secs(id), [N0, N1], &body(id));
        if is_answered {
            audit.record_sent(secs(id), [N1, N0], &format!(r#"{{"in_reply_to": {id}}}"#));
        }
    }
    omissions(&audit, "", ms(1), secs(run_secs))
}

#[test]
fn endless_retry_is_reported_but_heartbeat_is_not() {
    let request = |id| format!(r#"{{"value": 7, "msg_id": {id}}}"#);
    assert_eq!(
        repetition_warnings(request, false, 10),
        [
            r#"endless-retry: n0 delivered {"value": 7, "msg_id": 1} to n1 10 times from 0.000 s to 9.000 s, without a reply"#
        ]
    );
    assert_eq!(repetition_warnings(request, true, 10), [""; 0]);
    // The retries stopped long before this run ended, so they are not endless.
    assert_eq!(repetition_warnings(request, false, 20), [""; 0]);
    assert_eq!(
        repetition_warnings(|_| r#"{"type":"heartbeat"}"#.to_owned(), false, 10),
        [""; 0]
    );
}

/// A repeated message without a `msg_id` could be a heartbeat. But if a node keeps repeating 20 different messages,
/// they must be retries.
#[test]
fn retry_backlog_is_reported_without_msg_ids() {
    let mut audit = Audits::of(GSet, 2);
    for (second, value) in (0..10).flat_map(|second| (0..20).map(move |value| (second, value))) {
        audit.record_delivery(secs(second), [N0, N1], &format!(r#"{{"value":{value}}}"#));
    }
    assert_eq!(
        omissions(&audit, "", ms(1), secs(10)),
        [r#"endless-retry: n0 delivered {"value":0} to n1 10 times from 0.000 s to 9.000 s"#]
    );
}

/// Each node has sent a request to the other node, and neither has replied.
#[test]
fn unanswered_requests_in_a_cycle_are_a_deadlock_only_if_clients_time_out() {
    let mut audit = Audits::of(GSet, 2);
    for (from, to) in [(N0, N1), (N1, N0)] {
        audit.record_delivery(secs(1), [from, to], r#"{"msg_id":1}"#);
    }
    let warnings_for = |completion: &str| {
        let text = format!(
            "0 invoke add 1\n1 invoke add 2\n0 info add 1 :error :net-timeout\n1 {completion}"
        );
        omissions(&audit, &text, secs(2), secs(10))
    };
    assert_eq!(
        warnings_for("info add 2 :error :net-timeout"),
        [
            r#"deadlock: n1 has not answered {"msg_id":1}, which it received from n0 at 1.000 s, and n0 has not answered {"msg_id":1}, which it received from n1 at 1.000 s"#
        ]
    );
    assert_eq!(warnings_for("ok add 2"), [""; 0]);
}

#[test]
fn writes_must_become_readable_on_all_nodes() {
    let warnings_for = |reader: usize, value: &str| {
        let read = format!("{reader} invoke txn [[:r 1 nil]]\n{reader} ok txn [[:r 1 {value}]]\n");
        let text = format!(
            "0 invoke txn [[:w 1 7]]\n0 ok txn [[:w 1 7]]\n{}",
            read.repeat(20)
        );
        omissions(&Audits::of(GSet, 2), &text, ms(200), secs(9)).concat()
    };
    assert_eq!(
        warnings_for(0, "nil"),
        "unreadable-writes: no read on n0 ever saw a write of another transaction: n0 acknowledged the write of value 7 to \
         key 1 at 0.200 s, and a read on n0 at 0.400 s did not see it"
    );
    assert!(warnings_for(1, "nil").contains("no read on n1 ever saw a write from another node"));
    assert_eq!([warnings_for(0, "7"), warnings_for(1, "7")], ["", ""]);
}

#[test]
fn read_of_a_newer_value_is_no_example_of_a_missed_write() {
    let warning_after = |writes: [(usize, i64); 2]| {
        let writes = writes.map(|(client, value)| {
            format!("{client} invoke txn [[:w 1 {value}]]\n{client} ok txn [[:w 1 {value}]]\n")
        });
        let reads = "1 invoke txn [[:r 1 nil]]\n1 ok txn [[:r 1 8]]\n".repeat(20);
        let text = writes.concat() + &reads;
        omissions(&Audits::of(GSet, 2), &text, ms(200), secs(9)).concat()
    };
    let suspicion = "unreadable-writes: no read on n1 ever saw a write from another node";
    assert_eq!(warning_after([(0, 7), (1, 8)]), suspicion);
    let with_example = warning_after([(1, 8), (0, 7)]);
    assert!(
        with_example.starts_with(&format!(
            "{suspicion}: n0 acknowledged the write of value 7"
        )),
        "{with_example}"
    );
}

/// `n0` acknowledges a write. The history continues without faults for `fault_free_entries` entries, which are 200 ms
/// apart. Then a partition drops all messages to `n1` from the nodes in `blocked`. The reads on `n1` never see the
/// write.
#[test]
fn unreadable_write_is_allowed_only_if_partition_prevented_replication() {
    let is_reported = |fault_free_entries: usize, blocked: &str| {
        let text = format!(
            "0 invoke txn [[:w 1 7]]\n0 ok txn [[:w 1 7]]\n{}\
             nemesis info start-partition :one\nnemesis info start-partition [:isolated {{\"n1\" #{{{blocked}}}}}]\n{}",
            "0 invoke txn []\n0 ok txn []\n".repeat(fault_free_entries / 2),
            "1 invoke txn [[:r 1 nil]]\n1 ok txn [[:r 1 nil]]\n".repeat(20)
        );
        let warnings = omissions(&Audits::of(GSet, 2), &text, ms(200), secs(20));
        warnings.concat().contains("a write from another node")
    };
    // The partition starts before the write can be replicated.
    assert!(!is_reported(0, "\"n0\""));
    // The nodes have more than 2 s to replicate the write before the partition starts.
    assert!(is_reported(12, "\"n0\""));
    // The partition blocks no link.
    assert!(is_reported(0, ""));
}

/// The audit warns about a partition that dropped no messages, because that partition had no effect on the run. There
/// is no warning if the nodes never send messages to each other.
#[test]
fn ineffective_partition_is_reported_only_if_nodes_exchange_messages() {
    let partition = "nemesis info start-partition :one\nnemesis info start-partition [:isolated {\"n1\" #{\"n0\"}}]";
    let mut audit = Audits::of(GSet, 2);
    assert_eq!(omissions(&audit, partition, ms(1), secs(1)), [""; 0]);
    audit.record_sent(ms(9), [N0, N1], "{}");
    let warnings = omissions(&audit, partition, ms(1), secs(1)).concat();
    assert!(
        warnings.starts_with("untested-fault: the partition at "),
        "{warnings}"
    );
}

#[test]
fn node_that_still_sends_new_requests_is_not_deadlocked() {
    let timeouts = "0 invoke add 1\n1 invoke add 2\n0 info add 1 :error :net-timeout\n1 info add 2 :error :net-timeout";
    let mut audit = Audits::of(GSet, 2);
    for (second, (from, to)) in [(1, (N0, N1)), (1, (N1, N0)), (9, (N0, N1))] {
        let body = format!(r#"{{"element":{second},"msg_id":{second}}}"#);
        audit.record_delivery(secs(second), [from, to], &body);
    }
    assert_eq!(omissions(&audit, timeouts, secs(2), secs(10)), [""; 0]);
}

#[test]
fn nodes_that_still_answer_a_backlog_are_not_deadlocked() {
    let timeouts = "0 invoke add 1\n1 invoke add 2\n0 info add 1 :error :net-timeout\n1 info add 2 :error :net-timeout";
    let warning_count = |replied_at: u64| {
        let mut audit = Audits::of(GSet, 2);
        for (id, link) in [(1, [N0, N1]), (2, [N0, N1]), (1, [N1, N0])] {
            audit.record_delivery(secs(1), link, &format!(r#"{{"msg_id":{id}}}"#));
        }
        audit.record_sent(secs(replied_at), [N1, N0], r#"{"in_reply_to":1}"#);
        omissions(&audit, timeouts, secs(2), secs(10)).len()
    };
    assert_eq!([warning_count(2), warning_count(9)], [1, 0]);
}

/// `n0` repeatedly sends `n1` a message about key 70. If a client keeps requesting key 70, these messages are forwarded
/// requests. If the client requests a different key, the same messages count as retries.
#[test]
fn forwarded_client_requests_are_not_retries() {
    let warning_count = |requested_key: u64| {
        let mut audit = Audits::of(GSet, 2);
        for id in 0..10 {
            let request = format!(r#"{{"type":"read","key":{requested_key},"msg_id":{id}}}"#);
            audit.record_sent(secs(id), [CLIENT, N0], &request);
            let forward = format!(r#"{{"type":"forward","op":{{"key":70}},"msg_id":{id}}}"#);
            audit.record_delivery(secs(id), [N0, N1], &forward);
        }
        omissions(&audit, "", ms(1), secs(10)).len()
    };
    assert_eq!([warning_count(70), warning_count(71)], [0, 1]);
}

fn read_warnings(workload: &dyn Workload, text: &str) -> Vec<String> {
    warning_texts(audit_history(workload, &history(text), &settings(2)))
}

#[test]
fn unwritten_set_element_is_reported() {
    let warnings_for = |read: &str| {
        let text = format!("0 invoke add 1\n1 invoke read nil\n1 ok read {read}");
        read_warnings(&GSet, &text)
    };
    assert_eq!(
        warnings_for("[0 1]"),
        [
            "unwritten-value: operation 2 on n1 at 0.020 s returned value 0, which no client had added"
        ]
    );
    assert_eq!([warnings_for("[1]"), warnings_for("[1.0]")], [[""; 0]; 2]);
}

/// A transaction on `n0` writes 8 and then reads the same key. The read must normally return 8. It may return 7 if
/// another transaction could have written 7 between the write and the read. A write from another node can arrive at any
/// time.
#[test]
fn transaction_must_read_own_write_unless_another_write_intervenes() {
    let is_reported = |other: &str, read: &str| {
        let text = format!(
            "{other}\n0 invoke txn [[:w 1 8] [:r 1 nil]]\n0 ok txn [[:w 1 8] [:r 1 {read}]]"
        );
        read_warnings(&TxnRwRegister, &text)
            .concat()
            .starts_with("own-write-missed")
    };
    let earlier = "0 invoke txn [[:w 1 7]]\n0 ok txn [[:w 1 7]]";
    let on_another_node = "1 invoke txn [[:w 1 7]]\n1 ok txn [[:w 1 7]]";
    let concurrent = "2 invoke txn [[:w 1 7]]";
    assert!(is_reported(earlier, "7"));
    assert!(is_reported(concurrent, "nil"));
    assert!(!is_reported(earlier, "8"));
    assert!(!is_reported(on_another_node, "7"));
    assert!(!is_reported(concurrent, "7"));
}

#[test]
fn list_that_is_read_from_a_register_is_an_unwritten_value() {
    let warnings_for = |read: &str| {
        let text =
            format!("0 invoke txn [[:w 1 7]]\n1 invoke txn [[:r 1 nil]]\n1 ok txn [[:r 1 {read}]]");
        read_warnings(&TxnRwRegister, &text).len()
    };
    assert_eq!(["7", "nil", "[7]", "[]"].map(warnings_for), [0, 0, 1, 1]);
}

#[test]
fn set_element_must_not_be_read_before_it_is_added() {
    let add = "0 invoke add 0\n";
    let read = "1 invoke read nil\n1 ok read [0]\n";
    assert_eq!(read_warnings(&GSet, &[read, add, read].concat()).len(), 1);
    assert_eq!(read_warnings(&GSet, &[add, read, read].concat()), [""; 0]);
}

#[test]
fn failed_broadcast_must_not_be_read() {
    let warnings_for = |write: &str| {
        let text = format!("0 invoke broadcast 0\n1 invoke read nil\n1 ok read [0]\n{write}");
        read_warnings(&Broadcast, &text)
    };
    assert_eq!(
        warnings_for("0 fail broadcast 0"),
        [
            "unwritten-value: operation 2 on n1 at 0.020 s returned value 0, although its write, operation 3 on n0 at \
             0.030 s, failed with a definite error"
        ]
    );
    assert_eq!(warnings_for("0 info broadcast 0"), [""; 0]);
    assert_eq!(
        warnings_for("2 invoke broadcast 0\n0 fail broadcast 0").len(),
        1
    );
}

#[test]
fn value_may_be_read_if_any_of_its_writes_may_have_succeeded() {
    let text = "0 invoke broadcast 0\n0 fail broadcast 0\n0 invoke broadcast 0\n1 invoke read nil\n1 ok read [0]";
    assert_eq!(read_warnings(&Broadcast, text), [""; 0]);
}

#[test]
fn poll_returns_only_messages_that_were_sent_to_their_key() {
    let send = "0 invoke send [[:send \"a\" 7]]\n";
    let poll = |logs: &str| format!("1 invoke poll [[:poll]]\n1 ok poll [[:poll {{{logs}}}]]\n");
    let warnings_for = |lines: &[&str]| read_warnings(&Kafka, &lines.concat());
    let right_poll = poll("\"a\" [[0 7]]");
    assert_eq!(warnings_for(&[send, &right_poll]), [""; 0]);
    assert_eq!(
        warnings_for(&[send, &poll("\"b\" [[0 7]]")]),
        [
            "unwritten-value: operation 2 on n1 at 0.020 s returned value 7 for key \"b\", which no client had added"
        ]
    );
    assert_eq!(warnings_for(&[&right_poll, send]).len(), 1);
    let failure = "0 fail send [[:send \"a\" 7]]\n";
    assert_eq!(warnings_for(&[send, failure, &right_poll]).len(), 1);
    let send_of_pair = "0 invoke send [[:send \"a\" [1 2]]]\n";
    assert_eq!(
        warnings_for(&[send_of_pair, &poll("\"a\" [[0 [1 2]]]")]),
        [""; 0]
    );
}

#[test]
fn poll_with_a_reversed_pair_gets_a_hint() {
    let has_hint = |pair: &str| {
        let text = format!(
            "0 invoke send [[:send \"a\" 7]]\n0 ok send [[:send \"a\" [3 7]]]\n\
             1 invoke poll [[:poll]]\n1 ok poll [[:poll {{\"a\" [{pair}]}}]]"
        );
        let warnings = read_warnings(&Kafka, &text).concat();
        warnings.contains("instead of [offset, message]")
    };
    assert_eq!(["[7 3]", "[7 4]"].map(has_hint), [true, false]);
}

#[test]
fn poll_with_several_unwritten_messages_counts_once() {
    let history = history("1 invoke poll [[:poll]]\n1 ok poll [[:poll {\"a\" [[0 7] [1 8]]}]]");
    assert_eq!(audit_history(&Kafka, &history, &settings(2))[0].count, 1);
}

#[test]
fn transaction_must_not_read_its_own_later_write() {
    let warnings_for = |earlier: &str, read: &str| {
        let text = format!(
            "{earlier}\n0 invoke txn [[:r 1 nil] [:w 1 8]]\n0 ok txn [[:r 1 {read}] [:w 1 8]]"
        );
        read_warnings(&TxnRwRegister, &text)
    };
    assert_eq!(
        warnings_for("", "8"),
        [
            "unwritten-value: operation 1 on n0 at 0.010 s read value 8 from key 1, which only a later step of the same \
             transaction writes"
        ]
    );
    assert_eq!(warnings_for("", "nil"), [""; 0]);
    assert_eq!(warnings_for("1 invoke txn [[:w 1 8]]", "8"), [""; 0]);
}

/// Read uncommitted allows a read of an aborted write, so that read is left to the checker.
#[test]
fn transaction_reads_only_earlier_writes_to_the_same_key() {
    for (workload, f, result) in [
        (&TxnRwRegister as &dyn Workload, "w", "7"),
        (&TxnListAppend, "append", "[7]"),
    ] {
        let count = |lines: &[&str]| read_warnings(workload, &lines.concat()).len();
        let write = |kind: &str, key: u8| format!("0 {kind} txn [[:{f} {key} 7]]\n");
        let read = format!("1 invoke txn [[:r 1 nil]]\n1 ok txn [[:r 1 {result}]]\n");
        assert_eq!(count(&[&write("invoke", 1), &read]), 0);
        assert_eq!(count(&[&write("invoke", 1), &write("fail", 1), &read]), 0);
        assert_eq!(count(&[&write("invoke", 2), &read]), 1);
        assert_eq!(count(&[&read, &write("invoke", 1)]), 1);
    }
}

/// Returns the values of `candidates` that a read may return after the adds of `deltas` have begun.
fn accepted_sums(workload: &dyn Workload, deltas: &[i64], candidates: &[i64]) -> Vec<i64> {
    let adds: String = (1..)
        .zip(deltas)
        .map(|(process, delta)| format!("{process} invoke add {delta}\n"))
        .collect();
    let is_accepted = |sum: &i64| {
        let text = format!("{adds}0 invoke read nil\n0 ok read {sum}");
        read_warnings(workload, &text).is_empty()
    };
    candidates.iter().copied().filter(is_accepted).collect()
}

#[test]
fn counter_read_must_be_the_sum_of_some_adds() {
    let candidates = Vec::from_iter(-9..=9);
    assert_eq!(accepted_sums(&GCounter, &[], &candidates), [0]);
    assert_eq!(accepted_sums(&GCounter, &[3, 1], &candidates), [0, 1, 3, 4]);
    assert_eq!(
        accepted_sums(&PnCounter, &[3, -2], &candidates),
        [-2, 0, 1, 3]
    );
}

#[test]
fn counter_with_too_many_gaps_keeps_its_bounds() {
    let deltas = Vec::from_iter((1..60).map(|exponent| 1 << exponent));
    let total: i64 = deltas.iter().sum();
    assert_eq!(
        accepted_sums(&GCounter, &deltas, &[-1, 0, 6, total, total + 1]),
        [0, 6, total]
    );
}

#[test]
fn counter_read_counts_an_add_from_its_start_unless_it_fails() {
    let warnings_for = |lines: &[&str]| read_warnings(&GCounter, &lines.join("\n"));
    let [add, read, result] = ["0 invoke add 3", "1 invoke read nil", "1 ok read 3"];
    assert_eq!(warnings_for(&[read, add, result]), [""; 0]);
    assert_eq!(warnings_for(&[add, "0 info add 3", read, result]), [""; 0]);
    assert_eq!(warnings_for(&[add, read, "1 ok read 3.0"]), [""; 0]);
    assert_eq!(warnings_for(&[read, result, add]).len(), 1);
    assert_eq!(warnings_for(&[add, read, result, "0 fail add 3"]).len(), 1);
    assert_eq!(warnings_for(&[add, read, "1 ok read 1.5"]).len(), 1);
    assert_eq!(
        warnings_for(&[add, "2 invoke add 1", read, "1 ok read 5"]),
        [
            "unwritten-value: operation 3 on n1 at 0.030 s returned 5, but the adds that had begun explain only 0 to 1 \
             or 3 to 4"
        ]
    );
}

#[test]
fn manual_request_that_is_not_an_operation_may_have_written_anything() {
    let request = "nemesis info request {:node \"n0\" :body {:type \"merge\" :total 3}}\n";
    let read = "1 invoke read nil\n1 ok read 3\n";
    assert_eq!(read_warnings(&GCounter, &[request, read].concat()), [""; 0]);
    assert_eq!(read_warnings(&GCounter, &[read, request].concat()).len(), 1);
}

#[test]
fn reply_must_return_each_write_unchanged() {
    let warnings_for = |workload: &dyn Workload, f: &str, value: &str| {
        let text =
            format!("0 invoke txn [[:r 2 nil] [:{f} 1 7]]\n0 ok txn [[:r 2 nil] [:{f} 1 {value}]]");
        read_warnings(workload, &text)
    };
    assert_eq!(
        warnings_for(&TxnRwRegister, "w", "nil"),
        [
            "altered-write: operation 1 on n0 at 0.010 s wrote value 7 to key 1, but the reply has null in its place"
        ]
    );
    assert_eq!(
        ["7", "7.0", "[7]"].map(|value| warnings_for(&TxnListAppend, "append", value).len()),
        [0, 0, 1]
    );
}

#[test]
fn written_register_must_exist() {
    let begin = "0 invoke write [1 7]\n";
    let end = "0 ok write [1 7]\n";
    let missing = ":error [:key-does-not-exist \"\"]";
    for (request, denial) in [
        ("1 invoke read [1 nil]\n", "1 ok read [1 nil]".to_owned()),
        (
            "1 invoke read [1 nil]\n",
            format!("1 fail read [1 nil] {missing}"),
        ),
        (
            "1 invoke cas [1 [2 3]]\n",
            format!("1 fail cas [1 [2 3]] {missing}"),
        ),
    ] {
        let warnings = read_warnings(&LinKv, &[begin, end, request, &denial].concat()).concat();
        assert!(
            warnings.starts_with("denied-write: operation 3 on n1"),
            "{denial}: {warnings}"
        );
        let concurrent = [begin, request, end, &denial].concat();
        let unknown_outcome = [begin, "0 info write [1 7]\n", request, &denial].concat();
        assert_eq!(read_warnings(&LinKv, &concurrent), [""; 0]);
        assert_eq!(read_warnings(&LinKv, &unknown_outcome), [""; 0]);
    }
}

#[test]
fn cas_must_match_a_value_that_is_certain() {
    let is_reported = |lines: &[&str]| !read_warnings(&LinKv, &lines.join("\n")).is_empty();
    let write = "0 invoke write [1 7]\n0 ok write [1 7]";
    let cas = "1 invoke cas [1 [7 8]]";
    let refusal = "1 fail cas [1 [7 8]] :error [:precondition-failed \"\"]";
    let other = "2 invoke write [1 5]";
    assert!(is_reported(&[write, cas, refusal]));
    assert!(is_reported(&[
        write,
        other,
        "2 fail write [1 5]",
        cas,
        refusal
    ]));
    assert!(!is_reported(&[
        write,
        other,
        "2 ok write [1 5]",
        cas,
        refusal
    ]));
    assert!(!is_reported(&[write, cas, other, refusal]));
    assert!(!is_reported(&[
        other,
        "2 info write [1 5]",
        write,
        cas,
        refusal
    ]));
    // The two writes overlap, so either one may be the last.
    let overlapping = [
        "0 invoke write [1 7]",
        other,
        "2 ok write [1 5]",
        "0 ok write [1 7]",
    ]
    .join("\n");
    assert!(!is_reported(&[&overlapping, cas, refusal]));
    assert!(!is_reported(&[
        write,
        cas,
        "1 fail cas [1 [7 8]] :error [:temporarily-unavailable \"\"]"
    ]));
}

#[test]
fn echo_must_be_answered_unless_there_is_a_fault() {
    let warnings_for = |first_lines: &str| {
        let timeout = "0 invoke echo \"b\"\n0 info echo \"b\" :error :net-timeout";
        read_warnings(&Echo, &format!("{first_lines}\n{timeout}"))
    };
    let success = "0 invoke echo \"a\"\n0 ok echo {:echo \"a\"}";
    assert_eq!(
        warnings_for(success),
        ["unanswered-echo: operation 3 on n0 at 0.030 s timed out, although there was no fault"]
    );
    assert_eq!(
        warnings_for(&format!("{success}\nnemesis info pause :one")),
        [""; 0]
    );
}
