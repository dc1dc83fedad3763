//! These tests check when a broker proposes a new leadership record, and what it proposes. Initially, `n0` is the
//! leader, and `n0`, `n1` and `n2` are in sync.
//!
//! Three examples show how to read the tests. `SingleBroker::start(1, 3)` starts only the broker `n1` of a three-node
//! cluster. `run_until_proposal(1000, &[2])` runs that broker for up to 1000 ms, during which only `n2` replies to it.
//! `first_incarnation_of(1)` is `n1` before any restart.

use tokio::time::Instant;

use super::single_broker::{
    SingleBroker, caught_up_batch, empty_batch, first_incarnation_of, first_member_on,
};
use crate::hardened::broker::Broker;
use crate::hardened::disk::registration::Registration;
use crate::hardened::failover::leadership::{Leadership, Member};
use crate::hardened::network::wire::{AppendEntries, Batch};
use crate::hardened::settings::Settings;
use crate::hardened::shard::journal::Payload;

/// A key of shard 0.
const KEY: &str = "d";

#[test]
fn healthy_cluster_makes_no_proposals() {
    for (node, others) in [(0, [1, 2]), (1, [0, 2]), (2, [0, 1])] {
        assert_eq!(
            SingleBroker::start(node, 3).run_until_proposal(3000, &others),
            None,
            "n{node}"
        );
    }
}

#[test]
fn first_follower_takes_over_from_an_unreachable_leader() {
    let mut n1 = SingleBroker::start(1, 3);
    let expected = n1.leadership().with_new_leader(
        first_incarnation_of(1),
        vec![first_member_on(1), first_member_on(2)],
    );
    assert_eq!(n1.run_until_proposal(800, &[2]), None);
    assert_eq!(n1.run_until_proposal(1000, &[2]), Some(expected));
}

#[test]
fn isolated_follower_does_not_take_over() {
    assert_eq!(
        SingleBroker::start(1, 3).run_until_proposal(5000, &[]),
        None
    );
}

/// `n1` has taken over, but lin-kv's reply to it was lost. It answers the requests of `n2` with the old record.
#[test]
fn leader_that_missed_its_own_takeover_gets_the_record() {
    let mut n2 = SingleBroker::start(2, 3);
    let old_record = n2.leadership();
    let in_sync = [1, 2].map(first_member_on).into();
    let new_record = old_record.with_new_leader(first_incarnation_of(1), in_sync);
    let batch_with = |record: &Leadership| Batch {
        leaderships: vec![(0, record.clone())],
        ..empty_batch(1)
    };
    n2.receive(0, batch_with(&new_record));
    for (record, expects_answer) in [(&new_record, false), (&old_record, true)] {
        n2.receive(1, batch_with(record));
        let records = n2.take_batch_for(1).leaderships;
        assert_eq!(records.contains(&(0, new_record.clone())), expects_answer);
    }
}

/// Followers try to take over one after another, 200 ms apart.
#[test]
fn takeovers_after_leader_restart_are_staggered() {
    let [mut n1, mut n2] = [1, 2].map(|node| SingleBroker::start(node, 3));
    // Both followers receive a batch of messages from `n0`. The batch carries incarnation 2, which shows that `n0` has
    // restarted.
    n1.receive(0, empty_batch(2));
    n2.receive(0, empty_batch(2));
    let proposed_leader = |node: &mut SingleBroker, duration_ms| {
        node.run_until_proposal(duration_ms, &[3 - node.broker.me.node])
            .map(|record| record.leader)
    };
    assert_eq!(proposed_leader(&mut n1, 10), Some(first_incarnation_of(1)));
    assert_eq!(proposed_leader(&mut n2, 190), None);
    assert_eq!(proposed_leader(&mut n2, 100), Some(first_incarnation_of(2)));
}

/// `n2` would be second in turn, but `n1` is unreachable when the leader restarts.
#[test]
fn unreachable_follower_does_not_delay_the_next_one() {
    let mut n2 = SingleBroker::start(2, 5);
    assert_eq!(n2.run_until_proposal(1100, &[0, 3, 4]), None);
    n2.receive(0, empty_batch(2));
    let record = n2
        .run_until_proposal(10, &[])
        .expect("n2 takes over at once");
    assert_eq!(record.leader, first_incarnation_of(2));
}

/// `n1` takes over while `n0` and `n2` are unreachable. `n3` replies, but is not in sync. `n0` and `n2` must
/// therefore stay in the in-sync set. Otherwise `n1` would hold the only replica of the committed entries.
#[test]
fn takeover_keeps_unreachable_replicas_if_too_few_others_remain() {
    let record = SingleBroker::start(1, 4)
        .run_until_proposal(7000, &[3])
        .expect("n1 takes over, because n3 replies and can become its follower");
    assert_eq!(record.in_sync, [1, 0, 2].map(first_member_on));
}

#[test]
fn two_of_five_nodes_never_go_on_alone() {
    assert_eq!(
        SingleBroker::start(0, 5).run_until_proposal(10_000, &[1]),
        None
    );
}

/// `n0` has heard from two incarnations of `n1`, and from no other node. They are not two replicas.
#[test]
fn restarted_follower_is_not_counted_twice() {
    let mut n0 = SingleBroker::start(0, 5);
    n0.receive(1, empty_batch(1));
    assert_eq!(n0.run_until_proposal(5000, &[1]), None);
    n0.receive(1, caught_up_batch(2));
    let record = n0.run_until_proposal(200, &[]).expect("n1 joins again");
    let nodes = Vec::from_iter(record.in_sync.iter().map(|member| member.node));
    assert_eq!(nodes, [0, 1, 2]);
}

/// `n1` would be the first choice, but it has restarted and has not caught up.
#[test]
fn node_that_has_the_journal_replaces_a_restarted_follower() {
    let mut n0 = SingleBroker::start(0, 5);
    n0.receive(3, caught_up_batch(1));
    n0.receive(1, empty_batch(2));
    let record = n0.run_until_proposal(10, &[]).expect("n3 joins at once");
    assert_eq!(record.in_sync, [0, 2, 3].map(first_member_on));
}

/// `n1` acknowledges every batch, but never the entry.
#[test]
fn follower_that_answers_without_progress_is_dropped() {
    let mut n0 = SingleBroker::start(0, 3);
    n0.broker.submit(KEY.into(), Payload::Msg(1.into()), n0.now);
    n0.receive(2, ack_of_first_entry());
    let record = n0.run_until_proposal(1000, &[1, 2]).expect("n0 drops n1");
    assert_eq!(record.in_sync, [0, 2].map(first_member_on));
}

#[test]
fn entry_commits_when_the_joining_node_that_it_waits_for_dies() {
    let mut n0 = SingleBroker::start(0, 3);
    let pair = n0
        .leadership()
        .with_in_sync([0, 1].map(first_member_on).into());
    n0.broker.adopt(0, pair, n0.now);
    let (_, mut offset) = n0.broker.submit(KEY.into(), Payload::Msg(1.into()), n0.now);
    assert_eq!(n0.run_until_proposal(100, &[1, 2]), None);
    n0.receive(1, ack_of_first_entry());
    assert!(offset.try_recv().is_err(), "n2 is joining");
    n0.receive(2, empty_batch(2));
    n0.run_until_proposal(10, &[]);
    assert_eq!(offset.try_recv(), Ok(0));
}

fn ack_of_first_entry() -> Batch {
    let mut batch = caught_up_batch(1);
    batch.acks[0].1.position = 1;
    batch
}

/// Two replicas are enough here. `n0` reaches only `n1`, so the two form a minority. `n0` waits 4 s before it removes the
/// unreachable replica. This gives the other three nodes time to take over. Without the wait, the minority
/// would keep the leadership, and the majority could not accept `send` requests.
#[test]
fn minority_waits_for_the_majority_to_act_first() {
    let mut n0 = SingleBroker::start(0, 5);
    n0.broker.min_in_sync = 2;
    assert_eq!(n0.run_until_proposal(3500, &[1]), None);
    let record = n0
        .run_until_proposal(1000, &[1])
        .expect("n0 stops waiting for the unreachable majority");
    assert_eq!(record.in_sync, [0, 1].map(first_member_on));
}

#[test]
fn leader_drops_an_unreachable_follower() {
    let record = SingleBroker::start(0, 3)
        .run_until_proposal(2000, &[2])
        .expect("n0 proposes to remove the unreachable n1");
    assert_eq!(record.in_sync, [0, 2].map(first_member_on));
}

/// The leader loses contact with `n1`, and 200 ms later with `n2`. The silence of `n1` therefore reaches the usual
/// lag limit first. In fact the leader itself is isolated, so it must not remove `n1`.
#[test]
fn isolated_leader_does_not_drop_followers() {
    let mut n0 = SingleBroker::start(0, 3);
    assert_eq!(n0.run_until_proposal(200, &[2]), None);
    assert_eq!(n0.run_until_proposal(5000, &[]), None);
}

/// Returns the broker's new log lines in a cluster whose nodes are not named after their indexes.
fn take_log_lines(broker: &mut Broker) -> Vec<String> {
    let nodes = ["a", "b", "c", "d"].map(Into::into);
    broker
        .events
        .drain(..)
        .map(|event| event.describe(&nodes))
        .collect()
}

#[test]
fn only_a_new_record_produces_a_log_line() {
    let mut n2 = SingleBroker::start(2, 3);
    assert!(take_log_lines(&mut n2.broker).is_empty());
    let new_record = n2.leadership().with_new_leader(
        first_incarnation_of(1),
        vec![first_member_on(1), first_member_on(2)],
    );
    n2.broker.adopt(0, new_record, n2.now);
    let line = "shard 0, version 1: led by b in epoch 1, in sync [b, c]";
    assert_eq!(take_log_lines(&mut n2.broker), [line]);
}

#[test]
fn restarted_node_logs_once_that_no_shard_lacks_a_replica() {
    let now = Instant::now();
    let mut n3 = Broker::new(3, 4, Settings::default());
    n3.start(Registration::with_new_disk(2), now);
    let [n0, n1, n2, old_n3] = [0, 1, 2, 3].map(first_member_on);
    let new_n3 = n3.my_member;
    n3.take_due_batches(now);
    let mut record = Leadership::initial(0, 4, 3);
    let mut is_logged_after = |shard, in_sync: &[Member], joining| {
        record = record.with_in_sync(in_sync.to_vec());
        let append = AppendEntries {
            version: record.version,
            epoch: 0,
            base: 0,
            from: 0,
            entries: Vec::new(),
            committed: 0,
            joining,
            inherited: None,
            latest_request: None,
        };
        let batch = Batch {
            leaderships: vec![(shard, record.clone())],
            appended: vec![(shard, append)],
            received: 1,
            ..empty_batch(1)
        };
        n3.receive(0, batch, now);
        n3.handle_timers(n3.review_at);
        take_log_lines(&mut n3)
            .iter()
            .any(|line| line == "this node is back in sync")
    };
    assert!(!is_logged_after(0, &[n0, n1, n2], false));
    assert!(!is_logged_after(1, &[n0, n1, new_n3], false));
    assert!(!is_logged_after(2, &[n0, new_n3], false));
    assert!(!is_logged_after(3, &[n0, n1, old_n3], false));
    assert!(!is_logged_after(3, &[n0, n1], false));
    assert!(
        !is_logged_after(3, &[n0, n1, n2], true),
        "the joining node may be the old n3"
    );
    assert!(is_logged_after(3, &[n0, n1, new_n3], false));
    assert!(!is_logged_after(2, &[n0, n1, new_n3], false));
}
