//! Tests lease-based leader election under each kind of fault. There must never be two leaders at once, and a leader
//! must eventually emerge.

use eddy_harness::nemesis::{
    ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, PartitionKind, Pause, Schedule,
    Target,
};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, for_seeds, ms, secs};

use crate::cluster::{LatestClaim, LeaderFault, LeaderNemesis, Strategy, analysis, cluster, load};

/// The default number of seeds per scenario. `EDDY_SEEDS` overrides it.
const SEEDS: u64 = 4;

/// Runs five nodes under faults, and asserts that the run is valid. In a valid run, there is at most one leader at a
/// time, and all nodes eventually agree on the leader.
///
/// `make_schedules` creates the fault schedules. It receives a `LatestClaim`, which tracks the last node that claimed
/// to be the leader, so that a fault can target that node.
///
/// `faults_had_effect` confirms that the faults affected the run. For example, it may count *tenures* to check that the
/// leader changed. A tenure is the period in which one node leads in one term.
fn assert_lease_survives(
    make_schedules: impl Fn(&LatestClaim) -> Vec<Schedule> + Sync,
    faults_had_effect: fn(&Run) -> bool,
) {
    for_seeds(SEEDS, |seed| {
        let (simulation, latest_claim) = cluster(seed, Strategy::Hardened, 5);
        let run = make_schedules(&latest_claim)
            .into_iter()
            .fold(simulation, |simulation, schedule| {
                simulation.nemesis(schedule)
            })
            .run(load(5));
        run.assert_valid();
        let split_brain_duration = analysis(&run).split_brain();
        assert_eq!(split_brain_duration, ms(0));
        assert_eq!(run.protocol_violations(), 0);
        assert!(faults_had_effect(&run), "the fault never occurred");
    });
}

#[test]
fn fault_free_cluster_keeps_its_first_leader() {
    for_seeds(SEEDS, |seed| {
        for node_count in [1, 2, 3, 5] {
            let (simulation, _) = cluster(seed, Strategy::Hardened, node_count);
            let run = simulation.run(load(node_count));
            run.assert_valid();
            assert_eq!(analysis(&run).tenures().len(), 1);
            let leaderless_duration = analysis(&run).leaderless();
            assert!(leaderless_duration < ms(300));
        }
    });
}

/// Applies `fault` to the leader at random times, and in other runs twice for 3 s. Only the latter must replace the
/// leader, because a random fault can end before the lease does.
fn assert_leader_is_replaced(fault: LeaderFault, has_occurred: fn(&Run) -> bool) {
    assert_lease_survives(
        |claim| vec![LeaderNemesis::new(fault, claim).every(secs(2))],
        has_occurred,
    );
    let for_three_secs = |claim: &LatestClaim, start: u64| {
        LeaderNemesis::new(fault, claim).between(secs(start), secs(start + 3))
    };
    assert_lease_survives(
        |claim| vec![for_three_secs(claim, 2), for_three_secs(claim, 8)],
        |run| analysis(run).tenures().len() > 2,
    );
}

#[test]
fn killed_leader_is_replaced() {
    assert_leader_is_replaced(LeaderFault::Kill, |run| run.kills() > 0);
}

#[test]
fn paused_leader_does_not_cause_split_brain() {
    assert_leader_is_replaced(LeaderFault::Pause, |run| run.pauses() > 0);
}

#[test]
fn isolated_leader_steps_down_before_failover() {
    assert_leader_is_replaced(LeaderFault::Isolate, |run| run.net().dropped > 0);
}

/// A round trip takes longer than a lease, so each claim rests on a confirmation. The leader fails after the first
/// election, and for long enough to be replaced.
#[test]
fn leader_on_a_slow_network_is_replaced_without_split_brain() {
    for_seeds(SEEDS, |seed| {
        for fault in [LeaderFault::Isolate, LeaderFault::Pause] {
            let (simulation, claim) = cluster(seed, Strategy::Hardened, 5);
            let run = simulation
                .latency(Latency::constant(ms(600)))
                .nemesis(LeaderNemesis::new(fault, &claim).between(secs(30), secs(60)))
                .run(load(5).rate(20.0).time_limit(secs(70)));
            run.assert_valid();
            assert_eq!(analysis(&run).split_brain(), ms(0));
            assert!(analysis(&run).tenures().len() > 1);
        }
    });
}

#[test]
fn partitions_do_not_cause_split_brain() {
    let kinds = [
        PartitionKind::One,
        PartitionKind::MinorityThird,
        PartitionKind::Majority,
        PartitionKind::MajoritiesRing,
    ];
    for kind in kinds {
        assert_lease_survives(
            move |_| vec![Partition::of([kind]).every(secs(2))],
            |run| run.net().dropped > 0,
        );
    }
}

#[test]
fn one_way_partitions_do_not_cause_split_brain() {
    assert_lease_survives(
        |_| {
            let one_way = || Partition::one_way().every(secs(2));
            vec![one_way(), one_way(), one_way()]
        },
        |run| run.net().dropped > 0,
    );
}

#[test]
fn unreliable_network_does_not_cause_split_brain() {
    assert_lease_survives(
        |_| {
            vec![
                Loss::of(0.2).always(),
                Duplication::of(0.2).always(),
                Delays::of(0.2, secs(2)).always(),
            ]
        },
        |run| run.net().lost > 0 && run.net().duplicated > 0 && run.net().delayed > 0,
    );
}

#[test]
fn node_restarts_do_not_cause_split_brain() {
    assert_lease_survives(
        |_| vec![Kill::of(Target::Minority).every(ms(700))],
        |run| run.kills() > 3,
    );
}

#[test]
fn large_wall_clock_jumps_do_not_cause_split_brain() {
    assert_lease_survives(
        |_| {
            vec![
                ClockSkew::up_to_ms(10 * 3_600_000).every(ms(500)),
                Pause::of(Target::Minority).every(secs(1)),
            ]
        },
        |run| run.pauses() > 0,
    );
}
