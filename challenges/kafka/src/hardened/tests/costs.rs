//! Tests that what a broker displays and sends does not grow with its history.

use serde_json::json;
use tokio::time::Instant;

use super::single_broker::{SingleBroker, empty_batch};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::network::wire::Batch;
use crate::hardened::shard::journal::Payload;

#[test]
fn displayed_state_has_only_the_most_recent_keys() {
    let now = Instant::now();
    let mut broker = Broker::new(0, 1, Settings::default());
    broker.start(Registration::with_new_disk(1), now);
    for key in (0..=150).chain([7]) {
        broker.submit(key.to_string().into(), Payload::Msg(1.into()), now);
    }
    let state = json!(broker.display_state(&["n0".into()]));
    let expected: Vec<_> = (140..=150).chain([7]).map(|key| key.to_string()).collect();
    assert_eq!(state["leads"], json!(expected));
    assert_eq!(state["logs"]["7"]["committed"], 2);
}

#[test]
fn poll_is_limited_in_bytes_but_returns_a_message_of_any_size() {
    let now = Instant::now();
    let mut broker = Broker::new(0, 1, Settings::default());
    broker.start(Registration::with_new_disk(1), now);
    for (key, count, bytes) in [("a", 9, 200_000), ("b", 9, 200_000), ("c", 2, 1_100_000)] {
        for _ in 0..count {
            broker.submit(key.into(), Payload::Msg("x".repeat(bytes).into()), now);
        }
    }
    let counts = |keys: &[&str]| {
        let offsets = keys.iter().map(|key| ((*key).into(), 0)).collect();
        Vec::from_iter(broker.poll(&offsets).values().map(Vec::len))
    };
    assert_eq!(counts(&["a"]), [5]);
    assert_eq!(counts(&["a", "b"]), [3, 2]);
    assert_eq!(counts(&["c"]), [1]);
    assert_eq!(counts(&["a", "c"]), [1]);
}

#[test]
fn unreachable_peer_gets_its_backlog_only_when_it_answers() {
    let mut n0 = SingleBroker::start(0, 3);
    for key in (0..100).map(|key| key.to_string()) {
        n0.broker.submit(key.into(), Payload::Msg(1.into()), n0.now);
    }
    let entry_count = |batch: &Batch| -> usize {
        batch
            .appended
            .iter()
            .map(|(_, append)| append.entries.len())
            .sum()
    };
    // The first copy is lost.
    n0.batches_sent_within(1000, 2);
    for batch in n0.batches_sent_within(5000, 2) {
        assert_eq!(entry_count(&batch), 0);
    }

    n0.receive(
        2,
        Batch {
            received: u64::MAX,
            ..empty_batch(1)
        },
    );
    let backlog = n0.broker.shards[0].journal.len();
    assert!(backlog > 0);
    assert_eq!(entry_count(&n0.take_batch_for(2)), backlog);
}
