//! Simulates each cell of the table of slow and half-connected nodes in `docs/guarantees.md`.

use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, secs};
use eddy_harness::steering::Command;

use super::lasting_fault::{BEGINS_AT, ENDS_AT, GRACE, assert_serve};
use super::slow_node::DelayingHost;
use super::table::{GRAY_FAILURE_HEADINGS, rows};
use super::{Challenge, MAX_LATENCY, cut, node_names, schedule};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Slow,
    HalfConnected,
}

impl Fault {
    /// Returns the connected majority, if the first of `nodes` has the fault.
    fn healthy_nodes(self, nodes: &[String]) -> Vec<String> {
        match self {
            Fault::Slow => nodes[1..].to_vec(),
            Fault::HalfConnected => [&nodes[1..2], &nodes[3..]].concat(),
        }
    }
}

pub(super) fn has_rows(challenge: &Challenge) -> bool {
    !rows(challenge, GRAY_FAILURE_HEADINGS).is_empty()
}

pub fn majority_serves_beside_a_slow_or_half_connected_node_where_stated(challenge: &Challenge) {
    for cells in rows(challenge, GRAY_FAILURE_HEADINGS) {
        let strategy = &cells[1];
        for (fault, cell) in [Fault::Slow, Fault::HalfConnected]
            .into_iter()
            .zip(&cells[2..])
        {
            let must_serve = match cell.as_str() {
                "serves" => true,
                "some" | "may stall" => false,
                _ => panic!("{cell:?} is not in the table's legend: {cells:?}"),
            };
            let case = format!("{} {strategy} under {fault:?}", challenge.name);
            for_seeds(1, |seed| {
                let is_small = fault == Fault::Slow && seed.0.is_multiple_of(2);
                let mut nodes = node_names(if is_small { 3 } else { 5 });
                let mut had_effect = false;
                for _ in 0..nodes.len() {
                    let (run, has_hit_messages) =
                        simulate(challenge, strategy, fault, &nodes, seed);
                    run.assert_safe();
                    if must_serve {
                        assert_serve(&case, &run, &fault.healthy_nodes(&nodes), BEGINS_AT + GRACE);
                    }
                    had_effect |= has_hit_messages;
                    nodes.rotate_left(1);
                }
                assert!(had_effect, "{case}: the fault hit no message");
            });
        }
    }
}

/// Gives the fault to the first of `nodes`. Returns the run, and whether the fault hit any message.
fn simulate(
    challenge: &Challenge,
    strategy: &str,
    fault: Fault,
    nodes: &[String],
    seed: Seed,
) -> (Run, bool) {
    let slow_node = (fault == Fault::Slow).then_some(&*nodes[0]);
    let mut host = DelayingHost::new(challenge.solution(strategy), nodes.len(), slow_node, seed);
    let mut timeline = vec![(ENDS_AT, Command::Heal)];
    match fault {
        Fault::Slow => {
            // The checkers cannot see the host's delays, so this negligible one tells them that messages are late.
            timeline.push((
                BEGINS_AT - secs(1),
                Command::Delay {
                    share: 0.01,
                    up_to_ms: 1,
                },
            ));
        }
        Fault::HalfConnected => {
            // A leader has time to settle on the two followers that it still reaches, and then loses one of them.
            timeline.push((BEGINS_AT - secs(2), cut(&nodes[..1], &nodes[3..], false)));
            timeline.push((
                BEGINS_AT,
                cut(&nodes[2..3], &[&nodes[..2], &nodes[3..]].concat(), false),
            ));
        }
    }
    let load = challenge.shared_load(nodes.len());
    let run = Simulation::new(seed)
        .node_count(nodes.len())
        .latency(Latency::constant(MAX_LATENCY / 2))
        .commands(schedule(timeline))
        .note(format_args!(
            "{} {strategy}, {fault:?} {}",
            challenge.name, nodes[0]
        ))
        .run_on(&mut host, load.time_limit(ENDS_AT + secs(1)));
    let has_hit_messages = host.delayed_count > 0 || run.net().dropped > 0;
    (run, has_hit_messages)
}
