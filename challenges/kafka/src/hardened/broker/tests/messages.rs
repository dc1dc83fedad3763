//! Tests of which messages a broker ignores, and which it sends without delay.

use tokio::time::Instant;

use super::alone::{SingleBroker, batch, member};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::journal::Entry;
use crate::hardened::placement;
use crate::hardened::wire::{Ack, Appended, Batch, Forwarded};

/// Creates a message that commits an offset of the key `a`.
fn with_offset(incarnation: u64) -> Batch {
    Batch {
        offsets: [("a".into(), 5)].into(),
        ..batch(incarnation)
    }
}

/// Creates a message with the first entry of shard 0.
fn with_entry(epoch: u64) -> Batch {
    let entry = Entry {
        key: "a".into(),
        msg: 1.into(),
        origin: member(0),
        number: 1,
    };
    let appended = Appended {
        version: epoch,
        epoch,
        base: 0,
        from: 0,
        entries: vec![entry],
        committed: 0,
        joining: false,
    };
    Batch {
        appended: vec![(0, appended)],
        ..batch(1)
    }
}

fn with_ack(epoch: u64) -> Batch {
    let ack = Ack {
        version: epoch,
        epoch,
        position: 0,
        committed: 0,
        resend: false,
    };
    Batch {
        acks: vec![(0, ack)],
        ..batch(1)
    }
}

/// Returns the number of entries of shard 0 in a message.
fn entries_in(batch: &Batch) -> usize {
    let of_shard = batch.appended.iter().filter(|(shard, _)| *shard == 0);
    of_shard.map(|(_, appended)| appended.entries.len()).sum()
}

/// Starts a follower that has sent a client's message to `n0`, and then learns that `n1` leads.
fn after_change_of_leader(node: usize) -> SingleBroker {
    let mut keys = (0..).map(|key: u32| key.to_string());
    let key = keys.find(|key| placement::shard_of(key, 3) == 0);
    let key = key.expect("shard 0 has keys");
    let mut fixture = SingleBroker::start(node, 3);
    fixture.broker.submit(key.into(), 1.into(), fixture.now);
    assert_eq!(fixture.sent_to(0).forwarded.len(), 1);
    let newer = fixture
        .leadership()
        .led_by(member(1), vec![member(1), member(2)]);
    fixture.broker.adopt(0, newer, fixture.now);
    fixture
}

#[test]
fn message_before_the_start_is_ignored() {
    let mut broker = Broker::new(0, 3, Settings::default());
    broker.receive(1, with_offset(1), Instant::now());
    assert!(broker.offsets.is_empty());
}

#[test]
fn message_from_an_earlier_incarnation_is_ignored() {
    let mut n0 = SingleBroker::start(0, 3);
    n0.receive(1, batch(2));
    n0.receive(1, with_offset(1));
    assert!(n0.broker.offsets.is_empty());
    n0.receive(1, with_offset(2));
    assert_eq!(n0.broker.offsets["a"], 5);
}

#[test]
fn follower_stores_only_entries_of_the_leader_and_epoch_that_it_knows() {
    let mut n2 = SingleBroker::start(2, 3);
    n2.receive(1, with_entry(0));
    n2.receive(0, with_entry(1));
    assert_eq!(n2.broker.shards[0].journal.len(), 0);
    n2.receive(0, with_entry(0));
    assert_eq!(n2.broker.shards[0].journal.len(), 1);
}

#[test]
fn follower_sends_its_record_only_for_an_ack_of_an_earlier_epoch() {
    let mut n0 = SingleBroker::start(0, 3);
    let newer = n0
        .leadership()
        .led_by(member(1), vec![member(1), member(2)]);
    n0.broker.adopt(0, newer.clone(), n0.now);
    n0.receive(2, with_ack(1));
    assert_eq!(n0.sent_to(2).leaderships, []);
    n0.receive(2, with_ack(0));
    assert_eq!(n0.sent_to(2).leaderships, [(0, newer)]);
}

#[test]
fn leader_replicates_a_forwarded_request_at_once() {
    let mut n0 = SingleBroker::start(0, 3);
    let request = Forwarded {
        first: 1,
        requests: vec![("a".into(), 1.into())],
    };
    let forwarded = vec![(0, request)];
    n0.receive(
        1,
        Batch {
            forwarded,
            ..batch(1)
        },
    );
    assert_eq!(entries_in(&n0.sent_to(2)), 1);
}

#[test]
fn request_in_flight_goes_to_the_new_leader_at_once() {
    assert_eq!(after_change_of_leader(2).sent_to(1).forwarded.len(), 1);
}

#[test]
fn new_leader_replicates_its_own_request_in_flight_at_once() {
    assert_eq!(entries_in(&after_change_of_leader(1).sent_to(2)), 1);
}
