//! Tests the simple solution, `src/simple.rs`. Set `EDDY_SEEDS=200` to run these tests on more seeds.

use broadcast::{Pace, Strategy};
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, for_seeds, ms, secs};
use glomers::{AnyNode, Context};

use crate::common::{assert_converged_after, load};

fn node(cx: &Context) -> glomers::Result<AnyNode> {
    Strategy::Simple.node(cx, Pace::BALANCED)
}

fn cluster(seed: Seed, node_count: usize) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, node)
        .latency(Latency::constant(ms(100)))
}

/// This test also covers Fly.io's challenge 3e, which has the same load as 3d but allows higher latencies.
#[test]
fn challenge_3d_meets_message_and_latency_targets() {
    for_seeds(1, |seed| {
        let run = cluster(seed, 25).run(load());
        run.assert_valid();
        assert!(run.messages_per_op() <= 1.4, "{}", run.messages_per_op());
        // A value's stable latency is the time until every read returns the value. Check the median and the maximum.
        assert!(run.stable_latency(0.5) < ms(400));
        assert!(run.stable_latency(1.0) < ms(600));
    });
}

/// All values travel through one node, the hub. After the partition heals, a value reaches the hub within two retry
/// intervals (1 s each). The value then waits there for at most one batching interval (350 ms). Two network hops add
/// 100 ms each, so the total is less than three seconds.
#[test]
fn cluster_converges_within_three_seconds_after_a_partition() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 5)
            .nemesis(Partition::halves().between(secs(2), secs(7)))
            .run(load().rate(20.0).time_limit(secs(12)));
        run.assert_valid();
        assert!(run.net().dropped > 0, "the partition never cut anything");
        let node_count = 5;
        let healed_at = secs(7);
        let max_delay = secs(3);
        assert_converged_after(&run, node_count, healed_at, max_delay);
    });
}

#[test]
fn idle_cluster_stops_sending_messages() {
    let run = cluster(Seed(1), 5)
        .record_all_messages()
        .run(load().time_limit(secs(2)));
    run.assert_valid();
    let last_batch = run
        .journal()
        .events()
        .iter()
        .rfind(|event| event.message.body.contains("batch"));
    // The clients stop broadcasting after 2 s, and the final reads follow 10 s later. The nodes must send their last
    // batch of values within the first 4 s of that idle period.
    assert!(last_batch.expect("nodes send batches").time < secs(6));
    assert!(run.virtual_time() > secs(12));
}
