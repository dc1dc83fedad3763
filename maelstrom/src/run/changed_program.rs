//! Detects when a change to the program under test has only hidden a bug instead of fixing it.
//!
//! Even a small change, such as a new debug print, alters the program's random numbers and thread scheduling. A run
//! that used to fail may then pass with the same seed, although the bug is still there.

use std::path::Path;

use anyhow::Result;
use eddy_harness::host::{Interrupted, Interrupts};
use eddy_harness::stderr::eprint_line;

use super::run_in_memory;
use crate::report::{RunDirectory, find_runs};
use crate::results::StoredRun;
use crate::seed::Seed;
use crate::simulation::{Reduction, find_on_all_cores};
use crate::spec::{TestSpec, combined_stamp, command_line};

/// The number of variations to try. A variation is a run with the same requests and faults, in which the nodes get
/// different random numbers. If a bug affects one run in ten, this many variations find it with 99% probability.
const VARIATION_COUNT: u64 = 50;

/// The search for an earlier failure examines only this many of the most recent stored runs.
const RECENT_RUNS_TO_SEARCH: usize = 200;

/// Checks whether a run passes only by luck. The check applies if the run with this `seed` passes now, but failed with
/// an earlier build of the program. In that case, this function prints a notice and tries variations of the run.
///
/// Returns the first variation that fails. Returns `None` if all variations pass, or if the check does not apply.
///
/// # Errors
///
/// Returns an error if the user interrupts the search, or if the program cannot be simulated.
pub(super) fn find_failing_variation(spec: &TestSpec, seed: Seed) -> Result<Option<TestSpec>> {
    let Some(earlier_run) = find_earlier_failure(spec, seed) else {
        return Ok(None);
    };
    if run_in_memory(spec, seed)?.bug_reason().is_some() {
        return Ok(None);
    }
    eprint_line(format_args!(
        "Seed {seed} now passes, but the program has changed since it failed in {earlier_run}.\n\
         Any change can shift the nodes' random numbers and thread order, so Eddy tries the same requests and faults \
         with {VARIATION_COUNT} others."
    ));
    let first_failing = find_on_all_cores(1..=VARIATION_COUNT, |number| {
        let passes = run_in_memory(&variation(spec, number), seed)
            .is_ok_and(|result| result.bug_reason().is_none());
        (!passes).then_some(number)
    });
    if Interrupts::watch()?.arrived() {
        return Err(Interrupted.into());
    }
    match first_failing {
        Some(number) => eprint_line(format_args!(
            "The bug is still there: variation {number} fails. This is its run.\n"
        )),
        None => eprint_line("None of them fails, so the bug is probably gone.\n"),
    }
    Ok(first_failing.map(|number| variation(spec, number)))
}

/// Returns variation `number` of a test. Variation 0 is the original test.
fn variation(spec: &TestSpec, number: u64) -> TestSpec {
    // `config.shrunk` is a `Reduction`, whose main purpose is to record how a failing run was minimized. It also stores
    // the variation number.
    let reduction = Reduction {
        variation: number,
        ..spec.config.shrunk.clone().unwrap_or_default()
    };
    let mut varied_spec = spec.clone();
    varied_spec.config.shrunk =
        Some(reduction).filter(|reduction| *reduction != Reduction::default());
    varied_spec
}

/// Finds the newest stored run that used the same test and seed, but a different build of the program. A variation of
/// the test counts as the same test. If that run failed, returns its directory. Otherwise, returns `None`.
fn find_earlier_failure(spec: &TestSpec, seed: Seed) -> Option<String> {
    if !spec.config.is_simulated() || spec.config.seed.is_none() {
        return None;
    }
    let mut commands = vec![command_line(spec, seed)];
    commands
        .extend((0..=VARIATION_COUNT).map(|number| command_line(&variation(spec, number), seed)));
    // A stamp identifies a build of the program.
    let current_stamp = combined_stamp(&spec.config);
    let is_from_other_build = |directory: &RunDirectory| {
        directory.record().ok().flatten().is_some_and(|record| {
            record
                .command
                .is_some_and(|command| commands.contains(&command))
                && record
                    .program_stamp
                    .is_some_and(|other| other != current_stamp)
        })
    };
    let earlier_run = find_runs(Path::new("store"))
        .iter()
        .take(RECENT_RUNS_TO_SEARCH)
        .map(|path| RunDirectory::open(path))
        .find(is_from_other_build)?;
    // Return `None` if the earlier run revealed no bug.
    StoredRun::read(&earlier_run).result?.bug_reason()?;
    Some(earlier_run.path().display().to_string())
}
