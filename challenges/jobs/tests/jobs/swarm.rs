//! Swarm tests of the load-balancing policy named `hardened`. A *swarm* consists of many short runs, and each run generates
//! its cluster and its faults from a seed.

use eddy_harness::check::Verdict;
use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use jobs::Strategy;

/// Returns the swarm. Each run lasts 12 s, and the last 4 s are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::Jobs)
        .nodes(1..=7)
        .clients_per_node(5..=40)
        .latency_up_to(ms(20))
        .time_limit(secs(12), secs(4))
}

/// Runs a policy with a random utilization and a random *skew*. The skew is the fraction of jobs that arrive at the
/// first node.
pub(crate) fn run(config: &Configuration, policy: Strategy) -> Run {
    let mut rng = config.rng();
    let utilization = rng.random_range(0.1..0.8);
    let skew = rng.random_range(0.0..=1.0);
    let load = config
        .load()
        .option("load", utilization)
        .option("skew", skew);
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| policy.node(cx))
        .note(format_args!("load {utilization:.2}, skew {skew:.2}"))
        .run(load)
}

#[test]
#[ignore = "a long search"]
fn best_policy_is_safe_under_random_faults() {
    swarm().for_each(10, |config| {
        let run = run(config, Strategy::Hardened);
        // After a kill, accept an unknown verdict, because the checker may have no jobs to check. The killed node
        // forgets the jobs that it ran. If all clients are waiting for that node, no new jobs are submitted either.
        let verdict = run.results().workload().verdict();
        if run.kills() == 0 || verdict != Verdict::Unknown {
            run.assert_safe();
        }
    });
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_identical_runs() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Hardened));
}
