//! Tests that a cluster recovers from faults without new client requests.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::alone::{SingleBroker, batch, member};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::wire::Batch;

impl SingleBroker {
    /// Advances time by `ms` milliseconds without incoming messages. Returns the messages sent to a node.
    fn sent_within(&mut self, ms: u64, node: usize) -> Vec<Batch> {
        let tick = |_| {
            self.now += Duration::from_millis(10);
            self.broker.handle_timers(self.now);
            self.sent_to(node)
        };
        (0..ms / 10).map(tick).collect()
    }
}

#[test]
fn offset_committed_before_the_start_is_replicated() {
    let now = Instant::now();
    let mut broker = Broker::new(0, 2, Settings::default());
    let offsets = BTreeMap::from([("k".into(), 5)]);
    broker.commit_offsets(offsets.clone(), now);
    broker.start(1, now);
    assert_eq!(SingleBroker { broker, now }.sent_to(1).offsets, offsets);
}

#[test]
fn received_offset_is_relayed_with_the_next_heartbeat_but_not_returned() {
    for (node, is_relayed) in [(0, false), (2, true)] {
        let mut n1 = SingleBroker::start(1, 3);
        n1.run(50, &[0, 2]);
        let offsets = BTreeMap::from([("k".into(), 5)]);
        n1.receive(
            0,
            Batch {
                offsets,
                ..batch(1)
            },
        );
        assert!(n1.sent_to(node).offsets.is_empty());
        let later = n1.sent_within(500, node);
        let has_offset = |batch: &Batch| batch.offsets.get("k") == Some(&5);
        assert_eq!(later.iter().any(has_offset), is_relayed, "to n{node}");
    }
}

/// `n1` has taken over and died. `n0` knows that from lin-kv, but only `n2` can take over.
#[test]
fn record_of_a_dead_leader_is_sent_to_its_successors() {
    let mut n0 = SingleBroker::start(0, 3);
    let newer = n0
        .leadership()
        .led_by(member(1), vec![member(1), member(2)]);
    n0.broker.adopt(0, newer.clone(), n0.now);
    n0.receive(1, batch(2));
    let sent = n0.sent_within(1100, 2);
    let announcement = (0, newer);
    assert!(
        sent.iter()
            .any(|batch| batch.leaderships.contains(&announcement))
    );
}

/// The first acknowledgement after the partition covers either all messages, or only one from before it.
#[test]
fn long_partition_does_not_delay_the_next_failover() {
    for received in [u64::MAX, 1] {
        let mut n0 = SingleBroker::start(0, 3);
        n0.sent_within(30_000, 2);
        n0.receive(
            2,
            Batch {
                received,
                ..batch(1)
            },
        );
        let later = n0.now + Duration::from_millis(1300);
        assert!(n0.broker.links[2].dead_since(later).is_some(), "{received}");
    }
}
