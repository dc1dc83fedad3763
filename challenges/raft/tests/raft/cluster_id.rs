//! Tests that servers of different clusters exchange nothing. `admission.rs` explains the notation.

use raft::{Config, StartMode, Status};

use crate::admission::{FIVE_SERVERS, THREE_SERVERS, running_cluster};
use crate::cluster::{Cluster, TimedCluster};
use crate::founding::cluster_without_server_2;

/// Replaces server `i` with the server of the same name from another cluster. That cluster has the same leader, terms
/// and indexes, so Raft alone would take the two logs for one.
fn swap_in_foreign_server(sim: &mut TimedCluster, i: usize) {
    let size = sim.cluster.servers.len();
    let mut other = TimedCluster::new(size, Config::default());
    other.cluster = Cluster::new(size, size, Config::default(), 1000).with_admission();
    other.run_with(300, |_| true);
    other.write("foreign");
    other.run_with(200, |_| true);
    std::mem::swap(&mut sim.cluster.servers[i], &mut other.cluster.servers[i]);
}

/// Runs without checking Raft's invariants, which hold only within one cluster.
fn run_mixed_cluster(cluster: &mut Cluster) {
    for _ in 0..300 {
        for message in std::mem::take(&mut cluster.network) {
            cluster.deliver(message);
        }
        for i in 0..cluster.servers.len() {
            cluster.advance_clock(i, std::time::Duration::from_millis(10));
            cluster.process_output(i);
        }
    }
}

#[test]
fn foreign_server_stops_and_the_others_continue() {
    for servers in [THREE_SERVERS, FIVE_SERVERS] {
        for foreign in [0, 2] {
            let mut sim = running_cluster(servers);
            swap_in_foreign_server(&mut sim, foreign);
            run_mixed_cluster(&mut sim.cluster);
            sim.write("b");
            run_mixed_cluster(&mut sim.cluster);
            for &i in servers {
                if i == foreign {
                    sim.assert_applied(&[i], &["foreign"]);
                    assert!(
                        sim.failure(i)
                            .is_some_and(|text| text.contains("different cluster"))
                    );
                } else {
                    sim.assert_applied(&[i], &["a", "b"]);
                    assert_eq!(sim.failure(i), None);
                    assert!(sim.take_log(i).contains("different cluster"));
                }
            }
        }
    }
}

#[test]
fn both_servers_of_a_mixed_pair_stop() {
    let mut sim = running_cluster(&[0, 1]);
    swap_in_foreign_server(&mut sim, 1);
    run_mixed_cluster(&mut sim.cluster);
    assert!(sim.failure(0).is_some() && sim.failure(1).is_some());
}

#[test]
fn replacement_inherits_the_cluster_id() {
    let mut sim = running_cluster(THREE_SERVERS);
    for &i in THREE_SERVERS {
        sim.replace_disk(i);
        sim.run(3000, THREE_SERVERS);
    }
    swap_in_foreign_server(&mut sim, 1);
    run_mixed_cluster(&mut sim.cluster);
    assert!(sim.failure(1).is_some());
    sim.assert_applied(&[0, 2], &["a"]);
}

#[test]
fn replacement_that_is_told_to_found_stops_without_voting() {
    for servers in [&[0, 1], THREE_SERVERS] {
        let mut sim = running_cluster(servers);
        sim.cluster.lose_disk(1);
        sim.restart(1, StartMode::Found);
        sim.run(3000, servers);
        assert!(
            sim.failure(1)
                .is_some_and(|text| text.contains("--start rejoin"))
        );
        assert_eq!(sim.cluster.raft(1).current_term(), 0);
        assert_eq!(sim.failure(0), None);
    }
}

/// Server 2 joins after the founding, so the cluster's ID does not list it. Only it and server 0 have command `b`.
#[test]
fn server_that_missed_the_founding_stops_if_it_is_later_told_to_found() {
    for has_joined_before_upgrade in [false, true] {
        let mut sim = cluster_without_server_2();
        sim.restart(2, StartMode::Infer);
        sim.run(1000, THREE_SERVERS);
        if has_joined_before_upgrade {
            restart_without_marks(&mut sim);
            sim.run(2000, THREE_SERVERS);
        }
        sim.run(2000, &[0, 2]);
        sim.write("b");
        sim.run(200, &[0, 2]);

        sim.cluster.lose_disk(2);
        sim.restart(2, StartMode::Found);
        sim.run(3000, &[1, 2]);
        assert_eq!(sim.leader(), None);
        sim.run(3000, THREE_SERVERS);
        assert!(sim.failure(2).is_some());
        assert_eq!((sim.failure(0), sim.failure(1)), (None, None));
        sim.assert_applied(&[0, 1], &["a", "b"]);
    }
}

/// Restarts all servers with the admission state that release 0.2.1 would have stored.
fn restart_without_marks(sim: &mut TimedCluster) {
    sim.cluster.network.clear();
    let names = sim.cluster.names.clone();
    for i in 0..names.len() {
        let state = sim.cluster.servers[i].admission_state.as_mut().unwrap();
        let Status::Member { founders, .. } = &mut state.status else {
            panic!("server {i} is not a member");
        };
        assert_eq!(founders.len(), 3, "two founders and a mark");
        founders.retain(|key, _| names.contains(key));
        sim.restart(i, StartMode::Infer);
    }
}

/// Release 0.1.0 stored no admission state.
#[test]
fn cluster_without_an_id_gets_one_in_a_rolling_upgrade() {
    let mut sim = running_cluster(THREE_SERVERS);
    for &i in THREE_SERVERS {
        sim.cluster.crash(i, true);
        sim.cluster.servers[i].admission_state = None;
    }
    sim.cluster.network.clear();
    sim.cluster.has_admission = false;
    for &i in THREE_SERVERS {
        sim.cluster.start(i);
    }
    sim.cluster.has_admission = true;
    for &i in THREE_SERVERS {
        sim.restart(i, StartMode::Infer);
        sim.run(1500, THREE_SERVERS);
        sim.assert_applied(THREE_SERVERS, &["a"]);
    }
    swap_in_foreign_server(&mut sim, 1);
    run_mixed_cluster(&mut sim.cluster);
    assert!(sim.failure(1).is_some());
}
