//! Tests the public constructors that the lesson does not use.

use broadcast::Strategy;
use broadcast::batches::Batches;
use broadcast::flood::{Flood, Graph};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Run, Simulation, ms, secs};
use glomers::{AnyNode, Context};

use crate::rig::load;

/// Runs a cluster of seven nodes, which is enough for the grid, the tree and the star to differ.
fn run(make: impl Fn(&Context) -> AnyNode + Clone + 'static) -> Run {
    Simulation::new(1)
        .nodes(7, make)
        .latency(Latency::constant(ms(100)))
        .record_all_messages()
        .run(load().rate(5.0).time_limit(secs(2)))
}

#[test]
fn flood_creates_the_step_that_its_arguments_describe() {
    for (graph, retries, strategy) in [
        (Graph::Topology, false, Strategy::Flood),
        (Graph::Topology, true, Strategy::Retry),
        (Graph::Tree, false, Strategy::Tree),
        (Graph::Star, false, Strategy::Star),
    ] {
        let constructed = run(move |cx| Flood::new(cx, graph, retries));
        constructed.assert_same(&run(move |cx| strategy.node(cx)));
    }
}

#[test]
fn batches_use_the_given_window() {
    let default = run(|_| Batches::new(ms(200)));
    default.assert_same(&run(|cx| Strategy::Batches.node(cx)));
    let longer = run(|_| Batches::new(secs(2)));
    assert!(longer.messages_per_op() < default.messages_per_op());
}
