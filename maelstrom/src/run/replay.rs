//! Checks that a failing simulated run replays exactly.

use anyhow::{Error, Result};

use super::console::Console;
use crate::check::{Results, Verdict};
use crate::report::{MESSAGES_FILE, RunDirectory};
use crate::seed::Seed;
use crate::simulation::{Warning, WarningKind, first_differing_message};
use crate::spec::{RunPlan, TestSpec};
use eddy_harness::ending::Ending;
use eddy_harness::host::Interrupted;

/// A message that lists the likely reasons why a replay differs from the original run.
pub const WHY_REPLAYS_DIFFER: &str = "The program depends on something that the seed does not control, such as a \
     file outside $EDDY_DATA_DIR and $TMPDIR, an environment variable, or the CPU's random number generator, so the replay command may give another result.";

/// Replays the run with this seed, and compares the replay's messages with those of the original run. `messages` is the
/// original run's message log. Returns a description of the first difference, if any.
///
/// # Errors
///
/// Returns an error if [`TestSpec::simulate`] fails, or if `messages` is malformed.
pub fn find_replay_difference(
    spec: &TestSpec,
    seed: Seed,
    messages: &[u8],
) -> Result<Option<String>> {
    let plan = RunPlan::new(spec, seed).map_err(Error::msg)?;
    // `replay_plan` skips the post-run convergence check, because only the messages are needed here.
    let replay = plan.simulate(plan.replay_plan())?;
    let replayed_messages = replay
        .message_log()
        .expect("a simulated run logs its messages");
    first_differing_message(messages, &replayed_messages)
}

/// Replays a stored run. If the replay fails or differs from the stored run, prints a warning and also returns it. The
/// caller can then add the warning to the run's results. Returns `None` if the runs match, or if the user interrupts
/// the replay.
pub fn verify_stored_replay(
    spec: &TestSpec,
    seed: Seed,
    directory: &RunDirectory,
    console: &mut Console,
) -> Option<Warning> {
    console.info("Replaying the seed, to check that it gives the same messages");
    let difference = std::fs::read(directory.file(MESSAGES_FILE))
        .map_err(anyhow::Error::from)
        .and_then(|messages| find_replay_difference(spec, seed, &messages));
    let description = match difference {
        Ok(difference) => {
            let difference = difference?;
            console.warning(&format!(
                "The replay differs from the first run: {difference}\n{WHY_REPLAYS_DIFFER}"
            ));
            difference
        }
        Err(error) if error.is::<Interrupted>() => return None,
        Err(error) => {
            let problem = format!("the replay could not be compared with the first run: {error:#}");
            console.warning(&problem);
            problem
        }
    };
    Some(replay_differs_warning(description))
}

/// Returns whether a run has a bug that `eddy test -w` reports in its exit code only with `--deny-warnings`.
pub fn fails_only_by_warning(results: &Results, warnings: &[Warning]) -> bool {
    results.verdict() == Verdict::Valid && Ending::of(results, warnings).is_bug_beyond_checkers()
}

/// Returns the warning that a replay differs from the original run. `difference` describes the first difference.
pub fn replay_differs_warning(difference: String) -> Warning {
    Warning {
        kind: WarningKind::ReplayDiffers,
        node: None,
        count: 1,
        first: difference,
    }
}
