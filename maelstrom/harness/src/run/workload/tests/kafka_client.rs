//! Tests how the client of the kafka workload tracks its read positions and commits offsets. A key's *read position* is
//! the offset at which the next poll of that key starts.

use super::*;

/// A wrapper that lets a test act as the server: the test sees the client's requests and supplies the replies.
struct TestClient(Box<dyn Client>);

impl TestClient {
    fn new() -> TestClient {
        TestClient(Kafka.client(&settings(1, 1, 1.0)))
    }

    /// Starts a poll, and returns the offsets in its request.
    fn start_poll(&mut self) -> Json {
        match self.0.invoke(&poll_invocation()) {
            Step::Call(request) => request["offsets"].clone(),
            other => panic!("expected a call, not {other:?}"),
        }
    }

    /// Replies to a poll with `msgs`, which maps each key to a list of `[offset, message]` pairs. Returns the commit
    /// request that the client sends next, if any.
    fn reply_to_poll(&mut self, msgs: Json) -> Option<Json> {
        match self.0.reply(
            &poll_invocation(),
            &json!({ "type": "poll_ok", "msgs": msgs }),
        ) {
            Ok(Step::Call(request)) => Some(request),
            Ok(Step::Ok(_)) => None,
            other => panic!("unexpected: {other:?}"),
        }
    }

    /// Assigns `keys` to the client. The client then requests the committed offsets of those keys, and this method
    /// replies with `committed`.
    fn assign(&mut self, keys: &[&str], committed: Json) {
        let assign = Invocation::new("assign", Value::vector(keys.iter().copied()));
        let request = self.0.invoke(&assign);
        assert!(matches!(request, Step::Call(body) if body["keys"] == json!(keys)));
        let reply = json!({ "type": "list_committed_offsets_ok", "offsets": committed });
        assert!(matches!(self.0.reply(&assign, &reply), Ok(Step::Ok(_))));
    }
}

fn poll_invocation() -> Invocation {
    Invocation::new("poll", crate::edn::parse("[[:poll]]").expect("valid EDN"))
}

#[test]
fn new_client_has_no_assigned_keys() {
    assert_eq!(TestClient::new().start_poll(), json!({}));
}

#[test]
fn client_commits_the_highest_offsets_after_a_nonempty_poll() {
    let mut client = TestClient::new();
    client.assign(&["1", "2", "3"], json!({}));
    client.start_poll();
    let commit = client.reply_to_poll(json!({ "1": [[4, 9], [7, 8]], "2": [], "3": [[0, 1]] }));
    assert_eq!(
        commit,
        Some(json!({ "type": "commit_offsets", "offsets": { "1": 7, "3": 0 } }))
    );
    let final_step = client
        .0
        .reply(&poll_invocation(), &json!({ "type": "commit_offsets_ok" }));
    let expected = "[[:poll {\"1\" [[4 9] [7 8]], \"2\" [], \"3\" [[0 1]]}]]";
    assert!(matches!(final_step, Ok(Step::Ok(value)) if value.to_string() == expected));
    assert_eq!(client.start_poll(), json!({ "1": 8, "2": 0, "3": 1 }));
    assert_eq!(client.reply_to_poll(json!({ "2": [] })), None);
    // Read positions never decrease.
    client.start_poll();
    client.reply_to_poll(json!({ "1": [[2, 7]] }));
    assert_eq!(client.start_poll()["1"], 8);
}

#[test]
fn failed_commit_does_not_roll_back_positions() {
    let mut client = TestClient::new();
    client.assign(&["1"], json!({}));
    client.start_poll();
    assert!(client.reply_to_poll(json!({ "1": [[0, 5]] })).is_some());
    // Simulate a failed commit by not replying to it. The next poll must still start at offset 1.
    assert_eq!(client.start_poll(), json!({ "1": 1 }));
    assert_eq!(client.reply_to_poll(json!({})), None);
}

#[test]
fn reassignment_keeps_existing_positions_and_starts_new_keys_at_zero() {
    let mut client = TestClient::new();
    // The server reports a committed offset of 40. The client ignores that offset, as Maelstrom's client does.
    client.assign(&["1", "2"], json!({ "1": 40 }));
    client.start_poll();
    client.reply_to_poll(json!({ "1": [[0, 5]], "2": [[0, 5], [1, 6]] }));
    client.assign(&["2", "3"], json!({ "3": 40 }));
    assert_eq!(client.start_poll(), json!({ "2": 2, "3": 0 }));
}

#[test]
fn seeking_to_the_beginning_resets_positions_without_a_request() {
    let mut client = TestClient::new();
    client.assign(&["1"], json!({}));
    client.start_poll();
    client.reply_to_poll(json!({ "1": [[0, 5]] }));
    let assign = Invocation::new("assign", Value::vector(["1"])).with("seek-to-beginning?", true);
    assert!(matches!(client.0.invoke(&assign), Step::Ok(_)));
    assert_eq!(client.start_poll(), json!({ "1": 0 }));
}
