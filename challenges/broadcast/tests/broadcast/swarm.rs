//! Swarm tests: many runs, each with a cluster, a network and faults generated from its seed.

use broadcast::{Broadcast, Windows};
use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, ms, secs};
use eddy_bench::workload;
use glomers::prelude::*;

/// Returns a swarm (a generator of random test configurations) with all faults except crashes. A crash would lose any
/// value that only the crashed node held.
pub fn swarm() -> Swarm {
    Swarm::of(workload::Broadcast)
        .nodes(2..=12)
        .latency_up_to(ms(200))
        .time_limit(secs(15), secs(0))
        .without(&[FaultKind::Kill])
}

/// Runs the hardened solution in the given configuration, with randomly chosen batching delays.
pub fn run(config: &Configuration) -> Run {
    let mut rng = config.rng();
    let windows = match rng.random_range(0..4) {
        0 => Windows::frugal(),
        1 => Windows::balanced(),
        2 => Windows::swift(),
        _ => Windows::every(ms(rng.random_range(1..1000))),
    };
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| {
            Broadcast::new(cx, windows)
        })
        .note(format_args!("{windows:?}"))
        .run(config.load())
}

#[test]
fn no_value_is_lost_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_valid());
}

#[test]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, run);
}
