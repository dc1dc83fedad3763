//! What each step of @NAME@ achieves, and how it fails: simulated scenarios in virtual time, over many seeds.

use @CRATE@::Strategy;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Simulation, for_each_seed, ms, secs};
use eddy_harness::workload;
use glomers::Context;

fn assert_answers_during_partitions(strategy: Strategy) {
    for_each_seed(|seed| {
        let run = Simulation::new(seed)
            .nodes(3, move |cx: &Context| strategy.node(cx))
            .latency(Latency::exponential(ms(100)))
            .nemesis(Partition::any().every(secs(2)))
            .run(Load::of(workload::Echo).rate(100.0).time_limit(secs(10)));
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert_eq!(run.messages_per_op(), 0.0);
    });
}

#[test]
fn first_answers_requests_during_partitions() {
    assert_answers_during_partitions(Strategy::First);
}

#[test]
fn both_solutions_answer_requests_during_partitions() {
    assert_answers_during_partitions(Strategy::Simple);
    assert_answers_during_partitions(Strategy::Hardened);
}
