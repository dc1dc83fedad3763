//! Tests of when a broker proposes a new leadership record, and what it proposes.

use super::alone::{SingleBroker, batch, member};

#[test]
fn healthy_cluster_changes_no_record() {
    for (node, others) in [(0, [1, 2]), (1, [0, 2]), (2, [0, 1])] {
        assert_eq!(
            SingleBroker::start(node, 3).run(3000, &others),
            None,
            "n{node}"
        );
    }
}

#[test]
fn successor_takes_over_from_a_silent_leader() {
    let mut n1 = SingleBroker::start(1, 3);
    let expected = n1
        .leadership()
        .led_by(member(1), vec![member(1), member(2)]);
    assert_eq!(n1.run(1000, &[2]), None);
    assert_eq!(n1.run(1000, &[2]), Some(expected));
}

#[test]
fn isolated_follower_does_not_take_over() {
    assert_eq!(SingleBroker::start(1, 3).run(5000, &[]), None);
}

#[test]
fn successors_of_a_restarted_leader_take_over_one_after_the_other() {
    let [mut n1, mut n2] = [1, 2].map(|node| SingleBroker::start(node, 3));
    n1.receive(0, batch(2));
    n2.receive(0, batch(2));
    let leader = |node: &mut SingleBroker, ms| node.run(ms, &[]).map(|record| record.leader);
    assert_eq!(leader(&mut n1, 10), Some(member(1)));
    assert_eq!(leader(&mut n2, 190), None);
    assert_eq!(leader(&mut n2, 60), Some(member(2)));
}

/// The silent members have the only other replicas of the committed entries.
#[test]
fn silent_members_stay_in_sync_if_the_new_leader_has_no_quorum_without_them() {
    let record = SingleBroker::start(1, 4)
        .run(5000, &[3])
        .expect("n3 can join");
    assert_eq!(record.in_sync, [1, 0, 2].map(member));
}

/// If the minority acted first, two nodes that are cut off together would make the shard unavailable to the other
/// three.
#[test]
fn minority_waits_for_the_majority_to_act_first() {
    let mut n0 = SingleBroker::start(0, 5);
    assert_eq!(n0.run(3500, &[1]), None);
    let record = n0.run(1000, &[1]).expect("the majority is dead");
    assert_eq!(record.in_sync, [0, 1].map(member));
}

#[test]
fn leader_removes_a_silent_follower() {
    let record = SingleBroker::start(0, 3)
        .run(2000, &[2])
        .expect("n1 is dead");
    assert_eq!(record.in_sync, [0, 2].map(member));
}

/// For a moment `n1` counts as dead and `n2` as alive, only because `n2` answered last.
#[test]
fn isolated_leader_removes_no_follower() {
    let mut n0 = SingleBroker::start(0, 3);
    assert_eq!(n0.run(450, &[2]), None);
    assert_eq!(n0.run(5000, &[]), None);
}

#[test]
fn only_changed_records_are_logged() {
    let mut n2 = SingleBroker::start(2, 3);
    assert!(n2.broker.take_log().is_empty());
    let newer = n2
        .leadership()
        .led_by(member(1), vec![member(1), member(2)]);
    n2.broker.adopt(0, newer, n2.now);
    let line = "shard 0, version 1: led by n1 in epoch 1, in sync [1, 2]";
    assert_eq!(n2.broker.take_log(), [line]);
}
