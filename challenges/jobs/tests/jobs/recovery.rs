//! Tests that the cluster recovers from a fault within the time that `DESIGN.md` promises.

use std::sync::Mutex;
use std::time::Duration;

use eddy_harness::history::Operation;
use eddy_harness::nemesis::{Fault, Kill, Partition, PartitionKind, Pause, Target};
use eddy_harness::simulation::{Run, for_seeds, secs};
use jobs::policy::Kind;

use crate::cluster::{NODES, Scenario, cluster, load};

const FAULT_START: Duration = secs(1);
const FAULT_END: Duration = secs(6);
const RECOVERY_BOUND: Duration = secs(2);

/// Returns the name of the worker that ran a job, or `None` if the job did not succeed.
fn worker(completion: Option<&Operation>) -> Option<&str> {
    completion?.value.get("worker")?.as_str()
}

/// Returns how long the cluster took to recover after the fault ended. Only jobs submitted after the fault are
/// considered. The cluster has recovered once both of these conditions hold:
///
/// - No more jobs fail.
/// - Every worker has completed a job that was submitted to n0. Clients submit most of their jobs to n0.
fn recovery_time(run: &Run) -> Duration {
    let new_jobs = || {
        run.history()
            .pairs()
            .filter(|(invocation, _)| invocation.f == "job" && invocation.time >= FAULT_END)
    };
    let was_sent_to_n0 =
        |invocation: &Operation| invocation.value.get("node") == Some(&"n0".into());
    let first_completions = (0..NODES).map(|index| {
        let name = format!("n{index}");
        new_jobs()
            .filter(|(invocation, completion)| {
                was_sent_to_n0(invocation) && worker(*completion) == Some(&name)
            })
            .filter_map(|(_, completion)| Some(completion?.time))
            .min()
            .unwrap_or_else(|| panic!("{name} ran no job from n0 after the fault"))
    });
    let failures = new_jobs()
        .filter(|(_, completion)| worker(*completion).is_none())
        .map(|(invocation, _)| invocation.time);
    let recovered_at = first_completions.chain(failures).max();
    recovered_at.expect("the cluster has workers") - FAULT_END
}

#[test]
fn cluster_recovers_from_every_fault_within_the_bound() {
    let worst_time = Mutex::new(Duration::ZERO);
    for_seeds(1, |seed| {
        // Never kill or pause n0. If n0 stopped, all of its clients would still be waiting for old requests to time out
        // at the end of the fault.
        let victim = Target::Node(1 + seed.0 as usize % (NODES - 1));
        let faults = [
            Kill::of(victim).between(FAULT_START, FAULT_END),
            Pause::of(victim).between(FAULT_START, FAULT_END),
            Partition::of([PartitionKind::Majority]).between(FAULT_START, FAULT_END),
            Partition::of([PartitionKind::OneWay]).between(FAULT_START, FAULT_END),
        ];
        for fault in faults {
            // All nodes have equal capacity, and the jobs need 70% of the cluster's capacity.
            let run = cluster(seed, Kind::Best, Scenario::Equal)
                .nemesis(fault)
                .run(load(Scenario::Equal, 0.7).time_limit(FAULT_END + secs(4)));
            run.assert_valid();
            let time = recovery_time(&run);
            assert!(time <= RECOVERY_BOUND, "{}: {time:?}", run.description());
            let mut worst_time = worst_time.lock().expect("the lock is not poisoned");
            *worst_time = time.max(*worst_time);
        }
    });
    let worst_time = worst_time.into_inner().expect("the lock is not poisoned");
    eprintln!("jobs: worst recovery time {worst_time:.2?}");
}
