//! Tests that a broker ignores stale messages, and that it sends urgent messages immediately.
//!
//! The tests use shard 0 of a three-node cluster, whose leader in epoch 0 is `n0`. `empty_batch(2)` creates a batch
//! from incarnation 2.

use tokio::time::Instant;

use super::single_broker::{SingleBroker, empty_batch, first_incarnation_of, first_member_on};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::network::wire::{Ack, AppendEntries, Batch, ForwardedRequests};
use crate::hardened::shard::journal::{Entry, Payload};
use crate::hardened::shard::placement;

/// Creates a batch that forwards a request for shard 0.
fn batch_with_request(incarnation: u64) -> Batch {
    let request = ForwardedRequests {
        first: 1,
        requests: vec![("a".into(), Payload::Msg(1.into()))],
    };
    Batch {
        forwarded: vec![(0, request)],
        ..empty_batch(incarnation)
    }
}

/// Creates a batch that replicates the first entry of shard 0's journal (its replicated log).
fn batch_with_entry(epoch: u64) -> Batch {
    let entry = Entry {
        key: "a".into(),
        payload: Payload::Msg(1.into()),
        origin: first_incarnation_of(0),
        number: 1,
    };
    let appended = AppendEntries {
        version: epoch,
        epoch,
        base: 0,
        from: 0,
        entries: vec![entry],
        committed: 0,
        joining: false,
        inherited: None,
        latest_request: None,
    };
    Batch {
        appended: vec![(0, appended)],
        ..empty_batch(1)
    }
}

fn batch_with_ack(epoch: u64) -> Batch {
    let ack = Ack {
        version: epoch,
        epoch,
        position: 0,
        committed: 0,
    };
    Batch {
        acks: vec![(0, ack)],
        ..empty_batch(1)
    }
}

/// Returns the number of entries that a batch carries for shard 0.
fn entry_count(batch: &Batch) -> usize {
    batch
        .appended
        .iter()
        .filter(|(shard, _)| *shard == 0)
        .map(|(_, appended)| appended.entries.len())
        .sum()
}

/// Starts `node` as a follower, and makes it forward a client request to the leader, `n0`. While that request is still
/// pending, `node` learns that `n1` is the new leader.
fn broker_after_leader_change(node: usize) -> SingleBroker {
    let mut keys = (0..).map(|key: u32| key.to_string());
    let key = keys
        .find(|key| placement::shard_of(key, 3) == 0)
        .expect("shard 0 has keys");
    let mut fixture = SingleBroker::start(node, 3);
    fixture
        .broker
        .submit(key.into(), Payload::Msg(1.into()), fixture.now);
    assert_eq!(fixture.take_batch_for(0).forwarded.len(), 1);
    let new_record = fixture.leadership().with_new_leader(
        first_incarnation_of(1),
        vec![first_member_on(1), first_member_on(2)],
    );
    fixture.broker.adopt(0, new_record, fixture.now);
    fixture
}

#[test]
fn message_before_startup_is_ignored() {
    let mut broker = Broker::new(0, 3, Settings::default());
    broker.receive(1, batch_with_request(1), Instant::now());
    assert_eq!(broker.shards[0].journal.len(), 0);
}

#[test]
fn message_from_an_earlier_incarnation_is_ignored() {
    let mut n0 = SingleBroker::start(0, 3);
    n0.receive(1, empty_batch(2));
    n0.receive(1, batch_with_request(1));
    assert_eq!(n0.broker.shards[0].journal.len(), 0);
    n0.receive(1, batch_with_request(2));
    assert_eq!(n0.broker.shards[0].journal.len(), 1);
}

#[test]
fn follower_ignores_entries_from_wrong_leader_or_epoch() {
    let mut n2 = SingleBroker::start(2, 3);
    // The first batch does not come from the leader, and the second batch has the wrong epoch.
    n2.receive(1, batch_with_entry(0));
    n2.receive(0, batch_with_entry(1));
    assert_eq!(n2.broker.shards[0].journal.len(), 0);
    n2.receive(0, batch_with_entry(0));
    assert_eq!(n2.broker.shards[0].journal.len(), 1);
}

#[test]
fn follower_replies_with_leadership_record_only_if_ack_is_stale() {
    let mut n0 = SingleBroker::start(0, 3);
    let new_record = n0.leadership().with_new_leader(
        first_incarnation_of(1),
        vec![first_member_on(1), first_member_on(2)],
    );
    n0.broker.adopt(0, new_record.clone(), n0.now);
    // `n0` is now a follower in epoch 1, so only the ack from epoch 0 is stale.
    n0.receive(2, batch_with_ack(1));
    assert_eq!(n0.take_batch_for(2).leaderships, []);
    n0.receive(2, batch_with_ack(0));
    assert_eq!(n0.take_batch_for(2).leaderships, [(0, new_record)]);
}

#[test]
fn leader_replicates_forwarded_request_immediately() {
    let mut n0 = SingleBroker::start(0, 3);
    n0.receive(1, batch_with_request(1));
    assert_eq!(entry_count(&n0.take_batch_for(2)), 1);
}

#[test]
fn pending_request_is_resent_to_new_leader_immediately() {
    assert_eq!(
        broker_after_leader_change(2)
            .take_batch_for(1)
            .forwarded
            .len(),
        1
    );
}

#[test]
fn new_leader_replicates_its_pending_request_immediately() {
    assert_eq!(
        entry_count(&broker_after_leader_change(1).take_batch_for(2)),
        1
    );
}

#[test]
fn request_is_resent_only_until_the_leader_has_it() {
    let mut n1 = SingleBroker::start(1, 3);
    n1.broker.submit("d".into(), Payload::Msg(1.into()), n1.now);
    let mut entry_batch = batch_with_entry(0);
    entry_batch.appended[0].1.entries[0].origin = first_incarnation_of(1);
    for (reply, resent_count) in [(empty_batch(1), 1), (entry_batch, 0)] {
        n1.batches_sent_within(500, 0);
        n1.receive(
            0,
            Batch {
                received: u64::MAX,
                ..reply
            },
        );
        assert_eq!(n1.take_batch_for(0).forwarded.len(), resent_count);
    }
}
