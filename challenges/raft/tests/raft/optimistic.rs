//! Scripted tests of [`StartMode::Optimistic`], the default without `--data-dir`. `admission.rs` explains the notation.

use std::collections::VecDeque;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::for_seeds;
use raft::{Config, Rpc, StartMode};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::admission::{FIVE_SERVERS, THREE_SERVERS};
use crate::cluster::TimedCluster;
use crate::founding::cluster_without_server_2;

fn new_cluster(size: usize, start_mode: StartMode) -> TimedCluster {
    let mut sim = TimedCluster::new(size, Config::default());
    for i in 0..size {
        sim.restart(i, start_mode);
    }
    sim
}

/// Returns a cluster of `size` servers, of which only the `connected` ones have met. They have applied command `a`.
fn running_cluster(size: usize, connected: &[usize]) -> TimedCluster {
    let mut sim = new_cluster(size, StartMode::Optimistic);
    sim.run(1700, connected);
    sim.write("a");
    sim.run(200, connected);
    sim.assert_applied(connected, &["a"]);
    sim
}

#[test]
fn any_quorum_starts_a_cluster_and_any_other_continues_it() {
    for [first, both, last] in [
        [0, 1, 2],
        [0, 2, 1],
        [1, 0, 2],
        [1, 2, 0],
        [2, 0, 1],
        [2, 1, 0],
    ] {
        let mut sim = running_cluster(3, &[first, both]);
        sim.run(3000, &[both, last]);
        sim.assert_applied(&[last], &["a"]);
    }
}

#[test]
fn start_costs_as_many_messages_as_with_founders() {
    let message_count = |start_mode| {
        let mut sim = new_cluster(25, start_mode);
        let mut count = 0;
        sim.run_with(300, |_| {
            count += 1;
            true
        });
        assert_eq!(sim.leader(), Some(0));
        count
    };
    assert_eq!(
        message_count(StartMode::Optimistic),
        message_count(StartMode::Found)
    );
}

#[test]
fn servers_that_restart_empty_one_after_another_rejoin() {
    for servers in [&[0, 1], THREE_SERVERS, FIVE_SERVERS] {
        let mut sim = running_cluster(servers.len(), servers);
        for &i in servers.iter().chain(servers) {
            sim.replace_disk(i);
            sim.run(3000, servers);
            sim.assert_applied(servers, &["a"]);
            assert!(servers.iter().all(|&i| sim.failure(i).is_none()));
        }
    }
}

/// Only servers 0 and 2 have command `b`. Server 2 is a founder, a late founder or a replacement.
#[test]
fn server_that_restarts_empty_does_not_elect_a_stale_one() {
    let late_start = |start_mode| {
        let mut sim = cluster_without_server_2();
        sim.restart(2, start_mode);
        sim.run(1000, THREE_SERVERS);
        sim
    };
    let founded_by_all = running_cluster(3, THREE_SERVERS);
    for mut sim in [
        founded_by_all,
        late_start(StartMode::Optimistic),
        late_start(StartMode::Infer),
    ] {
        sim.run(2000, &[0, 2]);
        sim.write("b");
        sim.run(200, &[0, 2]);
        sim.cluster.lose_disk(2);
        sim.restart(2, StartMode::Optimistic);
        sim.run(5000, &[1, 2]);
        assert_eq!(sim.leader(), None);
        sim.run(3000, THREE_SERVERS);
        sim.assert_applied(THREE_SERVERS, &["a", "b"]);
    }
}

/// Server 1 is admitted as a replacement, but learns neither the cluster's ID nor its log. Its pre-votes are the first
/// messages that the other empty servers hear, and raise their terms.
#[test]
fn pre_vote_of_a_replacement_does_not_stop_empty_servers_from_rejoining() {
    let mut sim = running_cluster(5, FIVE_SERVERS);
    sim.replace_disk(1);
    sim.run_with(1000, |message| {
        message.to != 1 || !matches!(message.packet.rpc, Rpc::AppendEntries { .. })
    });
    assert!(sim.is_admitted(1));
    sim.cluster.network.clear();
    for i in [0, 2, 3] {
        sim.replace_disk(i);
    }
    sim.run(900, &[0, 1, 2, 3]);
    assert_eq!(sim.cluster.raft(3).current_term(), 1);
    sim.run(4000, FIVE_SERVERS);
    sim.assert_applied(FIVE_SERVERS, &["a"]);
    assert!(FIVE_SERVERS.iter().all(|&i| sim.failure(i).is_none()));
}

#[test]
fn server_that_was_told_to_rejoin_does_not_found_after_a_restart() {
    let mut sim = new_cluster(3, StartMode::Rejoin);
    sim.run(100, THREE_SERVERS);
    for &i in THREE_SERVERS {
        sim.restart(i, StartMode::Optimistic);
    }
    sim.run(3000, THREE_SERVERS);
    assert_eq!(sim.leader(), None);
}

#[test]
fn member_that_restarts_with_its_disk_logs_nothing() {
    let mut sim = running_cluster(3, THREE_SERVERS);
    sim.restart(1, StartMode::Optimistic);
    assert_eq!(sim.take_log(1), "");
}

/// Runs for `ms` milliseconds, in which every message to or from `slow_server` takes `delay_ms` longer.
fn run_with_slow_server(sim: &mut TimedCluster, ms: u64, slow_server: usize, delay_ms: u64) {
    let mut delayed = VecDeque::from_iter((0..delay_ms / 10).map(|_| Vec::new()));
    for _ in 0..ms / 10 {
        let (slow, fast) = std::mem::take(&mut sim.cluster.network)
            .into_iter()
            .partition(|message| message.from == slow_server || message.to == slow_server);
        delayed.push_back(slow);
        sim.cluster.network.extend(fast);
        sim.cluster
            .network
            .extend(delayed.pop_front().expect("one was just added"));
        sim.run_with(10, |_| true);
    }
}

/// All servers but one restart empty. The last server may have missed the founding, so that nobody remembers it.
#[test]
fn survivor_that_answers_within_800_ms_wins_over_empty_servers() {
    for_seeds(150, |Seed(seed)| {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let servers = Vec::from_iter(0..rng.random_range(3..=5));
        let founders = &servers[..servers.len() - rng.random_range(0..=1)];
        let mut sim = running_cluster(servers.len(), founders);
        let survivor = rng.random_range(0..founders.len());
        for &i in servers.iter().filter(|&&i| i != survivor) {
            sim.replace_disk(i);
            sim.run(rng.random_range(10..1000), &[]);
        }
        run_with_slow_server(&mut sim, 4000, survivor, rng.random_range(0..390));
        sim.run(4000, &servers);
        sim.assert_applied(&servers, &["a"]);
        assert!(servers.iter().all(|&i| sim.failure(i).is_none()));
    });
}

#[test]
fn silent_server_delays_the_first_election_by_800_ms() {
    let mut sim = new_cluster(3, StartMode::Optimistic);
    sim.run(1000, &[0, 1]);
    assert_eq!(sim.leader(), None);
    sim.run(50, &[0, 1]);
    assert_eq!(sim.leader(), Some(0));
}
