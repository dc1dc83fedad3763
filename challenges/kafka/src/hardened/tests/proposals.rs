//! Tests how a broker handles the outcomes of its proposals. `from` is the record that a proposal expects, and `to` is
//! the new one.

use std::time::Duration;

use tokio::time::Instant;

use super::single_broker::{empty_batch, first_incarnation_of, first_member_on};
use crate::Settings;
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::leadership::{Leadership, Proposal};
use crate::hardened::shard::PendingProposal;

const TICK: Duration = Duration::from_millis(50);

/// Advances time until the broker makes a proposal for shard 0. The broker receives no messages in the meantime.
fn next_proposal(broker: &mut Broker, now: &mut Instant) -> Proposal {
    for _ in 0..200 {
        *now += TICK;
        broker.handle_timers(*now);
        while let Some(proposal) = broker.proposals.pop_front() {
            if proposal.shard == 0 {
                return proposal;
            }
        }
    }
    panic!("the broker made no proposal");
}

/// Creates the broker for `n2` in a three-node cluster. Shard 0 is led by `n0` and replicated to `n1`, so `n2` is not
/// an in-sync replica.
///
/// The leader has restarted, so `n2` reads the current leadership record by making a no-op proposal, in which `to`
/// equals `from`.
fn out_of_sync_broker(now: Instant) -> Broker {
    let settings = Settings {
        replicas: Some(2),
        ..Settings::default()
    };
    let node = 2;
    let node_count = 3;
    let incarnation = 1;
    let mut broker = Broker::new(node, node_count, settings);
    broker.start(Registration::with_new_disk(incarnation), now);
    broker.receive(0, empty_batch(2), now);
    broker
}

#[test]
fn proposal_is_retried_after_a_lin_kv_error() {
    let mut now = Instant::now();
    let mut broker = out_of_sync_broker(now);
    let first_proposal = next_proposal(&mut broker, &mut now);
    broker.on_proposal_failed(&first_proposal, now);
    assert!(
        broker.shards[0].pending.is_some(),
        "the proposal may have taken effect"
    );
    assert_eq!(next_proposal(&mut broker, &mut now), first_proposal);
    let current_record = first_proposal.from.with_in_sync(vec![first_member_on(0)]);
    broker.on_proposal_decided(&first_proposal, current_record.clone(), now);
    assert!(broker.shards[0].pending.is_none());
    assert_eq!(broker.shards[0].leadership, Some(current_record));
}

/// A new proposal has replaced an old one. When the old proposal's outcome arrives, the new proposal must stay pending.
#[test]
fn outcome_of_old_proposal_does_not_clear_new_proposal() {
    let mut now = Instant::now();
    let mut broker = out_of_sync_broker(now);
    let first_proposal = next_proposal(&mut broker, &mut now);
    let new_record: Leadership = first_proposal
        .from
        .with_in_sync(vec![first_member_on(0), first_member_on(2)]);
    broker.adopt(0, new_record.clone(), now);
    let takeover = Proposal {
        shard: 0,
        to: new_record.with_new_leader(first_incarnation_of(2), vec![first_member_on(2)]),
        from: new_record,
    };
    broker.shards[0].pending = Some(PendingProposal {
        proposal: takeover.clone(),
        retry_at: None,
    });
    broker.on_proposal_decided(&first_proposal, takeover.from.clone(), now);
    assert!(broker.shards[0].pending.is_some());
    broker.on_proposal_decided(&takeover, takeover.to.clone(), now);
    assert!(broker.shards[0].is_leader());
}
