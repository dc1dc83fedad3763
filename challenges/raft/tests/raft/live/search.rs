//! Searches for a counterexample to a time bound.

use std::sync::Mutex;
use std::time::Duration;

use eddy_harness::simulation::for_seeds;
use rand_chacha::ChaCha8Rng;

use super::LiveCluster;

/// How long something took in one run, and how long it may take under that run's conditions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    pub took: Duration,
    pub bound: Duration,
}

/// Runs `scenario` under random conditions for each seed, and asserts its bound. Prints the longest run for each bound.
pub(crate) fn search(seeds: u64, scenario: impl AsyncFn(LiveCluster, ChaCha8Rng) -> Timing + Sync) {
    let runs = Mutex::new(Vec::new());
    for_seeds(seeds, |seed| {
        LiveCluster::run(seed, async |cluster, rng| {
            let conditions = cluster.conditions;
            let timing = scenario(cluster, rng).await;
            assert!(timing.took <= timing.bound, "{timing:?}, {conditions:?}");
            let mut runs = runs.lock().expect("not poisoned");
            runs.push((timing, conditions));
        });
    });
    let mut runs = runs.into_inner().expect("not poisoned");
    runs.sort_by_key(|(timing, _)| (timing.bound, timing.took));
    for runs in runs.chunk_by(|(a, _), (b, _)| a.bound == b.bound) {
        let (timing, conditions) = runs.last().expect("a chunk is not empty");
        eprintln!("worst of {} runs: {timing:?}, {conditions:?}", runs.len());
    }
}
