//! Searches for counterexamples to the README's bound on the time that an election takes.

use eddy_harness::simulation::{ms, secs};
use rand::RngExt;
use rand::seq::SliceRandom;
use test_support::conditions::WAIT_FOR_CLUSTER;
use test_support::search::Bound;
use tokio::time::{Instant, sleep};

use crate::live::{Conditions, Timing, search};

/// A term takes an election timeout of up to 800 ms and three round trips, which is 0.9 s on a fast network and 1.4 s on a
/// slow one. The bound leaves room for three split votes, and for a founder's 800 ms of waiting for silent nodes.
const ELECTION: Bound = Bound::fast_and_slow(secs(5), secs(10));

#[test]
fn dead_leader_is_replaced_within_the_bound() {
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
            bound: ELECTION.at(cluster.conditions.latency),
        }
    });
}

#[test]
fn any_quorum_elects_its_first_leader_within_the_bound() {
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

        let wait_for_request = if is_warm { ms(0) } else { WAIT_FOR_CLUSTER };
        Timing {
            took: (leader.since - started_at).saturating_sub(wait_for_request),
            bound: ELECTION.at(cluster.conditions.latency),
        }
    });
}
