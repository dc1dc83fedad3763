//! Scripted tests of how a cluster is founded. `admission.rs` explains the notation.

use raft::{Config, Rpc, StartMode};

use crate::admission::{FIVE_SERVERS, THREE_SERVERS, running_cluster};
use crate::cluster::{Cluster, TimedCluster};

/// Returns a cluster of three in which servers 0 and 1 have applied command `a`, and server 2 has never started.
pub(crate) fn cluster_without_server_2() -> TimedCluster {
    let mut sim = TimedCluster::new(3, Config::default());
    sim.cluster.crash(2, false);
    sim.restart(0, StartMode::Found);
    sim.restart(1, StartMode::Found);
    sim.run(300, &[0, 1]);
    sim.write("a");
    sim.run(200, &[0, 1]);
    sim.assert_applied(&[0, 1], &["a"]);
    sim
}

#[test]
fn roll_call_does_not_delay_the_first_election() {
    for size in 1..=5 {
        let mut sim = TimedCluster::new(size, Config::default());
        sim.run_with(250, |_| true);
        assert_eq!(sim.leader(), Some(0));
        assert_eq!(sim.cluster.raft(0).current_term(), 1);
    }
}

#[test]
fn servers_that_infer_their_start_wait_for_all_and_say_so() {
    let mut sim = TimedCluster::new(3, Config::default());
    sim.run(5000, &[0, 1]);
    assert_eq!(sim.leader(), None);
    let log = sim.take_log(0);
    assert!(
        log.contains("--start found") && log.ends_with("No response from n3"),
        "{log}"
    );
    sim.run(1500, THREE_SERVERS);
    assert!(sim.leader().is_some());
}

#[test]
fn any_two_servers_that_are_told_to_found_do_so_whenever_they_start() {
    for (first, second) in [(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)] {
        for delay_ms in [0, 1000, 60_000] {
            let mut sim = TimedCluster::new(3, Config::default());
            sim.restart(first, StartMode::Found);
            sim.run(delay_ms, &[first]);
            sim.restart(second, StartMode::Found);
            sim.run(900, &[first, second]);
            sim.write("a");
            sim.run(1000, THREE_SERVERS);
            sim.assert_applied(THREE_SERVERS, &["a"]);
        }
    }
}

#[test]
fn late_founder_takes_the_place_of_a_failed_one() {
    let mut sim = cluster_without_server_2();
    sim.restart(2, StartMode::Found);
    sim.run(2000, &[1, 2]);
    sim.assert_applied(&[1, 2], &["a"]);
}

#[test]
fn only_initial_voter_founds_a_cluster_although_the_other_servers_are_silent() {
    let mut sim = TimedCluster::new(3, Config::default());
    sim.cluster = Cluster::new(3, 1, Config::default(), 0).with_admission();
    sim.restart(0, StartMode::Found);
    sim.run(2000, &[0]);
    assert_eq!(sim.leader(), Some(0));
}

/// Server 0 dies during the first election, and only server 4 has received its request for a vote.
#[test]
fn founding_survives_the_death_of_the_first_candidate() {
    for start_mode in [StartMode::Infer, StartMode::Found] {
        let mut sim = TimedCluster::new(5, Config::default());
        for &i in FIVE_SERVERS {
            sim.restart(i, start_mode);
        }
        sim.run_with(250, |message| {
            message.to == 4 || !matches!(message.packet.rpc, Rpc::RequestVote { .. })
        });
        assert_eq!(sim.cluster.raft(4).current_term(), 1);
        sim.cluster.crash(0, true);
        sim.run(2000, FIVE_SERVERS);
        assert!(sim.leader().is_some());
    }
}

/// Two empty servers start at the same moment and form a quorum, but server 0 has data.
#[test]
fn replacement_and_late_server_do_not_found_a_second_cluster() {
    for replacement_mode in [StartMode::Infer, StartMode::Rejoin] {
        for late_mode in [StartMode::Infer, StartMode::Found] {
            let mut sim = cluster_without_server_2();
            sim.cluster.lose_disk(1);
            sim.restart(1, replacement_mode);
            sim.restart(2, late_mode);
            sim.run(5000, &[1, 2]);
            assert_eq!(sim.leader(), None);
            sim.run(4000, THREE_SERVERS);
            sim.assert_applied(THREE_SERVERS, &["a"]);
        }
    }
}

#[test]
fn servers_that_are_told_to_rejoin_never_found_a_cluster() {
    for first_mode in [StartMode::Rejoin, StartMode::Found, StartMode::Infer] {
        let mut sim = TimedCluster::new(3, Config::default());
        sim.restart(0, first_mode);
        sim.restart(1, StartMode::Rejoin);
        sim.restart(2, StartMode::Rejoin);
        sim.run(3000, THREE_SERVERS);
        assert!(sim.take_log(1).contains("may only rejoin"));
        // The choice is stored, but the operator can correct it.
        sim.restart(1, StartMode::Infer);
        sim.run(3000, THREE_SERVERS);
        assert_eq!(sim.leader(), None);
        sim.restart(0, StartMode::Found);
        sim.restart(1, StartMode::Found);
        sim.run(1000, THREE_SERVERS);
        assert!(sim.leader().is_some() && sim.is_admitted(2));
    }
}

#[test]
fn only_server_stops_if_it_is_told_to_rejoin() {
    let mut sim = TimedCluster::new(1, Config::default());
    sim.restart(0, StartMode::Rejoin);
    sim.run(1000, &[0]);
    assert_eq!(sim.leader(), None);
    assert!(
        sim.failure(0)
            .is_some_and(|text| text.contains("no other node"))
    );
}

#[test]
fn member_reports_that_its_start_mode_has_no_effect() {
    for start_mode in [StartMode::Found, StartMode::Rejoin] {
        let mut sim = running_cluster(THREE_SERVERS);
        sim.restart(1, start_mode);
        assert!(sim.take_log(1).contains("has no effect"));
        sim.run(2000, &[1, 2]);
        sim.assert_applied(&[1, 2], &["a"]);
    }
}
