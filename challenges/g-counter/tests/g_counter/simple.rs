//! Tests the one-file solution. `EDDY_SEEDS=200` runs these tests on more seeds.

use eddy_bench::nemesis::{Fault, Kill, Partition};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Simulation, for_seeds, ms, secs};
use g_counter::Variant;
use glomers::{AnyNode, Context};

use crate::load;
use crate::reads::assert_reads_are_fresh;

fn node(cx: &Context) -> AnyNode {
    Variant::Simple.node(cx)
}

#[test]
fn challenge_4_meets_message_target() {
    for_seeds(2, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, node)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() <= 0.72, "{}", run.messages_per_op());
        assert_reads_are_fresh(&run, ms(4100));
    });
}

#[test]
fn sum_is_correct_despite_partitions_and_latency() {
    for_seeds(3, |seed| {
        Simulation::new(seed)
            .nodes(3, node)
            .latency(Latency::exponential(ms(50)))
            .nemesis(Partition::any().every(secs(2)))
            .run(load().time_limit(secs(10)).concurrency(12))
            .assert_valid();
    });
}

/// Nodes restart so quickly that requests from a killed process arrive after requests from the restarted process.
#[test]
fn acknowledged_adds_survive_kills() {
    for_seeds(3, |seed| {
        let run = Simulation::new(seed)
            .nodes(3, node)
            .latency(Latency::exponential(ms(50)))
            .nemesis(Kill::one().every(ms(150)))
            .run(load().time_limit(secs(10)).concurrency(12));
        run.assert_valid();
        assert!(run.kills() > 10);
    });
}
