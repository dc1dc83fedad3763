//! Builds simulated clusters for each strategy.

#![allow(dead_code, reason = "each importer uses only part of this module")]

use std::time::Duration;

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::{AnyNode, Context, Disks, Result};
use orders::Options;
pub(crate) use orders::Strategy;
use orders::archive::MemoryFiles;

/// The latency of a message.
pub(crate) const LATENCY: Duration = ms(10);

/// The duration of a disk sync.
pub(crate) const SYNC_TIME: Duration = ms(1);

/// Returns a node factory. The nodes keep their Raft logs on `disks`. They archive old orders to in-memory files.
pub(crate) fn node_factory(
    strategy: Strategy,
    options: Options,
    disks: Disks,
) -> impl Fn(&Context) -> Result<AnyNode> + Clone + use<> {
    node_factory_with_files(strategy, options, disks, MemoryFiles::new(SYNC_TIME))
}

/// Like `node_factory`, but the nodes archive old orders to `files`.
pub(crate) fn node_factory_with_files(
    strategy: Strategy,
    options: Options,
    disks: Disks,
    files: MemoryFiles,
) -> impl Fn(&Context) -> Result<AnyNode> + Clone + use<> {
    move |cx: &Context| {
        cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
        let node_files = files.of(cx.id());
        strategy.node(cx, node_files, &options)
    }
}

/// Creates a cluster of five nodes, with [`LATENCY`] between them.
pub(crate) fn cluster(
    seed: impl Into<eddy_harness::seed::Seed>,
    strategy: Strategy,
    options: Options,
) -> Simulation {
    cluster_with_size(5, seed, strategy, options)
}

/// Creates a cluster of `count` nodes, with [`LATENCY`] between them.
pub(crate) fn cluster_with_size(
    count: usize,
    seed: impl Into<eddy_harness::seed::Seed>,
    strategy: Strategy,
    options: Options,
) -> Simulation {
    Simulation::new(seed)
        .nodes(
            count,
            node_factory(strategy, options, Disks::new(SYNC_TIME)),
        )
        .latency(Latency::constant(LATENCY))
}

/// Returns a load of 60 ops/s for 12 s. The last 3 s are free of faults.
pub(crate) fn load() -> Load {
    Load::of(workload::Orders)
        .rate(60.0)
        .concurrency(20)
        .time_limit(secs(12))
        .fault_free_tail(secs(3))
}
