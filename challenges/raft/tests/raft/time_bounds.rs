//! Searches for counterexamples to the README's bounds on the time that an election takes.

use std::time::Duration;

use eddy_harness::simulation::{ms, secs};
use raft::Term;
use rand::RngExt;
use rand::seq::SliceRandom;
use tokio::time::{Instant, sleep};

use crate::live::{Conditions, Timing, search};

/// Returns the README's bound for an election that takes `terms` terms. Each has the longest election timeout, three
/// round trips and five syncs.
fn election_bound(conditions: &Conditions, terms: Term) -> Duration {
    // Timers fire up to a millisecond late.
    let timeout = ms(800) + ms(5);
    (timeout + 3 * conditions.round_trip() + 5 * conditions.sync_time) * terms as u32
}

#[test]
fn failover_takes_an_election_timeout_and_three_round_trips_per_term() {
    search(20, async |cluster, mut rng| {
        let nodes = Vec::from_iter(0..cluster.conditions.size);
        for &node in &nodes {
            cluster.start(node);
        }
        let founding = cluster.time_until_serving(&nodes, secs(15)).await;
        founding.expect("the cluster starts");
        sleep(ms(rng.random_range(0..400))).await;

        let old = cluster.leader_after(0).await;
        cluster.kill(old.node);
        let killed_at = Instant::now();
        let new = cluster.leader_after(old.term).await;
        Timing {
            took: new.since - killed_at,
            bound: election_bound(&cluster.conditions, new.term - old.term),
        }
    });
}

#[test]
fn first_election_waits_800_ms_for_nodes_that_are_down() {
    search(20, async |cluster, mut rng| {
        let Conditions { size, is_warm, .. } = cluster.conditions;
        let mut nodes = Vec::from_iter(0..size);
        nodes.shuffle(&mut rng);
        nodes.truncate(rng.random_range(size / 2 + 1..=size));
        let started_at = Instant::now();
        for &node in &nodes {
            cluster.start(node);
        }
        let leader = cluster.leader_after(0).await;

        let wait_for_request = if is_warm { ms(0) } else { secs(5) };
        let wait_for_nodes = if nodes.len() == size { ms(0) } else { ms(800) };
        let election = election_bound(&cluster.conditions, leader.term);
        Timing {
            took: leader.since - started_at,
            bound: wait_for_request + wait_for_nodes + election,
        }
    });
}
