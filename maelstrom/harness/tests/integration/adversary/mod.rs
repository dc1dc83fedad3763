//! Tests of the adversary, a nemesis that attacks the cluster with targeted faults and requests. Under attack, each
//! flawed Raft implementation must produce a non-linearizable history, and the correct implementation must pass.

mod raft;

use std::collections::BTreeSet;

use eddy_harness::history::Kind;
use eddy_harness::nemesis::{Adversary, Fault};
use eddy_harness::net::EventKind;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{FaultKind, Load, Run, Simulation, Swarm, for_seeds, secs, shrink};
use eddy_harness::trace::adversary_moves;
use eddy_harness::workload::{GCounter, LinKv};
use glomers::Context;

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

/// Returns the first seed that produces a non-linearizable history, and panics if there is none. Even the most elusive
/// flaw shows up in about 5% of runs, so 150 seeds are enough.
fn first_failing_seed(flaw: Flaw) -> u64 {
    let fails = |seed: &u64| {
        let run = run_with_adversary(*seed, Some(flaw));
        // `failure` is an error that aborted the run. `workload_failures` are the anomalies that the checker found.
        assert!(run.failure().is_none(), "{flaw:?}: {:?}", run.failure());
        !run.results().workload_failures().is_empty()
    };
    (0..150)
        .find(fails)
        .unwrap_or_else(|| panic!("{flaw:?} was not found"))
}

#[test]
fn election_flaws_are_found() {
    for flaw in [
        Flaw::VotesForAnyLog,
        Flaw::VotesByLength,
        Flaw::VotesByTerm,
        Flaw::VotesTwice,
    ] {
        first_failing_seed(flaw);
    }
}

#[test]
fn replication_flaws_are_found() {
    for flaw in [
        Flaw::CommitsOldTerm,
        Flaw::AlwaysTruncates,
        Flaw::IgnoresPreviousTerm,
        Flaw::AcceptsOldLeader,
    ] {
        first_failing_seed(flaw);
    }
}

#[test]
fn request_handling_flaws_are_found() {
    for flaw in [
        Flaw::LocalRead,
        Flaw::LeaseStartsLate,
        Flaw::AcknowledgesReplacedEntry,
        Flaw::ForwardsAgain,
    ] {
        first_failing_seed(flaw);
    }
}

#[test]
fn correct_raft_stays_linearizable_across_leader_changes() {
    for_seeds(4, |seed| {
        let run = run_with_adversary(seed.0, None);
        run.assert_safe();
        // A *move* is a history entry in which the adversary describes a step of its attack.
        let moves = adversary_moves(run.history());
        assert!(moves.iter().any(|entry| entry.text.ends_with("took over.")));
        assert!(run.net().dropped > 0);
    });
}

#[test]
fn failure_shrinks_to_a_few_operations() {
    let seed = first_failing_seed(Flaw::VotesByLength);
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

    let events = run.journal().events().iter();
    let mut arrivals = events.filter(|event| event.kind == EventKind::Receive);
    let mut seen_ids = BTreeSet::new();
    assert!(arrivals.all(|event| seen_ids.insert(event.message.id)));
    // The adversary sometimes delivers messages that a partition dropped earlier. It then records in the history how
    // late those messages were.
    let is_late = |text: &str| text.ends_with("s late.");
    assert!(
        adversary_moves(run.history())
            .iter()
            .any(|entry| is_late(entry.text))
    );
    // The load has a rate of 0, so any successful operation is one of the adversary's own requests.
    assert!(run.history().iter().any(|op| op.kind == Kind::Ok));
}

/// In a *freeze*, the adversary holds back all messages for a while. The history gets one entry when a freeze starts, and
/// another when the held messages are delivered.
#[test]
fn every_freeze_delivers_its_held_messages() {
    let mut total_freezes = 0;
    for seed in 0..6 {
        let run = run_with_adversary(seed, None);
        let moves = adversary_moves(run.history());
        let count_moves = |phrase: &str| {
            moves
                .iter()
                .filter(|entry| entry.text.contains(phrase))
                .count()
        };
        let started_freezes = count_moves("Began to hold back");
        assert_eq!(
            started_freezes,
            count_moves("that were held back"),
            "seed {seed}"
        );
        total_freezes += started_freezes;
    }
    assert!(total_freezes > 0);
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
