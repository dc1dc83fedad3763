//! Tests the broadcast solution in many random configurations (swarm testing). Each run's seed determines its cluster,
//! network and faults.

use broadcast::{Strategy, Windows};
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

/// Runs `Broadcast` nodes in the given configuration, with randomly chosen `Windows`. The windows set how long a node
/// may delay values in order to send them in batches.
pub(crate) fn run(config: &Configuration) -> Run {
    let mut rng = config.rng();
    // Choose a preset (`frugal` sends the fewest messages, `swift` is the fastest), or a random gossip interval.
    let windows = match rng.random_range(0..4) {
        0 => Windows::frugal(),
        1 => Windows::balanced(),
        2 => Windows::swift(),
        _ => {
            let round = ms(rng.random_range(1..1000));
            Windows {
                eager: round <= Windows::balanced().round,
                ..Windows::every(round)
            }
        }
    };
    config
        .simulation()
        .nodes(
            config.nodes,
            Disks::new(ms(2)).give_to(move |cx| Strategy::Hardened.node(cx, windows)),
        )
        .note(format_args!("{windows:?}"))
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
