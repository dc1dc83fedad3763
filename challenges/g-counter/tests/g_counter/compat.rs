//! Tests the library of steps that is kept for compatibility. The lesson does not use it.

use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, Simulation, ms, secs};
use g_counter::Variant;
use g_counter::node::{Step, StepNode};
use g_counter::steps::{change_first, compare_and_set, memory, one_key, own_key};
use glomers::{AnyNode, Context};

use crate::load;

fn run(make_node: impl Fn(&Context) -> AnyNode + Clone + 'static) -> Run {
    Simulation::new(1)
        .nodes(3, make_node)
        .latency(Latency::constant(ms(10)))
        .record_all_messages()
        .run(load().time_limit(secs(2)))
}

fn assert_same<S: Step>(step: fn() -> S, variant: Variant) {
    run(move |_| AnyNode::new(StepNode(step()))).assert_same(&run(move |cx| variant.node(cx)));
}

#[test]
fn library_steps_send_the_same_messages_as_the_programs() {
    assert_same(|| one_key::OneKey, Variant::OneKey);
    assert_same(|| compare_and_set::CompareAndSet, Variant::CompareAndSet);
    assert_same(|| change_first::ChangeFirst, Variant::ChangeFirst);
    assert_same(own_key::OwnKey::default, Variant::OwnKey);
    assert_same(memory::Memory::default, Variant::Memory);
}
