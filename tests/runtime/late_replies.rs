//! Replies that come after a retry: which calls they complete, and which they must not.

use glomers::TestNode;
use glomers::prelude::*;

use crate::rig::ms;

/// Each request names an operation that the node retries.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Operation {
    Read,
    PatientRead,
    ReadWithOwnTimeout,
    ReadOfAnotherKeyEachTime,
    WriteAndRead,
    RetriedWriteAndRead,
    TwoReads,
}

struct Retrying;

impl Node for Retrying {
    type Request = Operation;
    type Reply = Value;

    async fn handle(&self, operation: Operation, cx: &Context) -> Result<Value> {
        let backoff = Backoff::default();
        let kv = cx.lin_kv();
        let mut attempt_count = 0;
        let attempt = async || {
            attempt_count += 1;
            match operation {
                Operation::Read => kv.read::<Value>("key").await,
                Operation::PatientRead => {
                    cx.retry_patiently(backoff, async |cx| cx.lin_kv().read("key").await)
                        .await
                }
                Operation::ReadWithOwnTimeout => cx.lin_kv().within(ms(1000)).read("key").await,
                Operation::ReadOfAnotherKeyEachTime => kv.read(attempt_count).await,
                Operation::WriteAndRead => {
                    kv.write("key", 1).await?;
                    kv.read("key").await
                }
                Operation::RetriedWriteAndRead => {
                    cx.retry(backoff, async || kv.write("key", 1).await).await?;
                    kv.read("key").await
                }
                Operation::TwoReads => {
                    kv.read::<Value>("key").await?;
                    kv.read("key").await
                }
            }
        };
        let value = cx.retry(backoff, attempt).await?;
        Ok(json!({"type": "done", "value": value}))
    }
}

/// Starts an operation, and returns the node and its first request.
fn start(operation: &str) -> (TestNode, Value) {
    let mut node = TestNode::start(|_| Retrying);
    node.send("c1", json!({"type": operation, "msg_id": 1}));
    let request = sent_within(&mut node, 1).remove(0);
    (node, request)
}

fn sent_within(node: &mut TestNode, millis: u64) -> Vec<Value> {
    node.run_for(ms(millis));
    Vec::from_iter(std::iter::from_fn(|| node.next_body()))
}

/// Answers a request with `body`, and returns what the node then sends.
fn answer_with(node: &mut TestNode, request: &Value, mut body: Value) -> Vec<Value> {
    body["in_reply_to"] = request["msg_id"].clone();
    node.send("lin-kv", body);
    sent_within(node, 1)
}

fn answer(node: &mut TestNode, request: &Value) -> Vec<Value> {
    answer_with(node, request, json!({"type": "ok", "value": 7}))
}

fn done() -> Value {
    json!({"type": "done", "value": 7, "in_reply_to": 1})
}

/// The reply arrives during an attempt or during the pause before one, depending on the round trip.
#[test]
fn reply_to_the_first_attempt_completes_the_retry() {
    for operation in ["read", "patient_read"] {
        for round_trip in (1010..20_000).step_by(490) {
            let (mut node, first) = start(operation);
            sent_within(&mut node, round_trip);
            let mut sent = answer(&mut node, &first);
            sent.extend(sent_within(&mut node, 1000));
            assert_eq!(sent, [done()], "{operation} with {round_trip} ms");
        }
    }
}

#[test]
fn late_reply_counts_after_a_transient_error_of_another_attempt() {
    let (mut node, first) = start("read");
    let second = sent_within(&mut node, 1100).remove(0);
    answer_with(&mut node, &second, json!({"type": "error", "code": 11}));
    assert_eq!(sent_within(&mut node, 200).len(), 1);
    assert_eq!(answer(&mut node, &first), [done()]);
}

/// The second attempt may yet take effect.
#[test]
fn late_permanent_error_is_indefinite() {
    let (mut node, first) = start("read");
    sent_within(&mut node, 1100);
    let sent = answer_with(&mut node, &first, json!({"type": "error", "code": 22}));
    assert_eq!(sent[0]["code"], 13);
}

#[test]
fn late_reply_is_ignored_with_an_explicit_timeout_or_another_request() {
    for operation in ["read_with_own_timeout", "read_of_another_key_each_time"] {
        let (mut node, first) = start(operation);
        let second = sent_within(&mut node, 1100).remove(0);
        assert!(answer(&mut node, &first).is_empty(), "{operation}");
        assert_eq!(answer(&mut node, &second), [done()], "{operation}");
    }
}

#[test]
fn read_after_a_write_ignores_the_reply_to_a_read_before_it() {
    for operation in ["write_and_read", "retried_write_and_read"] {
        let (mut node, first_write) = start(operation);
        let first_read = answer(&mut node, &first_write).remove(0);
        let second_write = sent_within(&mut node, 1100).remove(0);
        let second_read = answer(&mut node, &second_write).remove(0);
        assert!(answer(&mut node, &first_read).is_empty(), "{operation}");
        assert_eq!(answer(&mut node, &second_read), [done()], "{operation}");
    }
}

#[test]
fn call_that_has_succeeded_leaves_no_attempt_to_the_next() {
    let (mut node, first) = start("two_reads");
    let duplicate = sent_within(&mut node, 1100).remove(0);
    let next_read = answer(&mut node, &first).remove(0);
    assert!(answer(&mut node, &duplicate).is_empty());
    assert_eq!(answer(&mut node, &next_read), [done()]);
}
