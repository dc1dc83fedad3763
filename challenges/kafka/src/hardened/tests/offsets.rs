//! Tests what a shard makes of its committed entries.

use glomers::ExactJson;

use crate::hardened::failover::leadership::Incarnation;
use crate::hardened::shard::Shard;
use crate::hardened::shard::journal::tests::entry;
use crate::hardened::shard::journal::{Entry, Payload};

/// A node that is the origin of no entry.
const OTHER_NODE: Incarnation = Incarnation { node: 9, number: 1 };

#[test]
fn committed_messages_get_consecutive_offsets_per_key() {
    let mut shard = Shard::new();
    for (number, key) in (1..).zip(["a", "b", "a", "a"]) {
        assert!(shard.journal.append_next(entry(key, 0, 1, number)));
    }
    shard.commit_up_to(3, OTHER_NODE);
    assert_eq!(shard.read("b", 0), Some(2.into()));
    let message = |offset| shard.read("a", offset);
    assert_eq!(message(0), Some(1.into()));
    assert_eq!(message(1), Some(3.into()));
    assert_eq!(message(2), None, "the last message is not committed");
    assert_eq!(message(u64::MAX), None);
    assert_eq!(shard.read("c", 0), None);
}

/// The parts of three origins alternate. The third origin crashes before it has sent its whole message.
#[test]
fn large_message_is_joined_from_the_parts_of_its_origin() {
    let messages = ["€\"", "\\é", "x"].map(|text| ExactJson::from(vec![text.repeat(20_000)]));
    let mut requests = Vec::new();
    for (node, msg) in messages.iter().enumerate() {
        let (parts, last) = Payload::Msg(msg.clone()).split();
        assert!(parts.len() > 1);
        let payloads = parts.into_iter().chain((node < 2).then_some(last));
        requests.extend((1..).zip(payloads).map(|(number, payload)| Entry {
            payload,
            ..entry("a", node, 1, number)
        }));
    }
    requests.sort_by_key(|entry| entry.number);
    let mut shard = Shard::new();
    for entry in requests {
        assert!(shard.journal.append_next(entry));
    }
    shard.commit_up_to(usize::MAX, OTHER_NODE);
    assert_eq!(shard.logs["a"].len(), 2);
    assert_eq!(shard.read("a", 0).as_ref(), Some(&messages[1]));
    assert_eq!(shard.read("a", 1).as_ref(), Some(&messages[0]));
}

#[test]
fn highest_committed_consumer_offset_wins_and_takes_no_place_in_the_log() {
    let mut shard = Shard::new();
    for (number, offset) in (1..).zip([5, 3, 9]) {
        shard.journal.append_next(Entry {
            payload: Payload::Consumed(offset),
            ..entry("a", 0, 1, number)
        });
    }
    assert!(shard.consumed.is_empty());
    shard.commit_up_to(2, OTHER_NODE);
    assert_eq!(shard.consumed["a"], 5);
    assert!(shard.logs.is_empty());
}
