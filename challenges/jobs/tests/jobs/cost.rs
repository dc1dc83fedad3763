//! Tests the message cost of the load-balancing policy named `hardened`.

use eddy_harness::simulation::{Load, for_seeds, secs};
use eddy_harness::workload;
use jobs::Strategy;

use crate::cluster::{NODES, Scenario, cluster, load};

/// Each node reports its capacity once to every other node.
#[test]
fn idle_cluster_sends_only_capacity_reports() {
    for_seeds(1, |seed| {
        // At a rate of 0 no jobs arrive.
        let load = Load::of(workload::Jobs).rate(0.0).time_limit(secs(20));
        let run = cluster(seed, Strategy::Hardened, Scenario::Unequal).run(load);
        assert_eq!(run.journal().servers.sent, (NODES * (NODES - 1)) as u64);
    });
}

#[test]
fn each_job_needs_about_two_messages() {
    for_seeds(1, |seed| {
        let utilization = 0.7;
        let load = load(Scenario::Equal, utilization).time_limit(secs(6));
        let run = cluster(seed, Strategy::Hardened, Scenario::Equal).run(load);
        let messages = run.messages_per_op();
        assert!(messages < 2.2, "{messages}");
    });
}
