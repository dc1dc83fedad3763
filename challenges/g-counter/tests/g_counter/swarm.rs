//! Tests the grow-only counter in random configurations. A seed determines the cluster, the load and the faults.

use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm};
use eddy_harness::workload;
use g_counter::{GCounter, Options};
use glomers::Context;

/// Returns a swarm (a generator of random test configurations). The swarm injects no faults into the links between
/// nodes, because the nodes communicate only through seq-kv.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::GCounter).without(&FaultKind::OF_LINKS)
}

pub(crate) fn run(config: &Configuration) -> Run {
    // With `Ack::SeqKv`, a node acknowledges an add only after seq-kv has stored it. `period` returns the default
    // interval at which a node rereads the other nodes' totals from seq-kv.
    let counter = |cx: &Context| GCounter::new(cx, Options::default());
    let simulation = config.simulation().nodes(config.nodes, counter);
    simulation.run(config.load())
}

/// In some runs, the faults are so severe that no add is acknowledged. `assert_valid` would reject such a run, so this
/// test uses `assert_safe`, which does not require progress.
#[test]
#[ignore = "a long search"]
fn sum_is_correct_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_safe());
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
