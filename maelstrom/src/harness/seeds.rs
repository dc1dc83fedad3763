//! Many simulated runs of one test, on all cores, as `eddy test --seeds` performs them.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Mutex;

use anyhow::{Context, Result};
use eddy_bench::host::Interrupted;
use eddy_bench::progress;

use crate::results::RunResult;
use crate::run;
use crate::seed::Seed;
use crate::simulation::on_all_cores;
use crate::spec::TestSpec;

/// Simulates these seeds, of which there are about `count`. Returns their results in the order of the seeds. After an
/// interrupt, the seeds that had not finished are missing.
///
/// # Errors
///
/// The program cannot be simulated. The error names the smallest seed that shows it.
pub fn run_seeds(
    spec: &TestSpec,
    seeds: impl Iterator<Item = u64> + Send,
    count: u64,
) -> Result<Vec<RunResult>> {
    const UNPOISONED: &str = "the lock is not held while a seed runs";
    let bar = progress::bar(count, "runs", spec.options.quiet);
    let finished = Mutex::new((Vec::new(), 0));
    on_all_cores(seeds, |seed| {
        let result = run::in_memory_with_replay(spec, Seed(seed));
        if result
            .as_ref()
            .is_err_and(|error| error.is::<Interrupted>())
        {
            return ControlFlow::Break(());
        }
        let (results, failed) = &mut *finished.lock().expect(UNPOISONED);
        let flow = match &result {
            Ok(result) => {
                *failed += u64::from(result.has_failed());
                ControlFlow::Continue(())
            }
            Err(_) => ControlFlow::Break(()),
        };
        bar.set_message(format!("{failed} failed"));
        bar.inc(1);
        results.push((seed, result));
        flow
    });
    let (mut results, _) = finished.into_inner().expect(UNPOISONED);
    results.sort_by_key(|(seed, _)| *seed);
    results
        .into_iter()
        .map(|(seed, result)| result.with_context(|| format!("seed {seed}")))
        .collect()
}

/// Replays the first seed of each kind of failure into the store, and notes its directory and the better explanation
/// that a stored run has. Returns those seeds.
pub fn store_failures(spec: &TestSpec, results: &mut [RunResult]) -> Vec<Seed> {
    let (mut seen, mut seeds) = (BTreeSet::new(), Vec::new());
    for result in results {
        let kinds = result.failure_kinds();
        let Some(seed) = result.seed.map(Seed).filter(|_| !kinds.is_subset(&seen)) else {
            continue;
        };
        seen.extend(kinds);
        let stored = match run::stored(spec, seed) {
            Ok(stored) => stored,
            Err(error) if error.is::<Interrupted>() => break,
            Err(error) => run::failed_run(spec, seed, &error),
        };
        result.explanation = stored.explanation.or(result.explanation.take());
        result.directory = stored.directory;
        seeds.push(seed);
    }
    seeds
}
