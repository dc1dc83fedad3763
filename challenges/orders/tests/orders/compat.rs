//! Tests the released node type in `compat/`.

use clap::ValueEnum;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, secs};
use glomers::Context;
use orders::archive::MemoryFiles;
use orders::{Options, Strategy};
use raft::Disks;

use crate::cluster::load;

/// With one line per order, even `Strategy::Parts` is correct.
#[test]
fn every_released_strategy_is_valid_without_faults() {
    for &strategy in Strategy::value_variants() {
        let disks = Disks::default();
        let files = MemoryFiles::default();
        let make_node = move |cx: &Context| {
            let storage = || Ok((disks.open(cx.id(), &mut cx.rng()), files.of(cx.id())));
            strategy.node(cx, storage, &Options::default())
        };
        let load = load().option("max-lines", 1).rate(20.0);
        Simulation::new(Seed(1))
            .nodes(3, make_node)
            .run(load.time_limit(secs(4)))
            .assert_valid();
    }
}
