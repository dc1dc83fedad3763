//! Tests the cluster under every kind of fault. No isolation anomaly may occur during a fault, and all nodes must agree
//! on the data afterward.
//!
//! In the network statistics, `dropped` counts the messages that a partition blocked, and `lost` counts the messages
//! that were lost at random.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use eddy_harness::history::Process;
use eddy_harness::nemesis::{
    ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, Pause, Schedule,
};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_each_seed, ms, secs};
use rand::seq::SliceRandom;
use tokio::time::sleep;

use crate::checks::find_lost_writes;
use crate::load::{CLOCK_TOLERANCE, assert_read_atomic, node, txn_load};
use crate::transaction::Transaction;

/// A predicate that checks whether the faults of a run really happened.
type FaultCheck = fn(&Run) -> bool;

fn run_with_faults(
    schedules: impl Fn() -> Vec<Schedule> + Sync,
    faults_occurred: FaultCheck,
    check_run: fn(&Run),
) {
    for_each_seed(|seed| {
        let simulation = schedules()
            .into_iter()
            .fold(five_node_cluster(seed), Simulation::nemesis);
        let run = simulation.run(load().time_limit(secs(15)));
        assert!(
            faults_occurred(&run),
            "the faults did not happen: {:?}",
            run.net()
        );
        check_run(&run);
    });
}

fn five_node_cluster(seed: Seed) -> Simulation {
    Simulation::new(seed)
        .nodes(5, node)
        .latency(Latency::exponential(ms(20)))
}

fn load() -> Load {
    txn_load("monotonic-atomic-view")
        .rate(150.0)
        .concurrency(10)
}

/// Asserts that every transaction succeeds, that isolation holds, and that no write is lost. A write is lost if the
/// register ends up with the value of an older write, one that completed before the lost write began.
fn assert_totally_available(run: &Run) {
    assert_eq!(run.ok_fraction(), 1.0);
    assert_no_client_goes_back(run);
    let (transactions, state) = assert_read_atomic(run);
    assert_eq!(
        find_lost_writes(&transactions, &state, CLOCK_TOLERANCE),
        [""; 0]
    );
}

/// Asserts read-your-writes and monotonic reads: once a client has read or written a value, it never reads an empty
/// register or a value that it had seen before that one.
fn assert_no_client_goes_back(run: &Run) {
    let mut values_seen = BTreeMap::new();
    for (invocation, completion) in run.history().pairs() {
        let Process::Client(client) = invocation.process else {
            continue;
        };
        let txn = Transaction::from_operations(invocation, completion).expect("it succeeded");
        let writes = txn
            .writes
            .into_iter()
            .map(|(key, value)| (key, Some(value)));
        for (key, value) in txn.reads.into_iter().chain(writes) {
            let seen = values_seen
                .entry((client, key))
                .or_insert_with(|| vec![None]);
            if seen.last() != Some(&value) {
                assert!(!seen.contains(&value), "{completion:?} after {seen:?}");
                seen.push(value);
            }
        }
    }
}

/// Asserts isolation but not availability, because a paused or killed node cannot reply to transactions.
fn assert_isolation_holds(run: &Run) {
    assert_read_atomic(run);
}

#[test]
fn partition_does_not_affect_availability() {
    let schedules = || vec![Partition::any().every(secs(2))];
    run_with_faults(
        schedules,
        |run| run.net().dropped > 0,
        assert_totally_available,
    );
}

/// Nodes gossip in a star topology, so most links are idle, and cutting a random link would seldom have an effect. This
/// test therefore goes through all links, and cuts each direction separately. Two cuts are active at a time.
#[test]
fn one_way_cuts_do_not_affect_availability() {
    for_each_seed(|seed| {
        let mut links: Vec<_> = (0..5)
            .flat_map(|receiver| (0..5).map(move |sender| (receiver, sender)))
            .filter(|(receiver, sender)| receiver != sender)
            .collect();
        links.shuffle(&mut seed.stream("links"));
        let simulation = five_node_cluster(seed).script(async move |world| {
            let mut cuts = VecDeque::new();
            for (receiver, sender) in links {
                cuts.push_back(world.cut_one_way(&[receiver], &[sender]));
                if cuts.len() > 2 {
                    cuts.pop_front();
                }
                sleep(secs(1)).await;
            }
        });
        let run = simulation.run(load().time_limit(secs(20)));
        assert!(run.net().dropped > 20, "{:?}", run.net());
        assert_totally_available(&run);
    });
}

#[test]
fn message_loss_is_tolerated() {
    let schedules = || vec![Loss::of(0.2).always()];
    run_with_faults(
        schedules,
        |run| run.net().lost > 100,
        assert_totally_available,
    );
}

#[test]
fn duplicated_and_reordered_messages_are_tolerated() {
    let schedules = || {
        vec![
            Duplication::of(0.3).always(),
            Delays::of(0.3, ms(500)).always(),
        ]
    };
    let faults_occurred: FaultCheck = |run| run.net().duplicated > 100 && run.net().delayed > 100;
    run_with_faults(schedules, faults_occurred, assert_totally_available);
}

#[test]
fn pauses_do_not_affect_isolation() {
    let schedules = || vec![Pause::one().every(secs(2))];
    run_with_faults(schedules, |run| run.pauses() > 2, assert_isolation_holds);
}

/// A killed node loses the transactions that it has not replicated yet. Each of those transactions is lost as a whole,
/// so atomicity still holds. The final reads of all nodes must agree, which shows that the restarted nodes have caught
/// up.
#[test]
fn nodes_converge_after_kills() {
    let schedules = || vec![Kill::one().every(secs(2))];
    run_with_faults(schedules, |run| run.kills() > 2, assert_isolation_holds);
}

/// All nodes agree on the order of transactions even if their clocks differ. With skewed clocks, however, an earlier
/// write may win over a later one, so this test does not check for lost writes.
#[test]
fn clock_skew_does_not_affect_isolation() {
    let schedules = || {
        vec![
            ClockSkew::up_to_ms(5000).every(secs(3)),
            Partition::any().every(secs(3)),
        ]
    };
    run_with_faults(
        schedules,
        |run| run.net().dropped > 0,
        |run| {
            assert_eq!(run.ok_fraction(), 1.0);
            assert_read_atomic(run);
        },
    );
}

#[test]
fn combined_faults_do_not_affect_isolation() {
    let schedules = || {
        vec![
            Partition::any().every(secs(3)),
            Loss::of(0.1).always(),
            Duplication::of(0.1).always(),
            Delays::of(0.1, Duration::from_millis(300)).always(),
            Pause::one().every(secs(4)),
            Kill::one().every(secs(4)),
            ClockSkew::up_to_ms(1000).every(secs(4)),
        ]
    };
    let faults_occurred: FaultCheck = |run| {
        let net = run.net();
        let network_fault_counts = [net.dropped, net.lost, net.duplicated, net.delayed];
        network_fault_counts.iter().all(|count| *count > 0) && run.kills() > 0 && run.pauses() > 0
    };
    run_with_faults(schedules, faults_occurred, assert_isolation_holds);
}
