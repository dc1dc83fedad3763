//! Tests of the adversary, a nemesis that attacks the cluster with targeted faults and requests. Under attack, each
//! flawed Raft implementation must produce a non-linearizable history, and the correct implementation must pass.

mod raft;

use std::collections::BTreeSet;

use eddy_harness::cluster::trace::fault_intervals;
use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{Adversary, Fault};
use eddy_harness::net::EventKind;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{
    FaultKind, Load, Run, Simulation, Swarm, explain, for_seeds, secs, shrink,
};
use eddy_harness::workload::{GCounter, LinKv};
use glomers::Context;
use test_support::seeds::{has_default_seeds, seeds};

use self::raft::{Flaw, Raft};

fn run_with_adversary(seed: u64, flaw: Option<Flaw>) -> Run {
    // A `Swarm` generates a random test configuration from a seed. Here, the adversary is the only fault, and it is
    // enabled with probability 1. Each run lasts 12 s, and has no fault-free period at the end.
    let swarm = Swarm::of(LinKv)
        .nodes(3..=5)
        .clients_per_node(2..=2)
        .rate(10.0..=10.0)
        .time_limit(secs(12), secs(0))
        .without(&FaultKind::ALL)
        .adversary(1.0);
    let config = swarm.sample(Seed(seed));
    config
        .simulation()
        .nodes(config.nodes, move |_: &Context| Raft::new(flaw))
        .run(config.load())
}

/// Returns a seed that produces a non-linearizable history, and panics if there is none. Even the most elusive flaw shows
/// up in about 5% of runs, so 150 seeds are enough.
///
/// `known_seed` is tried first. If a change to the adversary makes it pass, the test only gets slower. With
/// `--nocapture`, the test then prints the seed to use instead.
fn failing_seed(flaw: Flaw, known_seed: u64) -> u64 {
    let fails = |seed: &u64| {
        let run = run_with_adversary(*seed, Some(flaw));
        // `failure` is an error that aborted the run. `workload_failures` are the anomalies that the checker found.
        assert!(run.failure().is_none(), "{flaw:?}: {:?}", run.failure());
        !run.results().workload_failures().is_empty()
    };
    let seed = [known_seed]
        .into_iter()
        .chain(0..150)
        .find(fails)
        .unwrap_or_else(|| panic!("{flaw:?} was not found"));
    if seed != known_seed {
        eprintln!("{flaw:?}: replace the known seed {known_seed} with {seed}");
    }
    seed
}

/// Returns whether `entry` announces a *move* of this kind. A move is a step of the adversary's attack.
fn is_move(entry: &Operation, kind: &str) -> bool {
    entry.f == Adversary::NAME && entry.value == Value::keyword(kind)
}

#[test]
fn election_flaws_are_found() {
    for (flaw, known_seed) in [
        (Flaw::VotesForAnyLog, 1),
        (Flaw::VotesByLength, 2),
        (Flaw::VotesByTerm, 14),
        (Flaw::VotesTwice, 8),
    ] {
        failing_seed(flaw, known_seed);
    }
}

#[test]
fn replication_flaws_are_found() {
    for (flaw, known_seed) in [
        (Flaw::CommitsOldTerm, 21),
        (Flaw::AlwaysTruncates, 3),
        (Flaw::IgnoresPreviousTerm, 0),
        (Flaw::AcceptsOldLeader, 0),
    ] {
        failing_seed(flaw, known_seed);
    }
}

#[test]
fn request_handling_flaws_are_found() {
    for (flaw, known_seed) in [
        (Flaw::LocalRead, 0),
        (Flaw::LeaseStartsLate, 3),
        (Flaw::AcknowledgesReplacedEntry, 0),
        (Flaw::ForwardsAgain, 13),
    ] {
        failing_seed(flaw, known_seed);
    }
}

#[test]
fn raft_without_a_disk_loses_a_write_to_one_crash() {
    let search = Swarm::of(LinKv)
        .clients_per_node(2..=2)
        .rate(5.0..=5.0)
        .crashes(1);
    let names_crash = |seed| {
        let config = search.sample(Seed(seed));
        let explanation = explain(|| {
            let simulation = config.simulation();
            simulation
                .nodes(config.nodes, |_: &Context| Raft::new(None))
                .run(config.load())
        });
        explanation
            .is_some_and(|explanation| explanation.cause_name == Some("some-holders-crashed"))
    };
    assert!((0..60).any(names_crash));
}

#[test]
fn correct_raft_stays_linearizable_across_leader_changes() {
    for_seeds(4, |seed| {
        let run = run_with_adversary(seed.0, None);
        run.assert_safe();
        assert!(run.history().iter().any(|entry| is_move(entry, "takeover")));
        assert!(run.net().dropped > 0);
    });
}

#[test]
fn failure_shrinks_to_a_few_operations() {
    let seed = failing_seed(Flaw::VotesByLength, 2);
    // Shrinking may cost at most 10 times as much as the original run.
    let smallest_run = shrink(10, || run_with_adversary(seed, Some(Flaw::VotesByLength))).unwrap();
    assert!(
        smallest_run.operations() <= 12,
        "{}",
        smallest_run.operations()
    );
}

#[test]
fn attack_is_deterministic_and_never_duplicates_messages() {
    let simulate = || {
        Simulation::new(2)
            .nodes(3, |_: &Context| Raft::new(None))
            .nemesis(Adversary::new().always())
            .record_all_messages()
            .run(Load::of(LinKv).rate(0.0).time_limit(secs(10)))
    };
    let run = simulate();
    run.assert_same(&simulate());

    let mut arrivals = run
        .journal()
        .events()
        .iter()
        .filter(|event| event.kind == EventKind::Receive);
    let mut seen_ids = BTreeSet::new();
    assert!(arrivals.all(|event| seen_ids.insert(event.message.id)));
    // The adversary sometimes delivers messages that a partition dropped earlier.
    assert!(
        run.history()
            .iter()
            .any(|entry| is_move(entry, "late-messages"))
    );
    // The load has a rate of 0, so any successful operation is one of the adversary's own requests.
    assert!(run.history().iter().any(|op| op.kind == Kind::Ok));
}

/// Returns whether the move at `index` in the history cuts every link.
fn cuts_every_link(run: &Run, index: usize) -> bool {
    let node_count = run.settings().nodes.len();
    // The move, the end of the previous partition, and the start of the next one have two entries each.
    let own_entries = index..index + 6;
    fault_intervals(run.history()).iter().any(|fault| {
        let cut_count: usize = fault.blocked.values().map(BTreeSet::len).sum();
        own_entries.contains(&fault.index) && cut_count == node_count * (node_count - 1)
    })
}

/// In a *freeze*, the adversary holds back all messages for a while. The history gets one entry when a freeze starts, and
/// another when the held messages are delivered.
#[test]
fn every_freeze_delivers_its_held_messages() {
    let mut total_freezes = 0;
    for seed in seeds(6) {
        let run = run_with_adversary(seed, None);
        // Both entries have the same kind, but only the first cuts every link. Histories call a freeze a `stall`.
        let are_starts: Vec<bool> = run
            .history()
            .iter()
            .enumerate()
            .filter(|(_, entry)| is_move(entry, "stall"))
            .map(|(index, _)| cuts_every_link(&run, index))
            .collect();
        let started_freezes = are_starts.len() / 2;
        assert_eq!(
            are_starts,
            [true, false].repeat(started_freezes),
            "seed {seed}"
        );
        total_freezes += started_freezes;
    }
    if has_default_seeds() {
        assert!(total_freezes > 0);
    }
}

#[test]
fn adversary_kills_nodes_only_if_kills_are_enabled() {
    let count_kills = |adversary: Adversary| {
        Simulation::new(1)
            .nodes(3, |_: &Context| Raft::new(None))
            .nemesis(adversary.always())
            .run(Load::of(LinKv).rate(0.0).time_limit(secs(10)))
            .kills()
    };
    assert_eq!(count_kills(Adversary::new()), 0);
    assert!(count_kills(Adversary::new().with_kills()) > 0);
}

#[test]
fn run_aborts_with_an_explanation_if_there_are_too_few_clients() {
    let run = Simulation::new(1)
        .nodes(3, |_: &Context| Raft::new(None))
        .nemesis(Adversary::new().always())
        .run(Load::of(GCounter).concurrency(2));
    let reason = run.failure().unwrap().to_string();
    assert!(reason.contains("must be at least 3"), "{reason}");
}
