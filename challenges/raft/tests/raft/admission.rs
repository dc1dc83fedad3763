//! Scripted tests of servers that start with an empty disk, either because the cluster is new or because a disk was
//! lost. `safety.rs` has the randomized tests of disk loss.
//!
//! A server with an empty disk must be *admitted* before it may vote or acknowledge entries. The servers that bootstrap
//! a new cluster are its *founders*. They admit each other during the first pre-vote.
//!
//! In these tests, `sim.run(ms, servers)` runs the cluster for `ms` milliseconds, during which only `servers` can reach
//! each other. `sim.run_with(ms, filter)` delivers only the messages that `filter` accepts. `sim.replace_disk(i)`
//! restarts server `i` with an empty disk. Server 0 has the ID `n1`, server 1 has the ID `n2`, and so on.

use raft::{Config, Note, Rpc};

use crate::cluster::{Cluster, TimedCluster};

const THREE_SERVERS: &[usize] = &[0, 1, 2];
const FIVE_SERVERS: &[usize] = &[0, 1, 2, 3, 4];

/// Returns a cluster in which server 0 is the leader and every server has applied command `a`.
fn running_cluster(servers: &[usize]) -> TimedCluster {
    let mut sim = TimedCluster::new(servers.len(), Config::default());
    sim.run(300, servers);
    sim.write("a");
    sim.run(200, servers);
    sim.assert_applied(servers, &["a"]);
    sim
}

#[test]
fn admission_does_not_change_bootstrap_traffic() {
    for size in 1..=5 {
        let packets = |cluster: Cluster| {
            let mut sim = TimedCluster::new(size, Config::default());
            sim.cluster = cluster;
            let mut packets = Vec::new();
            for tick in 0..30 {
                sim.run_with(10, |message| {
                    packets.push((tick, message.from, message.to, message.packet.clone()));
                    true
                });
            }
            assert_eq!(sim.leader(), Some(0));
            packets
        };
        let cluster = || Cluster::new(size, size, Config::default(), 0);
        assert_eq!(packets(cluster().with_admission()), packets(cluster()));
    }
}

#[test]
fn absent_server_joins_after_a_quorum_has_bootstrapped() {
    for absent_server in 0..3 {
        let present_servers: Vec<usize> = (0..3).filter(|i| *i != absent_server).collect();
        let mut sim = TimedCluster::new(3, Config::default());
        sim.run(2000, &present_servers);
        sim.write("a");
        sim.run(200, &present_servers);
        sim.assert_applied(&present_servers, &["a"]);
        sim.run(500, THREE_SERVERS);
        sim.assert_applied(THREE_SERVERS, &["a"]);
    }
}

/// Server 2 receives pre-vote requests but no other messages. Its pre-vote reply makes it a founder, but it never
/// learns that the bootstrap succeeded. The leader, server 0, is then cut off. Servers 1 and 2 can elect a new leader
/// only if server 2 gets admitted.
#[test]
fn founder_is_admitted_despite_missing_the_first_election() {
    let mut sim = TimedCluster::new(3, Config::default());
    sim.run_with(300, |message| {
        message.to != 2 || matches!(message.packet.rpc, Rpc::PreVote { .. })
    });
    assert!(!sim.is_admitted(2));
    sim.run(2000, &[1, 2]);
    assert!(matches!(sim.leader(), Some(1 | 2)));
}

#[test]
fn follower_recovers_from_disk_loss_without_an_election() {
    for servers in [THREE_SERVERS, FIVE_SERVERS] {
        let mut sim = running_cluster(servers);
        sim.replace_disk(2);
        sim.run(400, servers);
        sim.assert_applied(servers, &["a"]);
        assert_eq!(sim.cluster.raft(0).current_term(), 1);
    }
}

#[test]
fn cluster_survives_rolling_disk_replacement() {
    for servers in [&[0, 1], THREE_SERVERS, FIVE_SERVERS] {
        let mut sim = running_cluster(servers);
        for &i in servers {
            sim.replace_disk(i);
            sim.run(3000, servers);
            sim.assert_applied(servers, &["a"]);
        }
    }
}

#[test]
fn election_waits_for_the_only_up_to_date_server() {
    let mut sim = running_cluster(THREE_SERVERS);
    sim.write("b");
    sim.run(200, &[0, 1]);
    sim.replace_disk(1);
    sim.run(5000, &[1, 2]);
    assert_eq!(sim.leader(), None);
    sim.run(2000, THREE_SERVERS);
    sim.assert_applied(THREE_SERVERS, &["a", "b"]);
}

/// Server 1 loses its disk and is readmitted. The leader is then cut off before server 1 has received any entries.
/// Server 1 must not vote for server 2, which lacks the committed command `b`.
#[test]
fn readmitted_server_does_not_vote_for_a_stale_candidate() {
    let mut sim = running_cluster(THREE_SERVERS);
    sim.write("b");
    sim.run(200, &[0, 1]);
    sim.replace_disk(1);
    sim.run_with(300, |message| match &message.packet.rpc {
        Rpc::AppendEntries { entries, .. } => entries.is_empty(),
        _ => true,
    });
    assert!(sim.is_admitted(1));
    // Server 1 may now vote only for a candidate that has all the entries from the lost disk. This restriction must
    // survive a restart.
    sim.cluster.crash(1, true);
    sim.cluster.start(1);
    sim.run(5000, &[1, 2]);
    assert_eq!(sim.leader(), None);
    sim.run(2000, THREE_SERVERS);
    sim.assert_applied(THREE_SERVERS, &["a", "b"]);
}

#[test]
fn five_server_cluster_recovers_from_disk_loss_while_one_server_is_down() {
    let mut sim = running_cluster(FIVE_SERVERS);
    sim.replace_disk(3);
    sim.run(2000, &[0, 1, 2, 3]);
    sim.assert_applied(&[3], &["a"]);
    sim.run(3000, &[1, 2, 3]);
    sim.write("b");
    sim.run(200, &[1, 2, 3]);
    sim.assert_applied(&[1, 2, 3], &["a", "b"]);
}

/// Server 1 votes for server 4 (`n5`) in term 2, and then loses its disk. Server 4 needs only one more vote, and its
/// request to server 3 is delayed. Meanwhile server 0, the leader of term 1, tries to commit `b`. Server 1 must not
/// acknowledge `b`, because server 4 can still win the election and would then overwrite `b`.
#[test]
fn server_that_forgot_its_vote_does_not_help_the_old_leader_commit() {
    let mut sim = running_cluster(FIVE_SERVERS);
    let mut delayed_messages = Vec::new();
    sim.run(10, &[]);
    for i in [1, 3] {
        sim.cluster
            .advance_clock(i, Config::default().election_timeout.start);
    }
    sim.cluster.advance_to_deadline(4);
    sim.run_with(60, |message| {
        let is_vote_request = matches!(message.packet.rpc, Rpc::RequestVote { .. });
        if is_vote_request && message.to == 3 {
            delayed_messages.push(message.clone());
            return false;
        }
        matches!((message.from, message.to), (4, 1 | 3) | (1 | 3, 4))
    });
    assert_eq!(
        sim.cluster.raft(1).persistent().voted_for.as_deref(),
        Some("n5")
    );
    sim.replace_disk(1);
    while !sim.is_admitted(1) {
        assert_eq!(sim.leader(), Some(0));
        sim.run(10, &[0, 1, 2, 3]);
    }
    sim.write("b");
    sim.run(100, &[0, 1, 2]);
    sim.assert_applied(&[0], &["a"]);
    sim.cluster.deliver(delayed_messages.remove(0));
    sim.run(50, &[3, 4]);
    assert_eq!(sim.leader(), Some(4));
    sim.run(2000, FIVE_SERVERS);
    sim.assert_applied(FIVE_SERVERS, &["a"]);
}

#[test]
fn two_empty_servers_get_their_data_back_from_the_third() {
    let mut sim = running_cluster(THREE_SERVERS);
    sim.replace_disk(0);
    sim.replace_disk(1);
    sim.run(3000, THREE_SERVERS);
    sim.assert_applied(THREE_SERVERS, &["a"]);
}

/// Server 2 has been cut off from the beginning, so its disk is still empty. When server 1 loses its disk, the two
/// empty servers form a quorum. They still must not bootstrap, because server 0 has data.
#[test]
fn quorum_of_empty_servers_does_not_bootstrap_a_second_cluster() {
    for server_1_reaches_leader in [false, true] {
        let mut sim = TimedCluster::new(3, Config::default());
        while sim.leader().is_none() {
            sim.run(10, &[0, 1]);
        }
        sim.write("a");
        sim.run(50, &[0, 1]);
        sim.assert_applied(&[0], &["a"]);
        sim.replace_disk(1);
        if server_1_reaches_leader {
            sim.run(200, &[0, 1]);
        }
        sim.run(5000, &[1, 2]);
        assert!(!sim.cluster.raft(1).is_leader() && !sim.cluster.raft(2).is_leader());
        sim.run(4000, THREE_SERVERS);
        sim.assert_applied(THREE_SERVERS, &["a"]);
    }
}

/// A quorum of empty servers may bootstrap without the remaining servers only if its members started together. Here,
/// server 2 is unreachable, and server 1 starts two seconds after server 0. The two servers must therefore wait until
/// they are restarted together.
#[test]
fn staggered_servers_warn_and_bootstrap_only_after_restarting_together() {
    let mut sim = TimedCluster::new(3, Config::default());
    sim.run(2000, &[0]);
    sim.replace_disk(1);
    sim.run(3000, &[0, 1]);
    for i in [0, 1] {
        let admission = sim.cluster.servers[i].admission.as_mut();
        let log_message = admission.and_then(|admission| admission.take_log_message());
        assert!(log_message.is_some_and(|text| text.contains("restart these together")));
        sim.cluster.crash(i, true);
        sim.cluster.start(i);
    }
    sim.run(1500, &[0, 1]);
    assert!(sim.leader().is_some());
}

/// The three empty servers start one after another, at intervals of two seconds.
#[test]
fn staggered_servers_bootstrap_once_all_have_responded() {
    let mut sim = TimedCluster::new(3, Config::default());
    for i in [1, 2] {
        sim.run(2000, &[]);
        sim.replace_disk(i);
    }
    sim.run(1500, THREE_SERVERS);
    assert!(sim.leader().is_some());
}

#[test]
fn stale_bootstrap_messages_do_not_admit_a_replaced_server() {
    let mut sim = TimedCluster::new(3, Config::default());
    let mut delayed_messages = Vec::new();
    sim.run_with(300, |message| {
        // A *note* is the admission data that is attached to a message. `Note::New` means that the sender's disk is
        // empty.
        delayed_messages.extend(message.note.is_some().then(|| message.clone()));
        true
    });
    assert!(
        delayed_messages
            .iter()
            .any(|message| matches!(message.note, Some(Note::New { .. })))
    );
    for i in 0..3 {
        sim.replace_disk(i);
        for message in delayed_messages.iter().filter(|message| message.to == i) {
            sim.cluster.deliver(message.clone());
        }
        sim.run(1000, &[]);
        assert!(!sim.is_admitted(i), "server {i}");
        sim.run(3000, THREE_SERVERS);
    }
}
