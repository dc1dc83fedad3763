//! Tests the hardened solution on a busy machine, and prints its costs in several scenarios.

use broadcast::Pace;
use eddy_harness::nemesis::{Delays, Fault, Partition, PartitionKind};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, for_each_seed, ms, secs};

use crate::common::{cluster, load};
use crate::delivery::DeliveryTimes;

/// Delays messages as Maelstrom does beside several compilers. There, round trips of 200 ms were measured at 229 ms in the
/// median, 285 ms at the 99th percentile, and 302 ms at most.
fn on_busy_machine(simulation: Simulation) -> Simulation {
    simulation
        .nemesis(Delays::of(1.0, ms(30)).always())
        .nemesis(Delays::of(0.05, ms(70)).always())
}

#[test]
fn busy_machine_meets_challenge_3d() {
    for_each_seed(|seed| {
        let run = on_busy_machine(cluster(seed, 25, Pace::BALANCED)).run(load());
        run.assert_valid();
        assert!(run.net().delayed > 500, "too few messages were delayed");
        let median = run.stable_latency(0.5);
        let max = run.stable_latency(1.0);
        assert!(
            median < ms(400) && max < ms(600),
            "median {median:?}, max {max:?}"
        );
    });
}

/// Prints the mean cost and the worst latency or catch-up time of each scenario over three seeds.
#[test]
#[ignore = "a measurement, for comparing variants of the protocol"]
fn print_costs_on_demand() {
    type Faults = fn(Simulation) -> Simulation;
    let slow_start: Faults =
        |cluster| cluster.nemesis(Delays::of(1.0, ms(100)).between(secs(0), secs(1)));
    let random_latency: Faults = |cluster| cluster.latency(Latency::exponential(ms(100)));
    let halves: Faults = |cluster| cluster.nemesis(Partition::halves().between(secs(4), secs(12)));
    let ring: Faults = |cluster| {
        cluster.nemesis(Partition::of([PartitionKind::MajoritiesRing]).between(secs(4), secs(12)))
    };
    let balanced = Pace::BALANCED;
    let frugal = Pace::FRUGAL;
    let scenarios: [(&str, Pace, Faults); 9] = [
        ("3d", balanced, |cluster| cluster),
        ("3d, busy machine", balanced, on_busy_machine),
        ("3d, slow start", balanced, slow_start),
        ("3d, random latency", balanced, random_latency),
        ("3d, halves", balanced, halves),
        ("3d, ring", balanced, ring),
        ("3e", frugal, |cluster| cluster),
        ("3e, busy machine", frugal, on_busy_machine),
        ("3e, halves", frugal, halves),
    ];
    for (name, pace, faults) in scenarios {
        let runs = [0, 1, 2].map(|seed| {
            faults(cluster(Seed(seed), 25, pace))
                .record_all_messages()
                .run(load())
        });
        let cost = runs.iter().map(|run| run.messages_per_op()).sum::<f64>() / runs.len() as f64;
        let times = runs.each_ref().map(|run| DeliveryTimes::from_run(run, 25));
        let worst_ms = |time: &dyn Fn(&DeliveryTimes) -> std::time::Duration| {
            times.iter().map(time).max().unwrap_or_default().as_millis()
        };
        eprintln!(
            "{name:20} {cost:.3} msgs/op, delivery: median {} ms, max {} ms, after 12 s {} ms",
            worst_ms(&|times| times.quantile(0.5)),
            worst_ms(&DeliveryTimes::max),
            worst_ms(&|times| times.catch_up_time(secs(12))),
        );
    }
}
