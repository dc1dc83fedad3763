//! Searches for a small attack, a sequence of operations and faults that overwrites a committed log entry.
//!
//! A lesson pins its attack in `lesson.toml`, so that a replay needs only one run and every implementation is tested
//! against the same attack. This search finds a replacement when a code change breaks the pinned attack. For each seed,
//! it runs the *adversary*, a nemesis that adapts its faults to the run. If an entry is overwritten, the search
//! *shrinks* the run by removing the operations and faults that are not needed.

use anyhow::{Error, ensure};
use eddy_bench::simulation::{Reduction, Run, shrink_replays};
use eddy_bench::trace::adversary_moves;

use super::overwrite::Overwrite;
use super::spec::LessonRun;
use crate::request::Resolved;
use crate::response::run_simulation;

/// The maximum number of seeds to try.
const MAX_SEEDS: u64 = 2000;

/// How many shrunk attacks to compare. A higher value slows the search, and a lower value tends to give a larger
/// attack.
const CANDIDATE_COUNT: usize = 5;

/// The budget for shrinking one attack, as a multiple of the cost of running the attack once.
const SHRINK_BUDGET: u64 = 1000;

/// A shrunk run that overwrites a committed entry.
struct Attack {
    seed: u64,
    /// The operations and faults that remain after shrinking.
    reduction: Reduction,
    /// The number of operations plus the number of the adversary's actions. Smaller attacks are easier to follow in the
    /// book.
    size: usize,
}

/// Finds a new attack, and returns a message that ends with the lines to put into `lesson.toml`.
///
/// # Errors
///
/// Returns an error if the run cannot be simulated, or if no seed gives an attack that produces the verdicts that the
/// lesson expects.
pub(super) fn suggest_replacement(
    challenge: &str,
    lesson_run: &LessonRun,
) -> Result<String, String> {
    let candidates: Vec<Attack> = (1..=MAX_SEEDS)
        .filter_map(|seed| find_attack(challenge, lesson_run, seed).transpose())
        .take(CANDIDATE_COUNT)
        .collect::<Result<_, _>>()?;
    let name = lesson_run.name();
    let Attack {
        seed, reduction, ..
    } = candidates
        .iter()
        .min_by_key(|attack| attack.size)
        .ok_or_else(|| {
            format!(
                "{challenge}, RUN={name}: none of {MAX_SEEDS} seeds overwrites a committed entry"
            )
        })?;
    Ok(format!(
        "{challenge}: put these lines into run {name} of lesson.toml, and run `make pictures`:\n\
         seed = {seed}\nshrunk = \"{reduction}\""
    ))
}

/// Runs and shrinks the attack for `seed`. Returns the result only if it overwrites a committed entry and every step
/// (node implementation) gets the verdict that the lesson expects.
fn find_attack(
    challenge: &str,
    lesson_run: &LessonRun,
    seed: u64,
) -> Result<Option<Attack>, String> {
    let simulate = |step: &str, reduction: &Reduction| -> Result<Run, String> {
        run_simulation(&Resolved {
            seed,
            reduction: Some(reduction.clone()),
            ..lesson_run.resolved_request(challenge, step)?
        })
    };
    let no_reduction = Reduction::default();
    if Overwrite::find(&simulate(&lesson_run.step, &no_reduction)?).is_none() {
        return Ok(None);
    }
    let smallest = shrink_replays(SHRINK_BUDGET, no_reduction, &|reduction| {
        let reduced_run = simulate(&lesson_run.step, reduction).map_err(Error::msg)?;
        ensure!(Overwrite::find(&reduced_run).is_some(), "no overwrite");
        Ok(reduced_run)
    });
    let Some(reduction) = smallest.map(|smallest| smallest.reduction) else {
        return Ok(None);
    };
    for claim in lesson_run.claims() {
        if simulate(&claim.step, &reduction)?.verdict().name() != claim.expect {
            return Ok(None);
        }
    }
    let attacked_run = simulate(&lesson_run.step, &reduction)?;
    let size = attacked_run.operations() + adversary_moves(attacked_run.history()).len();
    Ok(Some(Attack {
        seed,
        reduction,
        size,
    }))
}
