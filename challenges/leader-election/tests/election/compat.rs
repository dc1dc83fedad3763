//! Tests the released node type in `compat/`, which the binary does not use.

use clap::ValueEnum;
use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, secs};
use glomers::Context;
use leader_election::{Clock, Strategy, Timing};
use raft::Disks;

use crate::cluster::load;

#[test]
fn every_released_strategy_agrees_on_a_leader_after_a_crash() {
    for &strategy in Strategy::value_variants() {
        let disks = Disks::default();
        let make_node = move |cx: &Context| {
            let open_disk = || Ok(disks.open(cx.id(), &mut cx.rng()));
            strategy.node(cx, open_disk, Timing::default(), Clock::at_rate(1.0))
        };
        Simulation::new(Seed(1))
            .nodes(3, make_node)
            .nemesis(Kill::of(Target::Node(0)).between(secs(2), secs(5)))
            .run(load(3).time_limit(secs(10)))
            .assert_valid();
    }
}
