//! Tests that the steps of the lesson behave as the lesson describes. Each step is a `Strategy` for generating IDs.

use eddy_harness::check::Verdict;
use eddy_harness::nemesis::{ClockSkew, Fault};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms};
use eddy_harness::steering::Schedule;
use glomers::Context;
use unique_ids::strategy::Strategy;

use crate::load;

/// A function that adds faults to a simulation.
type AddFaults = fn(Simulation) -> Simulation;

fn no_faults(simulation: Simulation) -> Simulation {
    simulation
}

fn with_restart(simulation: Simulation) -> Simulation {
    let commands = r#"
        {"at": 5, "do": "kill", "node": "n0"}
        {"at": 5.05, "do": "restart", "node": "n0"}
    "#;
    let node_names = ["n0", "n1", "n2"].map(str::to_owned);
    simulation.commands(Schedule::parse(commands, &node_names).expect("the schedule is valid"))
}

fn with_clock_skew(simulation: Simulation) -> Simulation {
    simulation.nemesis(ClockSkew::up_to_ms(3000).every(ms(300)))
}

fn with_restart_and_clock_skew(simulation: Simulation) -> Simulation {
    with_clock_skew(with_restart(simulation))
}

fn run(strategy: Strategy, add_faults: AddFaults, seed: Seed) -> Run {
    let simulation = Simulation::new(seed).nodes(3, move |cx: &Context| strategy.node(cx));
    // A client blocks while it waits for a crashed node, so the test needs many clients to sustain the request rate.
    add_faults(simulation).run(load().rate(1000.0).concurrency(300))
}

#[test]
fn later_steps_fix_duplicate_ids_of_earlier_steps() {
    // Each row has a step, the faults under which it issues duplicate IDs, and a later step that survives those faults.
    let steps: [(Strategy, AddFaults, Strategy); 4] = [
        (Strategy::Count, no_faults, Strategy::Simple),
        (Strategy::Simple, with_restart, Strategy::Timestamp),
        (Strategy::Clock, no_faults, Strategy::Timestamp),
        (
            Strategy::Timestamp,
            with_restart_and_clock_skew,
            Strategy::Hardened,
        ),
    ];
    for_seeds(1, |seed| {
        for (step, add_faults, later_step) in steps {
            let verdict = run(step, add_faults, seed).verdict();
            assert_eq!(verdict, Verdict::Invalid, "{step:?}");
            run(later_step, add_faults, seed).assert_valid();
        }
    });
}

#[test]
fn timestamp_strategy_tolerates_clock_skew() {
    for_seeds(1, |seed| {
        run(Strategy::Timestamp, with_clock_skew, seed).assert_valid();
    });
}
