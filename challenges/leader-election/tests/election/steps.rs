//! Tests what each step of the lesson achieves and how it fails. The final step is tested separately.

use eddy_bench::check::Verdict;
use eddy_bench::nemesis::Fault;
use eddy_bench::simulation::{ms, secs};
use eddy_bench::steering::Schedule;

use crate::cluster::{LeaderFault, LeaderNemesis, Strategy, analysis, cluster, load};

/// The steps that have two leaders under some fault.
const UNSAFE_STRATEGIES: [Strategy; 3] = [Strategy::FirstLive, Strategy::Bully, Strategy::Majority];

/// Returns whether the fault causes split brain for any of a few seeds. The fault hits the leader of a
/// three-node cluster for three seconds. Prints the checker's explanation.
fn causes_split_brain(strategy: Strategy, fault: LeaderFault) -> bool {
    (0..5).any(|seed| {
        let (simulation, claim) = cluster(seed.into(), strategy, 3);
        let run = simulation
            .nemesis(LeaderNemesis::new(fault, &claim).between(secs(2), secs(5)))
            .run(
                load(3)
                    .rate(30.0)
                    .time_limit(secs(6))
                    .fault_free_tail(secs(1)),
            );
        assert!(run.failure().is_none(), "{:?}", run.failure());
        let explanation = run.results().explanation().unwrap_or_default();
        eprintln!("{strategy:?}, seed {seed}:\n{explanation}\n");
        let is_split = analysis(&run).split_brain() > ms(0);
        is_split && run.verdict() == Verdict::Invalid
    })
}

#[test]
fn quiet_cluster_agrees_on_one_leader() {
    for strategy in UNSAFE_STRATEGIES {
        for count in [1, 2, 3, 5] {
            let (simulation, _) = cluster(1.into(), strategy, count);
            let run = simulation.run(load(count));
            run.assert_valid();
            assert_eq!(analysis(&run).split_brain(), ms(0));
        }
    }
}

#[test]
fn crashed_leader_is_replaced() {
    for strategy in UNSAFE_STRATEGIES {
        let (simulation, claim) = cluster(1.into(), strategy, 5);
        let kill = LeaderNemesis::new(LeaderFault::Kill, &claim).between(secs(5), secs(10));
        let run = simulation.nemesis(kill).run(load(5));
        run.assert_valid();
        assert!(!analysis(&run).failovers().is_empty());
    }
}

#[test]
fn bully_has_two_leaders_when_its_coordinator_is_cut_off() {
    assert!(causes_split_brain(Strategy::Bully, LeaderFault::Cut));
}

#[test]
fn first_live_has_two_leaders_when_the_first_node_is_cut_off_or_paused() {
    assert!(causes_split_brain(Strategy::FirstLive, LeaderFault::Cut));
    assert!(causes_split_brain(Strategy::FirstLive, LeaderFault::Pause));
}

#[test]
fn majority_stops_a_leader_that_is_cut_off_but_not_one_that_is_paused() {
    assert!(!causes_split_brain(Strategy::Majority, LeaderFault::Cut));
    assert!(causes_split_brain(Strategy::Majority, LeaderFault::Pause));
}

/// This is the scenario that the README illustrates.
#[test]
fn majority_has_two_leaders_when_its_leader_hears_the_others_but_they_do_not_hear_it() {
    let split_brain = |strategy| {
        let commands = r#"
            {"at": 2, "do": "cut", "groups": [["n0"], ["n1", "n2"]], "one_way": true}
            {"at": 5, "do": "heal"}
        "#;
        let names = ["n0", "n1", "n2"].map(str::to_owned);
        let schedule = Schedule::parse(commands, &names).expect("the schedule is valid");
        let (simulation, _) = cluster(1.into(), strategy, 3);
        let run = simulation
            .commands(schedule)
            .run(load(3).time_limit(secs(6)));
        analysis(&run).split_brain()
    };
    assert!(split_brain(Strategy::Majority) > secs(1));
    assert_eq!(split_brain(Strategy::Lease), ms(0));
}

#[test]
fn lease_has_one_leader_when_it_is_cut_off_or_paused() {
    assert!(!causes_split_brain(Strategy::Lease, LeaderFault::Cut));
    assert!(!causes_split_brain(Strategy::Lease, LeaderFault::Pause));
}
