//! Tests that the steps of the lesson behave as the lesson describes. Each step is a `Strategy` for generating IDs.

use eddy_harness::check::Verdict;
use eddy_harness::edn::Value;
use eddy_harness::nemesis::{Action, ClockSkew, Fault, FaultContext, FaultRecord};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::Context;
use unique_ids::Strategy;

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

/// Sets n0's clock back by 3 s.
struct ClockSetBack;

impl Fault for ClockSetBack {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        set_clock_of_n0(cx, -3000, "bump-clock")
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        set_clock_of_n0(cx, 0, "reset-clock")
    }

    fn name(&self) -> String {
        "n0's clock is set back".to_owned()
    }
}

fn set_clock_of_n0(cx: &mut FaultContext<'_>, offset_ms: i64, f: &'static str) -> FaultRecord {
    cx.actions.push(Action::SetClock(0, offset_ms));
    FaultRecord {
        f,
        request: Value::Nil,
        result: Value::from(offset_ms),
    }
}

fn with_restart_into_the_past(simulation: Simulation) -> Simulation {
    with_restart(simulation).nemesis(ClockSetBack.between(secs(5), secs(8)))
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
            with_restart_into_the_past,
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
