//! Tests the unique ID generator in simulation, under partitions, clock skew, crashes and pauses.

mod adversary;
mod claims;
mod ids;
mod steps;

use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::Kind;
use eddy_harness::nemesis::{ClockSkew, Fault, Kill, Partition, Pause, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::explore::{Scope, explore};
use eddy_harness::simulation::{
    Configuration, FaultKind, Load, Run, Simulation, Swarm, for_each_seed, for_seeds, ms, secs,
};
use eddy_harness::workload;
use unique_ids::UniqueIds;

fn cluster(seed: Seed) -> Simulation {
    Simulation::new(seed)
        .nodes(3, UniqueIds::new)
        .latency(Latency::exponential(ms(100)))
}

fn load() -> Load {
    Load::of(workload::UniqueIds)
        .rate(300.0)
        .time_limit(secs(10))
}

fn assert_fault_occurred(run: &Run, fault: &str) {
    let mut op_names = run.history().iter().map(|op| &op.f);
    assert!(op_names.any(|f| f == fault), "{fault} never happened");
}

/// An ID with the times of its request and its reply.
struct IssuedId<'a> {
    invoked_at: Duration,
    completed_at: Duration,
    id: &'a Value,
}

fn issued_ids(run: &Run) -> Vec<IssuedId<'_>> {
    run.history()
        .pairs()
        .filter(|(op, _)| op.is_client())
        .filter_map(|(invocation, completion)| {
            let completion = completion.filter(|op| op.kind == Kind::Ok)?;
            Some(IssuedId {
                invoked_at: invocation.time,
                completed_at: completion.time,
                id: &completion.value,
            })
        })
        .collect()
}

/// Asserts that the order of IDs follows real time across all nodes. If ID `a` was returned at least 2 ms before ID `b`
/// was requested, then `a < b`. The margin is needed because the IDs may come from two different clocks, each with a
/// resolution of 1 ms.
fn assert_sorted_by_time(run: &Run) {
    let ids_by_invocation = issued_ids(run);
    let mut ids_by_completion: Vec<&IssuedId> = ids_by_invocation.iter().collect();
    ids_by_completion.sort_by_key(|issued_id| issued_id.completed_at);
    let mut earlier_ids = ids_by_completion.into_iter().peekable();
    let mut max_earlier_id = None;
    let mut compared_count = 0;
    for issued_id in &ids_by_invocation {
        while let Some(earlier) =
            earlier_ids.next_if(|candidate| candidate.completed_at + ms(2) <= issued_id.invoked_at)
        {
            max_earlier_id = max_earlier_id.max(Some(earlier.id));
        }
        compared_count += usize::from(max_earlier_id.is_some());
        assert!(
            max_earlier_id < Some(issued_id.id),
            "{} came after {max_earlier_id:?}",
            issued_id.id
        );
    }
    assert!(
        compared_count > 1000,
        "only {compared_count} ids were compared"
    );
}

/// Uses the official test parameters of Fly.io's challenge 2, "Unique ID Generation".
#[test]
fn partition_does_not_affect_availability_or_order() {
    for_seeds(2, |seed| {
        let run = cluster(seed)
            .nemesis(Partition::any().every(secs(10)))
            .run(load().rate(1000.0).time_limit(secs(30)));
        run.assert_valid();
        assert_fault_occurred(&run, "start-partition");
        assert_eq!(run.ok_fraction(), 1.0);
        assert_sorted_by_time(&run);
    });
}

#[test]
fn nodes_send_no_messages_to_each_other() {
    for_each_seed(|seed| {
        let run = cluster(seed).run(load());
        run.assert_valid();
        assert_eq!(run.journal().servers.sent, 0);
    });
}

/// Clocks are skewed by up to 3 s and jump often, both backward and forward.
#[test]
fn ids_are_unique_when_clocks_jump_backward() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(ClockSkew::up_to_ms(3000).every(ms(300)))
            .run(load());
        run.assert_valid();
        assert_fault_occurred(&run, "bump-clock");
        assert_eq!(run.ok_fraction(), 1.0);
        let ids = issued_ids(&run);
        let inversions = ids
            .array_windows()
            .filter(|[earlier, later]| earlier.id > later.id)
            .count();
        assert!(
            inversions > 100,
            "too little clock skew: only {inversions} ids are out of order"
        );
    });
}

/// A restarted node has forgotten which IDs it issued, and its clock may repeat earlier readings.
#[test]
fn ids_are_unique_despite_restarts_and_clock_skew() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Kill::of(Target::Minority).every(ms(500)))
            .nemesis(ClockSkew::up_to_ms(500).every(ms(300)))
            .run(load());
        run.assert_valid();
        assert!(run.kills() > 5, "{} kills", run.kills());
        assert_fault_occurred(&run, "bump-clock");
    });
}

#[test]
fn ids_sort_by_time_across_restarts() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Kill::one().every(ms(500)))
            // A client blocks for 5 s whenever its node is down, so a few clients would get few IDs.
            .run(load().concurrency(600));
        run.assert_valid();
        assert!(run.kills() > 5, "{} kills", run.kills());
        assert_sorted_by_time(&run);
    });
}

/// Some requests arrive while a node is paused. After the node resumes, it uses the current time for the IDs in its
/// replies, so the IDs still sort by real time.
#[test]
fn ids_sort_by_time_across_pauses() {
    for_each_seed(|seed| {
        let run = cluster(seed)
            .nemesis(Pause::one().every(secs(1)))
            .run(load().fault_free_tail(secs(1)));
        run.assert_valid();
        assert!(run.pauses() > 2, "{} pauses", run.pauses());
        assert_eq!(run.ok_fraction(), 1.0);
        assert_sorted_by_time(&run);
    });
}

/// Explores every interleaving of four requests to two nodes, with a crash at any point.
#[test]
fn ids_are_unique_under_every_schedule() {
    let scope = Scope::new().crashes(1);
    // Allow two crashes when the tests run in their longer mode, as they do under `make sim`.
    let scope = scope.in_long_runs(|scope| scope.crashes(2));
    let exploration = explore(&scope, |schedule| {
        let load = Load::of(workload::UniqueIds)
            .client(0, ["generate"; 2])
            .client(1, ["generate"; 2]);
        let simulation = schedule.simulation().nodes(2, UniqueIds::new);
        simulation.run(load).assert_safe();
    });
    // Check that the search ran every schedule.
    exploration.assert_exhausted();
}

/// Returns a *swarm*, a generator of random test configurations. It omits faults on the links between nodes, because
/// the nodes do not communicate with each other.
fn swarm() -> Swarm {
    Swarm::of(workload::UniqueIds)
        .rate(100.0..=1000.0)
        .without(&FaultKind::OF_LINKS)
}

fn run_configuration(config: &Configuration) -> Run {
    let simulation = config.simulation().nodes(config.nodes, UniqueIds::new);
    simulation.run(config.load())
}

#[test]
fn ids_are_unique_under_random_faults() {
    swarm().for_each(10, |config| run_configuration(config).assert_valid());
}

#[test]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run_configuration);
}
