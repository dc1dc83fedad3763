//! Tests that the adversary exposes flawed Raft implementations in their histories, and that a correct Raft passes.

mod raft;

use std::collections::BTreeSet;

use eddy_bench::history::Kind;
use eddy_bench::nemesis::{Adversary, Fault};
use eddy_bench::net::EventKind;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{FaultKind, Load, Run, Simulation, Swarm, for_seeds, secs, shrink};
use eddy_bench::trace::adversary_moves;
use eddy_bench::workload::{GCounter, LinKv};
use glomers::Context;

use self::raft::{Flaw, Raft};

fn attack(seed: u64, flaw: Option<Flaw>) -> Run {
    let swarm = Swarm::of(LinKv)
        .nodes(3..=5)
        .clients_per_node(2..=2)
        .rate(10.0..=10.0)
        .time_limit(secs(12), secs(0))
        .without(&FaultKind::ALL)
        .adversary(1.0);
    let sampled = swarm.draw(Seed(seed));
    sampled
        .simulation()
        .nodes(sampled.nodes, move |_: &Context| Raft::new(flaw))
        .run(sampled.load())
}

/// Returns the first seed whose history is not linearizable. The rarest flaw appears in about one seed in twenty.
fn first_failing_seed(flaw: Flaw) -> u64 {
    let fails = |seed: &u64| {
        let run = attack(*seed, Some(flaw));
        assert!(run.failure().is_none(), "{flaw:?}: {:?}", run.failure());
        !run.results().workload_failures().is_empty()
    };
    (0..150)
        .find(fails)
        .unwrap_or_else(|| panic!("{flaw:?} was not found"))
}

#[test]
fn flaws_of_elections_are_found() {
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
fn flaws_of_replication_are_found() {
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
fn flaws_in_request_handling_are_found() {
    for flaw in [
        Flaw::LocalRead,
        Flaw::Lease,
        Flaw::ReplacedEntry,
        Flaw::ForwardsAgain,
    ] {
        first_failing_seed(flaw);
    }
}

#[test]
fn correct_raft_stays_linearizable_through_many_takeovers() {
    for_seeds(4, |seed| {
        let run = attack(seed.0, None);
        run.assert_safe();
        let moves = adversary_moves(run.history());
        assert!(moves.iter().any(|entry| entry.text.ends_with("took over.")));
        assert!(run.net().dropped > 0);
    });
}

#[test]
fn failure_shrinks_to_a_few_operations() {
    let seed = first_failing_seed(Flaw::VotesByLength);
    let smallest = shrink(10, || attack(seed, Some(Flaw::VotesByLength))).unwrap();
    assert!(smallest.operations() <= 12, "{}", smallest.operations());
}

#[test]
fn attack_is_a_function_of_the_seed_and_delivers_no_message_twice() {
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
    let mut seen = BTreeSet::new();
    assert!(arrivals.all(|event| seen.insert(event.message.id)));
    let is_late = |text: &str| text.ends_with("s late.");
    assert!(
        adversary_moves(run.history())
            .iter()
            .any(|entry| is_late(entry.text))
    );
    assert!(run.history().iter().any(|op| op.kind == Kind::Ok));
}

#[test]
fn every_stall_delivers_its_held_messages() {
    let mut stalls = 0;
    for seed in 0..6 {
        let run = attack(seed, None);
        let moves = adversary_moves(run.history());
        let count = |words: &str| {
            moves
                .iter()
                .filter(|entry| entry.text.contains(words))
                .count()
        };
        let started_stalls = count("Began to hold back");
        assert_eq!(started_stalls, count("that were held back"), "seed {seed}");
        stalls += started_stalls;
    }
    assert!(stalls > 0);
}

#[test]
fn adversary_kills_nodes_only_if_kills_are_enabled() {
    let kills = |adversary: Adversary| {
        Simulation::new(1)
            .nodes(3, |_: &Context| Raft::new(None))
            .nemesis(adversary.always())
            .run(Load::of(LinKv).rate(0.0).time_limit(secs(10)))
            .kills()
    };
    assert_eq!(kills(Adversary::new()), 0);
    assert!(kills(Adversary::new().with_kills()) > 0);
}

#[test]
fn too_few_clients_abort_the_run_with_the_reason() {
    let run = Simulation::new(1)
        .nodes(3, |_: &Context| Raft::new(None))
        .nemesis(Adversary::new().always())
        .run(Load::of(GCounter).concurrency(2));
    let reason = run.failure().unwrap().to_string();
    assert!(reason.contains("must be at least 3"), "{reason}");
}
