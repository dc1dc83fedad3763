//! Runs the hardened solution without faults, on networks that are far slower than those of the official tests.

use std::time::Duration;

use eddy_harness::history::{Kind, Operation};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, for_seeds, ms, secs};

use super::Challenge;
use super::limits::is_unserved;

/// The latencies of one hop. All round trips exceed the default timeout of a call.
pub const LATENCIES: [Duration; 3] = [ms(600), ms(900), ms(1500)];

const NODES: usize = 3;
const SEEDS: u64 = 3;

/// The round trips that a cluster may take to start. An election takes three, and may be repeated after a split vote.
const START_ROUND_TRIPS: u32 = 15;

/// How long the requests are checked after the start.
const CHECKED_TIME: Duration = secs(20);

/// Asserts that at each latency, the run is valid and every request after the start is served.
pub fn assert_serves(challenge: &Challenge, latencies: &[Duration]) {
    assert_serves_all_but(challenge, latencies, &[]);
}

/// Works like [`assert_serves`], but the operations with the given names may fail or time out.
pub fn assert_serves_all_but(challenge: &Challenge, latencies: &[Duration], exempt: &[&str]) {
    let solution = challenge.solution("hardened");
    for_seeds(SEEDS, |seed| {
        for &latency in latencies {
            let started_at = START_ROUND_TRIPS * 2 * latency;
            let load = challenge.shared_load(NODES);
            let run = Simulation::new(seed)
                .nodes(NODES, solution.step.node_factory())
                .latency(Latency::constant(latency))
                .note(format_args!("{} at {latency:?}", solution.name()))
                .run(load.time_limit(started_at + CHECKED_TIME));
            run.assert_valid();
            let completions: Vec<&Operation> = run
                .history()
                .pairs()
                .filter(|(op, _)| op.time >= started_at && !exempt.iter().any(|f| op.f == *f))
                .filter_map(|(_, completion)| completion)
                .collect();
            let unserved = Vec::from_iter(completions.iter().filter(|op| is_unserved(op)));
            assert!(completions.iter().any(|op| op.kind == Kind::Ok));
            assert!(
                unserved.is_empty(),
                "at {latency:?}, {} of {} requests are not served, such as {:?}",
                unserved.len(),
                completions.len(),
                unserved[0]
            );
        }
    });
}
