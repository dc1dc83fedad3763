//! Tests what each step of the lesson achieves, and how it fails.

use eddy_bench::check::Verdict;
use eddy_bench::nemesis::{ClockSkew, Fault};
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Run, Simulation, for_seeds, ms};
use eddy_bench::steering::Schedule;
use glomers::Context;
use unique_ids::Strategy;

use crate::load;

/// A function that adds faults to a simulation.
type Faults = fn(Simulation) -> Simulation;

fn no_faults(nodes: Simulation) -> Simulation {
    nodes
}

fn restart(nodes: Simulation) -> Simulation {
    let commands = r#"
        {"at": 5, "do": "kill", "node": "n0"}
        {"at": 5.05, "do": "restart", "node": "n0"}
    "#;
    let names = ["n0", "n1", "n2"].map(str::to_owned);
    nodes.commands(Schedule::parse(commands, &names).expect("the schedule is valid"))
}

fn clock_skew(nodes: Simulation) -> Simulation {
    nodes.nemesis(ClockSkew::up_to_ms(3000).every(ms(300)))
}

fn restart_and_clock_skew(nodes: Simulation) -> Simulation {
    clock_skew(restart(nodes))
}

fn run(strategy: Strategy, faults: Faults, seed: Seed) -> Run {
    let nodes = Simulation::new(seed).nodes(3, move |cx: &Context| strategy.node(cx));
    // Clients block on a crashed node, so many are needed to sustain the rate.
    faults(nodes).run(load().rate(1000.0).concurrency(300))
}

#[test]
fn each_step_repeats_ids_where_a_later_one_does_not() {
    let steps: [(Strategy, Faults, Strategy); 4] = [
        (Strategy::Count, no_faults, Strategy::Simple),
        (Strategy::Simple, restart, Strategy::Timestamp),
        (Strategy::Clock, no_faults, Strategy::Timestamp),
        (
            Strategy::Timestamp,
            restart_and_clock_skew,
            Strategy::Incarnation,
        ),
    ];
    for_seeds(1, |seed| {
        for (step, faults, later) in steps {
            let verdict = run(step, faults, seed).verdict();
            assert_eq!(verdict, Verdict::Invalid, "{step:?}");
            run(later, faults, seed).assert_valid();
        }
    });
}

#[test]
fn timestamp_increases_while_clocks_step_back() {
    for_seeds(1, |seed| {
        run(Strategy::Timestamp, clock_skew, seed).assert_valid();
    });
}
