//! Tests the public constructors that are kept for compatibility. The broadcast lesson does not use them.

use broadcast::Strategy;
use broadcast::batches::Batches;
use broadcast::flood::{Flood, Graph};
use broadcast::node::StepNode;
use broadcast::steps;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, Simulation, ms, secs};
use glomers::{AnyNode, Context};

use crate::common::load;

/// Runs a cluster of seven nodes. At this size, the grid, tree and star topologies all differ from each other.
fn run(make_node: impl Fn(&Context) -> AnyNode + Clone + 'static) -> Run {
    Simulation::new(1)
        .nodes(7, make_node)
        .latency(Latency::constant(ms(100)))
        .record_all_messages()
        .run(load().rate(5.0).time_limit(secs(2)))
}

/// The runs cannot be compared message by message, because the library and the programs list the values of a `read` in
/// different orders.
fn assert_same_metrics(library_run: &Run, program_run: &Run) {
    library_run.assert_valid();
    assert_eq!(library_run.messages_per_op(), program_run.messages_per_op());
    assert_eq!(
        library_run.stable_latency(1.0),
        program_run.stable_latency(1.0)
    );
}

#[test]
fn flood_constructor_selects_the_matching_strategy() {
    for (graph, retries, strategy) in [
        (Graph::Topology, false, Strategy::Flood),
        (Graph::Topology, true, Strategy::Retry),
        (Graph::Tree, false, Strategy::Tree),
        (Graph::Star, false, Strategy::Star),
    ] {
        let constructor_run = run(move |cx| Flood::new(cx, graph, retries));
        constructor_run.assert_same(&run(move |cx| strategy.node(cx)));
    }
}

#[test]
fn library_steps_cost_the_same_as_the_programs() {
    fn assert_same_cost<S: steps::node::Step>(step: fn() -> S, strategy: Strategy) {
        let library_run = run(move |_| AnyNode::new(StepNode::new(step())));
        assert_same_metrics(&library_run, &run(move |cx| strategy.node(cx)));
    }
    assert_same_cost(|| steps::flood::Flood, Strategy::Flood);
    assert_same_cost(|| steps::retry::Retry, Strategy::Retry);
    assert_same_cost(|| steps::star::Star, Strategy::Star);
    assert_same_cost(|| steps::tree::Tree, Strategy::Tree);
    assert_same_cost(steps::timed::Timed::default, Strategy::Timed);
}

#[test]
fn batches_constructor_uses_the_given_window() {
    // `Strategy::Batches` uses a batching window of 200 ms.
    let default_window_run = run(|_| Batches::new(ms(200)));
    assert_same_metrics(&default_window_run, &run(|cx| Strategy::Batches.node(cx)));
    let long_window_run = run(|_| Batches::new(secs(2)));
    assert!(long_window_run.messages_per_op() < default_window_run.messages_per_op());
}
