//! Tests the message cost and the duration of elections under two strategies. In the bully algorithm, the leader sends
//! heartbeats. In the lease strategy, the leader sends *renewals* to extend its lease.

use std::collections::BTreeSet;
use std::time::Duration;

use eddy_harness::nemesis::Fault;
use eddy_harness::net::{EndpointId, EventKind};
use eddy_harness::simulation::{Run, for_seeds, ms, secs};

use glomers::prelude::Value;

use crate::cluster::{
    LeaderFault, LeaderNemesis, Strategy, analysis, cluster, load, messages_per_node_per_second,
};

#[test]
fn fault_free_cluster_meets_message_rate_target() {
    for_seeds(2, |seed| {
        let (simulation, _) = cluster(seed, Strategy::Hardened, 5);
        let run = simulation.run(load(5).time_limit(secs(60)));
        run.assert_valid();
        let message_rate = messages_per_node_per_second(&run, 5);
        assert!(message_rate <= 2.0, "{message_rate}");
    });
}

/// Returns the mean number of messages that are needed to elect a new leader after a crash.
fn mean_election_messages(strategy: Strategy, node_count: usize) -> f64 {
    let seeds = 0..3;
    let message_counts = seeds.clone().map(|seed| {
        // `latest_claim` tracks which node most recently claimed to be the leader, so that the nemesis can kill it.
        let (simulation, latest_claim) = cluster(seed.into(), strategy, node_count);
        let killed_at = secs(5);
        let kill = LeaderNemesis::new(LeaderFault::Kill, &latest_claim).between(killed_at, secs(8));
        let load = load(node_count)
            .rate(50.0)
            .time_limit(secs(8))
            .fault_free_tail(ms(0));
        let run = simulation.nemesis(kill).record_all_messages().run(load);
        assert_eq!(run.kills(), 1);
        count_election_messages(&run, killed_at, secs(8))
    });
    message_counts.sum::<usize>() as f64 / seeds.count() as f64
}

/// Counts the election messages that were sent between the times `from` and `to`. Heartbeats and renewals are routine
/// traffic, and do not count. However, the new leader's first one to each node does count, because it announces the
/// election's result.
fn count_election_messages(run: &Run, from: Duration, to: Duration) -> usize {
    let history_start = run.journal().origin();
    let sends = run.journal().events().iter().filter(|event| {
        event.kind == EventKind::Send
            && (history_start + from..history_start + to).contains(&event.time)
    });
    let mut renewals = Vec::new();
    let mut message_count = 0;
    for send in sends {
        let body: Value = serde_json::from_str(&send.message.body).expect("bodies are JSON");
        let is_election_message = match body["type"].as_str() {
            Some("election" | "election_ok") => true,
            Some("heartbeat") => {
                renewals.push((body["term"].clone(), send.message.dest));
                false
            }
            Some("lease") if body["message"]["renew"].is_object() => {
                renewals.push((body["term"].clone(), send.message.dest));
                false
            }
            Some("lease") => !body["message"]["renewed"].is_object(),
            _ => false,
        };
        message_count += usize::from(is_election_message);
    }
    // The highest term belongs to the new leader. Count one renewal for each node that this leader notified.
    let highest_term = renewals.iter().filter_map(|(term, _)| term.as_u64()).max();
    let notified_nodes: BTreeSet<EndpointId> = renewals
        .iter()
        .filter(|(term, _)| term.as_u64() == highest_term)
        .map(|(_, dest)| *dest)
        .collect();
    message_count + notified_nodes.len()
}

/// A lease election has a pre-vote, a vote and a first renewal to each of the *n* − 1 other nodes. All of them but the
/// dead leader answer the two requests.
#[test]
fn election_cost_is_quadratic_for_bully_and_linear_for_lease() {
    for n in [5, 25] {
        let [bully, lease] = [Strategy::Bully, Strategy::Hardened]
            .map(|strategy| mean_election_messages(strategy, n));
        eprintln!("{n} nodes: bully {bully} messages, lease {lease} messages");
        assert_eq!(bully, (n * (n - 1)) as f64);
        assert_eq!(lease, (5 * n - 7) as f64);
    }
}

/// Returns the failover times from a few runs of one strategy, in ascending order.
fn failover_times(strategy: Strategy) -> Vec<Duration> {
    let mut failovers = Vec::new();
    for seed in 0..5 {
        let (simulation, latest_claim) = cluster(seed.into(), strategy, 5);
        let kill = LeaderNemesis::new(LeaderFault::Kill, &latest_claim).every(secs(3));
        let run = simulation.nemesis(kill).run(load(5).time_limit(secs(40)));
        failovers.extend(analysis(&run).failovers());
    }
    failovers.sort_unstable();
    failovers
}

#[test]
fn lease_failover_time_is_comparable_to_bully() {
    let median = |failovers: &[Duration]| failovers[failovers.len() / 2];
    let [lease_failovers, bully_failovers] =
        [Strategy::Hardened, Strategy::Bully].map(failover_times);
    eprintln!(
        "lease {:?} {:?}, bully {:?} {:?}",
        median(&lease_failovers),
        lease_failovers.last(),
        median(&bully_failovers),
        bully_failovers.last()
    );
    assert!(median(&lease_failovers) <= secs(1));
    assert!(median(&lease_failovers) <= 3 * median(&bully_failovers));
}

#[test]
fn lease_failover_takes_one_promise_and_one_election() {
    for_seeds(4, |seed| {
        let (simulation, latest_claim) = cluster(seed, Strategy::Hardened, 5);
        let killed_at = secs(2) + ms(seed.0 * 137 % 700);
        let kill = LeaderNemesis::new(LeaderFault::Kill, &latest_claim).between(killed_at, secs(5));
        let run = simulation
            .nemesis(kill)
            .run(load(5).rate(500.0).time_limit(secs(10)));
        // The promise, the first candidacy, three round trips and two disk writes. The clients' polling adds the rest.
        let bound = ms(1010 + 40 + 60 + 4) + ms(100);
        let failovers = analysis(&run).failovers();
        assert!(
            failovers.len() == 1 && failovers[0] <= bound,
            "{failovers:?}"
        );
    });
}
