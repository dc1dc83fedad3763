//! Tests the connected latency of whole runs. The harness's own tests have histories that are worked out by hand.

use broadcast::{Strategy, Windows};
use eddy::nemesis::{Fault, Faults, Partition, Schedule};
use eddy::net::Latency;
use eddy::simulation::{Load, Run, Simulation, ms, secs};
use eddy::workload::Broadcast;
use glomers::Context;
use storage::Storage;

fn run(strategy: Strategy, faults: impl IntoIterator<Item = Schedule>) -> Run {
    let simulation = Simulation::new(1)
        .nodes(5, move |cx: &Context| {
            strategy.node(cx, Storage::volatile(), Windows::balanced())
        })
        .latency(Latency::constant(ms(10)));
    let run = faults
        .into_iter()
        .fold(simulation, Simulation::nemesis)
        .run(Load::of(Broadcast).rate(50.0).time_limit(secs(12)));
    run.assert_valid();
    run
}

#[test]
fn overlapping_partitions_stop_the_clock() {
    let run = run(
        Strategy::Gossip,
        [
            Partition::halves().between(secs(1), secs(9)),
            Partition::one_way().between(secs(2), secs(4)),
        ],
    );
    assert!(run.stable_latency(1.0) > secs(7));
    assert!((ms(1)..secs(4)).contains(&run.connected_latency(1.0)));
}

#[test]
fn paused_hub_delays_values_between_connected_nodes() {
    let pause = Faults::default()
        .find("pause-first")
        .unwrap()
        .schedule(secs(2));
    assert!(run(Strategy::Simple, [pause]).connected_latency(1.0) > secs(9));
}
