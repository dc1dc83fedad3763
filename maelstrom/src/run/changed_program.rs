//! Detects when a change to the program has only hidden a bug instead of fixing it.
//!
//! A change as small as a debug print alters the program's random numbers and thread scheduling, so a seed that failed
//! may pass although the bug is still there.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Mutex;

use anyhow::Result;
use eddy_bench::host::{Interrupted, Interrupts};
use eddy_bench::stderr::eprint_line;

use super::in_memory;
use crate::report::{RunDirectory, find_runs};
use crate::results::StoredRun;
use crate::seed::Seed;
use crate::simulation::{Reduction, on_all_cores};
use crate::spec::{TestSpec, command_line, stamp};

/// The number of variations to try. A variation repeats a run with different random numbers for the nodes. If a bug
/// affects one run in ten, this many variations find it with 99% probability.
const VARIATIONS: u64 = 50;

/// The number of recent stored runs to search for an earlier failure.
const RUNS_SEARCHED: usize = 200;

/// Checks whether a seed that failed with the previous build now passes by luck. If the seed passes, prints a notice
/// and retries the same requests and faults with different random numbers for the nodes. Returns the first variation
/// that fails.
///
/// # Errors
///
/// Returns an error if the user interrupts the search, or if the program cannot be simulated.
pub(super) fn variation_that_still_fails(spec: &TestSpec, seed: Seed) -> Result<Option<TestSpec>> {
    let Some(earlier) = earlier_failure(spec, seed) else {
        return Ok(None);
    };
    if in_memory(spec, seed)?.flaw().is_some() {
        return Ok(None);
    }
    eprint_line(format_args!(
        "Seed {seed} now passes, but the program has changed since it failed in {earlier}.\n\
         Any change can shift the nodes' random numbers and thread order, so Eddy tries the same requests and faults \
         with {VARIATIONS} others."
    ));
    let failing = Mutex::new(Vec::new());
    on_all_cores(1..=VARIATIONS, |number| {
        match in_memory(&variation(spec, number), seed) {
            Ok(result) if result.flaw().is_none() => ControlFlow::Continue(()),
            _ => {
                failing.lock().expect("a push does not panic").push(number);
                ControlFlow::Break(())
            }
        }
    });
    if Interrupts::watch()?.arrived() {
        return Err(Interrupted.into());
    }
    let first = failing
        .into_inner()
        .expect("a push does not panic")
        .into_iter()
        .min();
    match first {
        Some(number) => eprint_line(format_args!(
            "The bug is still there: variation {number} fails. This is its run.\n"
        )),
        None => eprint_line("None of them fails, so the bug is probably gone.\n"),
    }
    Ok(first.map(|number| variation(spec, number)))
}

/// Returns the same test with different random numbers for the nodes. Variation 0 is the original.
fn variation(spec: &TestSpec, number: u64) -> TestSpec {
    let reduction = Reduction {
        variation: number,
        ..spec.config.shrunk.clone().unwrap_or_default()
    };
    let mut varied = spec.clone();
    varied.config.shrunk = Some(reduction).filter(|it| *it != Reduction::default());
    varied
}

/// Finds the newest stored run that used this seed, or a variation of it, with a different build of the program.
/// Returns the directory of that run if it failed.
fn earlier_failure(spec: &TestSpec, seed: Seed) -> Option<String> {
    if !spec.config.is_simulated() || spec.config.seed.is_none() {
        return None;
    }
    let mut commands = vec![command_line(spec, seed)];
    commands.extend((0..=VARIATIONS).map(|number| command_line(&variation(spec, number), seed)));
    let build = stamp(&spec.config);
    let is_earlier = |directory: &RunDirectory| {
        directory.record().ok().flatten().is_some_and(|record| {
            record
                .command
                .is_some_and(|command| commands.contains(&command))
                && record.program_stamp.is_some_and(|other| other != build)
        })
    };
    let earlier = find_runs(Path::new("store"))
        .iter()
        .take(RUNS_SEARCHED)
        .map(|path| RunDirectory::open(path))
        .find(is_earlier)?;
    StoredRun::read(&earlier).result?.flaw()?;
    Some(earlier.path().display().to_string())
}
