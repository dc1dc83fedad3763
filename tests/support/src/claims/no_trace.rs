//! Checks that a fault leaves no trace. A backoff, a suspicion or a measured round trip must not outlive its cause.

use std::ops::Range;
use std::time::Duration;

use eddy_harness::history::Kind;
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, secs};
use eddy_harness::steering::Command;

use super::lasting_fault::{BEGINS_AT, ENDS_AT};
use super::slow_node::DelayingHost;
use super::{Challenge, MAX_LATENCY, cut, node_names, schedule};

const NODE_COUNT: usize = 5;

/// The period that is compared with the same period of a run without the fault.
const WINDOW: Range<Duration> = ENDS_AT.saturating_add(secs(60))..ENDS_AT.saturating_add(secs(90));

/// The runs have different requests and may have different leaders, so they differ by up to this factor anyway.
const TOLERANCE: f64 = 1.25;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Split,
    Pause,
    Crash,
    Loss,
    Slow,
}

pub fn hardened_solution_is_as_fast_and_cheap_a_minute_after_a_fault(challenge: &Challenge) {
    for_seeds(1, |seed| {
        let healthy = Cost::of(&simulate(challenge, None, seed));
        for fault in [
            Fault::Split,
            Fault::Pause,
            Fault::Crash,
            Fault::Loss,
            Fault::Slow,
        ] {
            let after = Cost::of(&simulate(challenge, Some(fault), seed));
            assert!(
                after.messages_per_op <= healthy.messages_per_op * TOLERANCE
                    && after.mean_latency
                        <= (healthy.mean_latency + MAX_LATENCY / 4).mul_f64(TOLERANCE),
                "{}: {after:?} after {fault:?}, and {healthy:?} without it",
                challenge.name
            );
        }
    });
}

/// Gives the fault to the first nodes, which are the likeliest to have a special role.
fn simulate(challenge: &Challenge, fault: Option<Fault>, seed: Seed) -> Run {
    let nodes = node_names(NODE_COUNT);
    let (minority, majority) = nodes.split_at(NODE_COUNT / 2);
    let first = || nodes[0].clone();
    let [begin, end] = match fault {
        None | Some(Fault::Slow) => [Command::Heal, Command::Heal],
        Some(Fault::Split) => [cut(minority, majority, false), Command::Heal],
        Some(Fault::Loss) => [Command::Lose { share: 0.2 }, Command::Heal],
        Some(Fault::Pause) => [
            Command::Pause { node: first() },
            Command::Resume { node: first() },
        ],
        Some(Fault::Crash) => [
            Command::Kill { node: first() },
            Command::Restart { node: first() },
        ],
    };
    let slow_node = (fault == Some(Fault::Slow)).then_some(&*nodes[0]);
    let mut host = DelayingHost::new(challenge.solution("hardened"), NODE_COUNT, slow_node, seed);
    let load = challenge.shared_load(NODE_COUNT);
    let run = Simulation::new(seed)
        .node_count(NODE_COUNT)
        .latency(Latency::constant(MAX_LATENCY / 2))
        .commands(schedule(vec![(BEGINS_AT, begin), (ENDS_AT, end)]))
        .record_all_messages()
        .run_on(&mut host, load.time_limit(WINDOW.end));
    assert!(run.failure().is_none(), "{:?}", run.failure());
    let has_hit = match fault {
        None => true,
        Some(Fault::Pause) => run.pauses() > 0,
        Some(Fault::Crash) => run.kills() > 0,
        Some(Fault::Split) => run.net().dropped > 0 || !has_peer_messages(&run),
        Some(Fault::Loss) => run.net().lost > 0 || !has_peer_messages(&run),
        Some(Fault::Slow) => host.delayed_count > 0 || !has_peer_messages(&run),
    };
    assert!(has_hit, "{}: {fault:?} had no effect", challenge.name);
    run
}

fn has_peer_messages(run: &Run) -> bool {
    run.journal().events().iter().any(|event| {
        event.message.src.index() < NODE_COUNT && event.message.dest.index() < NODE_COUNT
    })
}

/// What a run has cost in [`WINDOW`].
#[derive(Debug)]
struct Cost {
    messages_per_op: f64,
    mean_latency: Duration,
}

impl Cost {
    fn of(run: &Run) -> Self {
        let latencies: Vec<Duration> = run
            .history()
            .pairs()
            .filter(|(op, _)| {
                op.is_client() && op.kind == Kind::Invoke && WINDOW.contains(&op.time)
            })
            .filter_map(|(invocation, completion)| Some(completion?.time - invocation.time))
            .collect();
        assert!(latencies.len() >= 100, "{} operations", latencies.len());
        let journal = run.journal();
        let is_server = |endpoint| !journal.name(endpoint).starts_with('c');
        let message_count = journal
            .events()
            .iter()
            .filter(|event| event.kind == EventKind::Send)
            .filter(|event| WINDOW.contains(&event.time.saturating_sub(journal.origin())))
            .filter(|event| is_server(event.message.src) && is_server(event.message.dest))
            .count();
        Self {
            messages_per_op: message_count as f64 / latencies.len() as f64,
            mean_latency: latencies.iter().sum::<Duration>() / latencies.len() as u32,
        }
    }
}
