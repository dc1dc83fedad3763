//! Tests the broadcast solution in many random configurations (swarm testing). Each run's seed determines its cluster,
//! network and faults.

use broadcast::{Pace, Strategy};
use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::Disks;
use glomers::prelude::*;

/// Returns a *swarm*, a generator of random test configurations.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::Broadcast)
        .nodes(2..=12)
        .latency_up_to(ms(200))
        // Clients send requests for 15 s. The second argument is the length of the fault-free period at the end.
        .time_limit(secs(15), secs(0))
}

/// Runs `Broadcast` nodes in the given configuration, at a randomly chosen pace.
pub(crate) fn run(config: &Configuration) -> Run {
    let mut rng = config.rng();
    // Choose a preset (`frugal` sends the fewest messages, `swift` is the fastest), or a random latency or round.
    let pace = match rng.random_range(0..5) {
        0 => Pace::FRUGAL,
        1 => Pace::BALANCED,
        2 => Pace::Direct,
        3 => Pace::MaxLatency(ms(rng.random_range(1..2000))),
        _ => Pace::Rounds(ms(rng.random_range(1..1000))),
    };
    config
        .simulation()
        .nodes(
            config.nodes,
            Disks::new(ms(2)).give_to(move |cx| Strategy::Hardened.node(cx, pace)),
        )
        .note(format_args!("{pace:?}"))
        .run(config.load())
}

#[test]
#[ignore = "a long search"]
fn no_value_is_lost_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_valid());
}

#[test]
#[ignore = "a long search"]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, run);
}
