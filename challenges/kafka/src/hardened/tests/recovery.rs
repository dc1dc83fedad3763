//! Tests that a cluster recovers from faults by itself, even if clients send no more requests.
//!
//! `empty_batch(n)` creates a batch from a broker in its `n`th incarnation.

use super::single_broker::{SingleBroker, empty_batch, first_incarnation_of, first_member_on};
use crate::hardened::network::wire::Batch;

/// `n0` learns from lin-kv that `n1` is the new leader. `n1` then restarts and loses its data. Now `n2` is the only
/// in-sync replica, so only `n2` can take over. `n0` must therefore send the new leadership record to `n2`.
#[test]
fn leadership_record_is_sent_to_in_sync_replica_when_leader_restarts() {
    let mut n0 = SingleBroker::start(0, 3);
    let new_record = n0.leadership().with_new_leader(
        first_incarnation_of(1),
        vec![first_member_on(1), first_member_on(2)],
    );
    n0.broker.adopt(0, new_record.clone(), n0.now);
    // This batch comes from the second incarnation of `n1`, which shows that `n1` has restarted.
    n0.receive(1, empty_batch(2));
    let batches = n0.batches_sent_within(1100, 2);
    let shard = 0;
    let announcement = (shard, new_record);
    assert!(
        batches
            .iter()
            .any(|batch| batch.leaderships.contains(&announcement))
    );
}

/// After a partition of 30 s, `n2` acknowledges a message from before it. This long delay must not inflate `n0`'s lag
/// limit, so `n0` must soon drop `n1` if that stops replying.
#[test]
fn long_partition_does_not_delay_the_next_failover() {
    let mut n0 = SingleBroker::start(0, 3);
    n0.batches_sent_within(30_000, 2);
    n0.receive(
        2,
        Batch {
            received: 1,
            ..empty_batch(1)
        },
    );
    assert_eq!(n0.run_until_proposal(100, &[1, 2]), None);
    assert!(n0.run_until_proposal(1300, &[2]).is_some());
}
