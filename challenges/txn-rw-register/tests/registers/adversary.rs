//! Runs the solutions and the steps of the lesson against the adversary.

use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use glomers::Context;
use txn_rw_register::Variant;

use crate::attack::{Traffic, assert_finds, assert_survives};
use crate::checks::final_state;
use crate::load::{assert_nothing_partial, transactions};
use crate::transaction::Transactions;

/// No node waits for an election, so short runs are enough. No node has a disk, so none is killed.
fn swarm() -> Swarm {
    crate::swarm::swarm()
        .clients_per_node(1..=1)
        .time_limit(secs(6), secs(1))
        .without(&[FaultKind::Kill])
}

fn run_step(drawn: &Configuration, step: Variant) -> Run {
    drawn
        .simulation()
        .nodes(drawn.nodes, move |cx: &Context| step.node(cx))
        .run(drawn.load_like(transactions("read-committed")))
}

fn assert_stays_read_atomic(scenario: impl Fn(&Configuration) -> Run + Sync) {
    assert_survives(swarm(), Traffic::BetweenNodes, |drawn| {
        let run = scenario(drawn);
        assert_nothing_partial(&run);
        run
    });
}

#[test]
fn rounds_show_no_partial_transaction() {
    assert_stays_read_atomic(crate::swarm::run);
}

#[test]
fn simple_shows_no_partial_transaction() {
    assert_stays_read_atomic(|drawn| run_step(drawn, Variant::Simple));
}

#[test]
fn clocks_show_no_partial_transaction() {
    assert_stays_read_atomic(|drawn| run_step(drawn, Variant::Clocks));
}

#[test]
fn counters_show_no_partial_transaction() {
    assert_stays_read_atomic(|drawn| run_step(drawn, Variant::Counters));
}

#[test]
fn diverging_replicas_of_write_sets_are_found() {
    assert_finds(swarm(), |drawn| {
        let run = run_step(drawn, Variant::WriteSets);
        assert!(run.failure().is_none(), "{:?}", run.failure());
        final_state(&Transactions::of(run.history())).is_err()
    });
}
