//! Tests that a cluster recovers from faults without new client requests.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::single_broker::{SingleBroker, empty_batch, member};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::wire::Batch;

impl SingleBroker {
    /// Advances time by `duration_ms` without delivering any messages. Returns the batches sent to `node`.
    fn batches_sent_within(&mut self, duration_ms: u64, node: usize) -> Vec<Batch> {
        let tick = |_| {
            self.now += Duration::from_millis(10);
            self.broker.handle_timers(self.now);
            self.take_batch_for(node)
        };
        (0..duration_ms / 10).map(tick).collect()
    }
}

#[test]
fn offset_committed_before_startup_is_replicated() {
    let now = Instant::now();
    let mut broker = Broker::new(0, 2, Settings::default());
    let offsets = BTreeMap::from([("k".into(), 5)]);
    broker.commit_offsets(offsets.clone(), now);
    broker.start(1, now);
    assert_eq!(
        SingleBroker { broker, now }.take_batch_for(1).offsets,
        offsets
    );
}

#[test]
fn next_heartbeat_relays_offset_to_all_but_its_sender() {
    for (node, is_relayed) in [(0, false), (2, true)] {
        let mut n1 = SingleBroker::start(1, 3);
        n1.run_until_proposal(50, &[0, 2]);
        let offsets = BTreeMap::from([("k".into(), 5)]);
        n1.receive(
            0,
            Batch {
                offsets,
                ..empty_batch(1)
            },
        );
        assert!(n1.take_batch_for(node).offsets.is_empty());
        let later_batches = n1.batches_sent_within(500, node);
        let has_offset = |batch: &Batch| batch.offsets.get("k") == Some(&5);
        assert_eq!(
            later_batches.iter().any(has_offset),
            is_relayed,
            "to n{node}"
        );
    }
}

/// `n1` has become the leader, and then crashed and restarted without its data. `n0` has learned from lin-kv that `n1`
/// leads, but only `n2` is in sync and can take over. `n0` must therefore send `n2` the record that names `n1` as the
/// leader.
#[test]
fn leadership_record_is_sent_to_successors_when_leader_dies() {
    let mut n0 = SingleBroker::start(0, 3);
    let new_record = n0
        .leadership()
        .with_new_leader(member(1), vec![member(1), member(2)]);
    n0.broker.apply_leadership(0, new_record.clone(), n0.now);
    n0.receive(1, empty_batch(2));
    let batches = n0.batches_sent_within(1100, 2);
    let announcement = (0, new_record);
    assert!(
        batches
            .iter()
            .any(|batch| batch.leaderships.contains(&announcement))
    );
}

/// After a partition of 30 s, `n2` sends one acknowledgement, of either all messages or only the first. The long wait
/// must not inflate the estimated round-trip time: if `n2` then falls silent, it must be considered dead within 1.3 s.
#[test]
fn long_partition_does_not_delay_the_next_failover() {
    for received in [u64::MAX, 1] {
        let mut n0 = SingleBroker::start(0, 3);
        n0.batches_sent_within(30_000, 2);
        n0.receive(
            2,
            Batch {
                received,
                ..empty_batch(1)
            },
        );
        let deadline = n0.now + Duration::from_millis(1300);
        assert!(
            n0.broker.links[2].dead_since(deadline).is_some(),
            "{received}"
        );
    }
}
