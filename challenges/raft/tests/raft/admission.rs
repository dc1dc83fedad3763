//! Scripted tests of servers that have lost their disks. `founding.rs` tests new clusters, `safety.rs` has the
//! randomized tests of disk loss, and `every_order` has the exhaustive search.
//!
//! A server with an empty disk must be *admitted* before it may vote or acknowledge entries.
//!
//! In these tests, `sim.run(ms, servers)` runs the cluster for `ms` milliseconds, during which only `servers` can reach
//! each other. `sim.run_with(ms, filter)` delivers only the messages that `filter` accepts. `sim.replace_disk(i)`
//! restarts server `i` with an empty disk. Server 0 has the ID `n1`, server 1 has the ID `n2`, and so on.

use std::time::Duration;

use raft::{Config, Note, Participant, Rpc, StartMode};

use crate::cluster::{Cluster, TimedCluster};

pub(crate) const THREE_SERVERS: &[usize] = &[0, 1, 2];
pub(crate) const FIVE_SERVERS: &[usize] = &[0, 1, 2, 3, 4];

/// Returns a cluster in which server 0 is the leader and every server has applied command `a`.
pub(crate) fn running_cluster(servers: &[usize]) -> TimedCluster {
    let mut sim = TimedCluster::new(servers.len(), Config::default());
    sim.run(300, servers);
    sim.write("a");
    sim.run(200, servers);
    sim.assert_applied(servers, &["a"]);
    sim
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

/// The replacement may vote in the next term, and may win it.
#[test]
fn failover_after_a_replacement_takes_one_election() {
    for candidate in [1, 2] {
        let mut sim = running_cluster(THREE_SERVERS);
        sim.replace_disk(2);
        sim.run(400, THREE_SERVERS);
        sim.run(390, &[]);
        sim.cluster.advance_to_deadline(candidate);
        sim.run(100, &[1, 2]);
        assert_eq!(sim.leader(), Some(candidate));
        assert_eq!(sim.cluster.raft(candidate).current_term(), 2);
    }
}

#[test]
fn replacement_reports_that_it_has_joined_only_when_it_has_the_data() {
    let mut sim = running_cluster(THREE_SERVERS);
    sim.cluster.lose_disk(2);
    sim.restart(2, StartMode::Rejoin);
    sim.run_with(300, |message| match &message.packet.rpc {
        Rpc::AppendEntries { entries, .. } => entries.is_empty(),
        _ => true,
    });
    assert!(sim.is_admitted(2));
    assert!(!sim.take_log(2).contains("this node joins its cluster"));
    sim.restart(2, StartMode::Rejoin);
    sim.run(300, THREE_SERVERS);
    assert!(sim.take_log(2).contains("this node joins its cluster"));
}

/// Server 3 is not a voter, so the others never learn of its term.
#[test]
fn later_term_of_a_non_voter_does_not_block_a_replacement() {
    let all_servers = &[0, 1, 2, 3];
    let mut sim = TimedCluster::new(4, Config::default());
    sim.cluster = Cluster::new(4, 3, Config::default(), 0).with_admission();
    sim.run(1000, all_servers);
    sim.write("a");
    sim.cluster.raft(3).rejoin(Duration::ZERO, 5);
    sim.run(200, all_servers);
    sim.replace_disk(2);
    sim.run(3000, all_servers);
    sim.assert_applied(THREE_SERVERS, &["a"]);
}

/// An empty server 0 takes itself for the only voter, so it needs no message to win an election.
#[test]
fn first_voter_of_a_grown_cluster_does_not_elect_itself_after_losing_its_disk() {
    for start_mode in [StartMode::Infer, StartMode::Rejoin, StartMode::Found] {
        let mut sim = TimedCluster::new(3, Config::default());
        sim.cluster = Cluster::new(3, 1, Config::default(), 0).with_admission();
        sim.run(300, THREE_SERVERS);
        for new_voter in ["n2".into(), "n3".into()] {
            sim.cluster.raft(0).add_learner(&new_voter).unwrap();
            sim.run(1000, THREE_SERVERS);
            sim.cluster.raft(0).add_voter(&new_voter).unwrap();
        }
        sim.write("a");
        sim.run(200, THREE_SERVERS);

        sim.cluster.lose_disk(0);
        sim.restart(0, start_mode);
        // A founder ignores silent servers after a while, so it has to hear from one.
        if start_mode == StartMode::Found {
            sim.run(50, &[0, 1]);
        }
        sim.run(2000, &[1, 2]);
        assert!(!sim.is_admitted(0) && !sim.cluster.raft(0).is_leader());
        // Admit server 0, but keep the log from it.
        sim.run_with(2000, |message| {
            message.to != 0 || matches!(message.note, Note::Present { .. })
        });
        assert!(sim.is_admitted(0) && !sim.cluster.raft(0).is_leader());
        sim.run(2000, THREE_SERVERS);
        sim.assert_applied(THREE_SERVERS, &["a"]);
    }
}

#[test]
fn messages_from_the_founding_do_not_admit_a_replaced_server() {
    let mut sim = TimedCluster::new(3, Config::default());
    let mut delayed_messages = Vec::new();
    sim.run_with(300, |message| {
        delayed_messages.push(message.clone());
        true
    });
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
