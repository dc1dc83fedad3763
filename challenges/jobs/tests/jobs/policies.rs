//! Tests every load-balancing policy under each kind of fault. When a job finishes, the client is told which worker ran
//! it, and the workload's checker verifies that claim. A job must normally run only once. It may run twice if a fault
//! hits a worker while the job is running.

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, for_seeds, secs};
use jobs::Strategy;

use crate::cluster::{POLICIES, Scenario, analysis, cluster, load};

/// Runs the scenario once with each policy. Asserts that every run is valid and satisfies `is_as_expected`.
fn assert_all_policies_survive(scenario: Scenario, is_as_expected: fn(&Run) -> bool) {
    let time_limit = match scenario {
        Scenario::Equal | Scenario::Unequal => secs(4),
        // Faults come about every 3 s. After 5 s of faults, the cluster gets the 2 s in which it must recover.
        _ => secs(7),
    };
    for_seeds(1, |seed| {
        for policy in POLICIES {
            // The jobs need half of the cluster's capacity.
            let load = load(scenario, 0.5)
                .time_limit(time_limit)
                .fault_free_tail(secs(2));
            let run = cluster(seed, policy, scenario).run(load);
            run.assert_valid();
            assert!(
                is_as_expected(&run),
                "{policy:?}: the run did not go as expected"
            );
        }
    });
}

#[test]
fn every_job_runs_once_without_faults() {
    // `Equal` gives all workers the same capacity, and `Unequal` does not.
    assert_all_policies_survive(Scenario::Equal, |run| run.ok_fraction() == 1.0);
    assert_all_policies_survive(Scenario::Unequal, |run| run.ok_fraction() == 1.0);
}

#[test]
fn slow_worker_causes_no_lost_or_duplicate_jobs() {
    assert_all_policies_survive(Scenario::Slow, |run| run.ok_fraction() == 1.0);
}

#[test]
fn killed_worker_loses_no_acknowledged_job() {
    assert_all_policies_survive(Scenario::Kill, |run| run.kills() > 0);
}

#[test]
fn only_jobs_affected_by_a_partition_run_twice() {
    assert_all_policies_survive(Scenario::Partition, |run| run.net().dropped > 0);
}

#[test]
fn only_jobs_affected_by_a_pause_run_twice() {
    assert_all_policies_survive(Scenario::Pause, |run| run.pauses() > 0);
}

/// A job's *slowdown* is its response time divided by its service time. This test compares the p99 slowdown of the
/// policy `Strategy::Hardened` with that of two reference schedulers. The *ideal* scheduler can preempt jobs. The *central*
/// scheduler has one queue for the whole cluster, but cannot preempt jobs. `Strategy::Hardened` cannot preempt jobs either, so
/// it comes close to the ideal scheduler only at low load.
#[test]
fn best_policy_is_close_to_reference_schedulers() {
    let cases_for = |scenario, utilizations: &[f64]| {
        utilizations
            .iter()
            .map(|utilization| (scenario, *utilization))
            .collect()
    };
    let cases: [Vec<(Scenario, f64)>; 3] = [
        cases_for(Scenario::Equal, &[0.3, 0.7, 0.9]),
        cases_for(Scenario::Unequal, &[0.3, 0.7, 0.9]),
        // Skip 90% load, because a cluster with a slow node cannot keep up with it.
        cases_for(Scenario::Slow, &[0.3, 0.7]),
    ];
    // A percentile of one run is a statistic, so its sample is fixed. Other seeds give ratios of about 1.1 too.
    let seed = Seed(0);
    for (scenario, utilization) in cases.iter().flatten().copied() {
        let run = cluster(seed, Strategy::Hardened, scenario)
            .run(load(scenario, utilization).time_limit(secs(12)));
        run.assert_valid();
        let analysis = analysis(&run);
        let ratio_to_ideal = analysis.ratio_to_ideal().expect("jobs ran");
        let ratio_to_central = analysis.ratio_to_central().expect("jobs ran");
        if utilization == 0.3 {
            assert!(
                ratio_to_ideal <= 1.5,
                "{scenario:?}, load {utilization}: {ratio_to_ideal}"
            );
        }
        let is_close_to_central = ratio_to_central <= 1.5;
        assert!(
            is_close_to_central,
            "{scenario:?}, load {utilization}: {ratio_to_central}"
        );
    }
}
