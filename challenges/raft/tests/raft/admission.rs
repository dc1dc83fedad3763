//! Servers with empty disks: the first start of a cluster, and the loss of a disk. `safety.rs` adds random
//! schedules.

use raft::{Config, Note, Rpc};

use crate::cluster::{Cluster, Timed};

const THREE: &[usize] = &[0, 1, 2];
const FIVE: &[usize] = &[0, 1, 2, 3, 4];

/// Returns a cluster in which server 0 leads and all have applied `a`.
fn started(all: &[usize]) -> Timed {
    let mut timed = Timed::new(all.len(), Config::default());
    timed.run(300, all);
    timed.write("a");
    timed.run(200, all);
    timed.assert_applied(all, &["a"]);
    timed
}

#[test]
fn first_start_sends_the_same_packets_at_the_same_times_as_without_admission() {
    for size in 1..=5 {
        let packets = |cluster: Cluster| {
            let mut timed = Timed::new(size, Config::default());
            timed.cluster = cluster;
            let mut packets = Vec::new();
            for tick in 0..30 {
                timed.run_with(10, |message| {
                    packets.push((tick, message.from, message.to, message.packet.clone()));
                    true
                });
            }
            assert_eq!(timed.leader(), Some(0));
            packets
        };
        let cluster = || Cluster::new(size, size, Config::default(), 0);
        assert_eq!(packets(cluster().with_admission()), packets(cluster()));
    }
}

#[test]
fn quorum_starts_a_cluster_and_the_remaining_server_joins_later() {
    for absent in 0..3 {
        let present: Vec<usize> = (0..3).filter(|i| *i != absent).collect();
        let mut timed = Timed::new(3, Config::default());
        timed.run(2000, &present);
        timed.write("a");
        timed.run(200, &present);
        timed.assert_applied(&present, &["a"]);
        timed.run(500, THREE);
        timed.assert_applied(THREE, &["a"]);
    }
}

#[test]
fn founder_that_missed_the_first_election_needs_no_roll_call() {
    let mut timed = Timed::new(3, Config::default());
    timed.run_with(300, |message| {
        message.to != 2 || matches!(message.packet.rpc, Rpc::PreVote { .. })
    });
    assert!(!timed.is_admitted(2));
    timed.run(2000, &[1, 2]);
    assert!(matches!(timed.leader(), Some(1 | 2)));
}

#[test]
fn follower_is_repaired_under_an_unchanged_leader() {
    for all in [THREE, FIVE] {
        let mut timed = started(all);
        timed.replace(2);
        timed.run(400, all);
        timed.assert_applied(all, &["a"]);
        assert_eq!(timed.cluster.raft(0).current_term(), 1);
    }
}

#[test]
fn every_server_can_be_replaced_in_turn_including_the_leader() {
    for all in [&[0, 1], THREE, FIVE] {
        let mut timed = started(all);
        for &i in all {
            timed.replace(i);
            timed.run(3000, all);
            timed.assert_applied(all, &["a"]);
        }
    }
}

#[test]
fn server_from_the_only_quorum_with_an_entry_waits_for_the_other_one() {
    let mut timed = started(THREE);
    timed.write("b");
    timed.run(200, &[0, 1]);
    timed.replace(1);
    timed.run(5000, &[1, 2]);
    assert_eq!(timed.leader(), None);
    timed.run(2000, THREE);
    timed.assert_applied(THREE, &["a", "b"]);
}

/// The leader fails after it has admitted the server, but before the server has received any entry.
#[test]
fn admitted_server_elects_no_candidate_that_lacks_its_lost_entries() {
    let mut timed = started(THREE);
    timed.write("b");
    timed.run(200, &[0, 1]);
    timed.replace(1);
    timed.run_with(300, |message| match &message.packet.rpc {
        Rpc::AppendEntries { entries, .. } => entries.is_empty(),
        _ => true,
    });
    assert!(timed.is_admitted(1));
    // The floor has to survive a restart.
    timed.cluster.crash(1, true);
    timed.cluster.start(1);
    timed.run(5000, &[1, 2]);
    assert_eq!(timed.leader(), None);
    timed.run(2000, THREE);
    timed.assert_applied(THREE, &["a", "b"]);
}

#[test]
fn server_of_five_is_repaired_while_another_is_down() {
    let mut timed = started(FIVE);
    timed.replace(3);
    timed.run(2000, &[0, 1, 2, 3]);
    timed.assert_applied(&[3], &["a"]);
    timed.run(3000, &[1, 2, 3]);
    timed.write("b");
    timed.run(200, &[1, 2, 3]);
    timed.assert_applied(&[1, 2, 3], &["a", "b"]);
}

/// Server 1 votes for server 4 in term 2 and then loses its disk. Server 4 needs one more vote. If server 1 now
/// helped the leader of term 1 to commit `b`, server 4 could still win without `b`.
#[test]
fn vote_of_a_lost_disk_still_fences_the_old_leader() {
    let mut timed = started(FIVE);
    let mut delayed = Vec::new();
    timed.run(10, &[]);
    for i in [1, 3] {
        timed
            .cluster
            .pass(i, Config::default().election_timeout.start);
    }
    timed.cluster.pass_to_deadline(4);
    timed.run_with(60, |message| {
        let is_vote = matches!(message.packet.rpc, Rpc::RequestVote { .. });
        if is_vote && message.to == 3 {
            delayed.push(message.clone());
            return false;
        }
        matches!((message.from, message.to), (4, 1 | 3) | (1 | 3, 4))
    });
    assert_eq!(
        timed.cluster.raft(1).persistent().voted_for.as_deref(),
        Some("n5")
    );
    timed.replace(1);
    while !timed.is_admitted(1) {
        assert_eq!(timed.leader(), Some(0));
        timed.run(10, &[0, 1, 2, 3]);
    }
    timed.write("b");
    timed.run(100, &[0, 1, 2]);
    timed.assert_applied(&[0], &["a"]);
    timed.cluster.deliver(delayed.remove(0));
    timed.run(50, &[3, 4]);
    assert_eq!(timed.leader(), Some(4));
    timed.run(2000, FIVE);
    timed.assert_applied(FIVE, &["a"]);
}

#[test]
fn two_empty_servers_recover_from_the_survivor_instead_of_starting_over() {
    let mut timed = started(THREE);
    timed.replace(0);
    timed.replace(1);
    timed.run(3000, THREE);
    timed.assert_applied(THREE, &["a"]);
}

/// Server 2 has been cut off since the first start, so it is empty too.
#[test]
fn server_that_missed_the_start_founds_no_second_cluster_with_a_replaced_one() {
    for hears_of_data in [false, true] {
        let mut timed = Timed::new(3, Config::default());
        while timed.leader().is_none() {
            timed.run(10, &[0, 1]);
        }
        timed.write("a");
        timed.run(50, &[0, 1]);
        timed.assert_applied(&[0], &["a"]);
        timed.replace(1);
        if hears_of_data {
            timed.run(200, &[0, 1]);
        }
        timed.run(5000, &[1, 2]);
        assert!(!timed.cluster.raft(1).is_leader() && !timed.cluster.raft(2).is_leader());
        timed.run(4000, THREE);
        timed.assert_applied(THREE, &["a"]);
    }
}

#[test]
fn quorum_that_started_apart_says_why_it_waits_and_starts_after_a_joint_restart() {
    let mut timed = Timed::new(3, Config::default());
    timed.run(2000, &[0]);
    timed.replace(1);
    timed.run(3000, &[0, 1]);
    for i in [0, 1] {
        let admission = timed.cluster.servers[i].admission.as_mut();
        let remark = admission.and_then(|admission| admission.take_remark());
        assert!(remark.is_some_and(|text| text.contains("restart these together")));
        timed.cluster.crash(i, true);
        timed.cluster.start(i);
    }
    timed.run(1500, &[0, 1]);
    assert!(timed.leader().is_some());
}

#[test]
fn servers_that_started_apart_found_a_cluster_once_all_have_responded() {
    let mut timed = Timed::new(3, Config::default());
    for i in [1, 2] {
        timed.run(2000, &[]);
        timed.replace(i);
    }
    timed.run(1500, THREE);
    assert!(timed.leader().is_some());
}

#[test]
fn delayed_notes_of_the_first_start_do_not_admit_a_later_disk() {
    let mut timed = Timed::new(3, Config::default());
    let mut delayed = Vec::new();
    timed.run_with(300, |message| {
        delayed.extend(message.note.is_some().then(|| message.clone()));
        true
    });
    assert!(
        delayed
            .iter()
            .any(|it| matches!(it.note, Some(Note::New { .. })))
    );
    for i in 0..3 {
        timed.replace(i);
        for message in delayed.iter().filter(|message| message.to == i) {
            timed.cluster.deliver(message.clone());
        }
        timed.run(1000, &[]);
        assert!(!timed.is_admitted(i), "server {i}");
        timed.run(3000, THREE);
    }
}
