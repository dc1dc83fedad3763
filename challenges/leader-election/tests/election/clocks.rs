//! Tests of clock drift. A drift of up to 1% is safe, and a much larger drift causes split brain.

use eddy_harness::nemesis::Fault;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use leader_election::Timing;

use crate::cluster::{
    LatestClaim, LeaderFault, LeaderNemesis, LeaseOptions, Strategy, analysis, load, node_factory,
};

/// Runs a cluster in which the clock of `node` runs at `1 / factor` times the normal speed. The winner of the first
/// election is later partitioned from the others. If that is `node`, and `factor` is above 1, it holds its lease for too long.
///
/// A slow election would leave a gap between two leaders, which could hide an overlap of their leases. The cluster is
/// therefore configured so that elections take almost no time.
fn run_with_drift(seed: Seed, node: usize, factor: f64) -> Run {
    // `claim` tracks which node most recently claimed to be the leader. The nemesis isolates that node.
    let claim = LatestClaim::default();
    let timing = Timing {
        // The nodes become candidates one at a time, with this delay between them.
        stagger: ms(1),
        ..Timing::default()
    };
    let options = LeaseOptions {
        timing,
        disks: glomers::Disks::default(),
        clock_rates: [vec![1.0; node], vec![1.0 / factor]].concat(),
    };
    let partition = LeaderNemesis::new(LeaderFault::Isolate, &claim).between(secs(2), secs(6));
    Simulation::new(seed)
        .nodes(3, node_factory(Strategy::Hardened, options, &claim))
        .latency(Latency::constant(ms(0)))
        .nemesis(partition)
        .run(load(3).rate(3000.0).time_limit(secs(8)))
}

#[test]
fn one_percent_clock_drift_is_safe() {
    for_seeds(1, |seed| {
        // The seed decides which node starts first, and so which one wins.
        for (node, factor) in (0..3).flat_map(|node| [(node, 1.01), (node, 1.0 / 1.01)]) {
            let run = run_with_drift(seed, node, factor);
            run.assert_valid();
            // A tenure is a period during which one node is the leader.
            assert!(analysis(&run).tenures().len() > 1, "no leader was replaced");
        }
    });
}

#[test]
fn thirty_percent_clock_drift_causes_split_brain() {
    // `split_brain` returns the total time during which there were two leaders.
    let has_split_brain =
        (0..3).any(|node| analysis(&run_with_drift(Seed(0), node, 1.3)).split_brain() > ms(100));
    assert!(has_split_brain, "no slow clock produced split brain");
}
