//! Searches for a small *attack*: a sequence of operations and faults that makes a node overwrite a committed log
//! entry.
//!
//! Each lesson that shows an attack records it in `lesson.toml`. The attack can then be replayed without a search, and
//! all node implementations face the same attack. If the recorded attack stops working after a code change, this module
//! finds a replacement.
//!
//! For each seed, the search simulates a run with the *adversary*, a nemesis that watches the cluster to choose its
//! faults. If an entry is overwritten, the search *shrinks* the run: it removes the operations and faults that the
//! attack does not need.

use anyhow::{Error, ensure};
use eddy_harness::cluster::trace::adversary_moves;
use eddy_harness::simulation::{Reduction, Run, shrink_replays};

use super::overwrite::Overwrite;
use super::spec::LessonRun;
use crate::request::ResolvedRequest;
use crate::response::run_simulation;

/// The maximum number of seeds to try.
const MAX_SEEDS: u64 = 2000;

/// How many shrunk attacks to compare. A higher value slows the search, and a lower value tends to give a larger
/// attack.
const CANDIDATE_COUNT: usize = 5;

/// The budget for shrinking one attack, as a multiple of the cost of the original run.
const SHRINK_BUDGET: u64 = 1000;

/// A shrunk run that overwrites a committed entry.
struct Attack {
    seed: u64,
    /// The operations and faults that remain after shrinking.
    reduction: Reduction,
    /// The total number of client operations and adversary moves. Smaller attacks are easier to follow in the book.
    size: usize,
}

/// Finds a new attack, and returns a message that ends with the lines to put into `lesson.toml`.
///
/// # Errors
///
/// Returns an error if a simulation fails, or if no seed yields a suitable attack (see `find_attack`).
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

/// Simulates a run with one seed, and shrinks the run if it contains an attack. Returns `None` if the seed yields no
/// suitable attack.
///
/// A suitable attack overwrites a committed entry. The lesson replays the attack against several node implementations,
/// called *steps*, and each step must get the verdict that the lesson expects.
fn find_attack(
    challenge: &str,
    lesson_run: &LessonRun,
    seed: u64,
) -> Result<Option<Attack>, String> {
    let simulate = |step: &str, reduction: &Reduction| -> Result<Run, String> {
        run_simulation(&ResolvedRequest {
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
    // Each claim names a step and the verdict that the lesson expects for that step.
    for claim in lesson_run.claims() {
        if simulate(&claim.step, &reduction)?.verdict().name() != claim.expect {
            return Ok(None);
        }
    }
    let attacked_run = simulate(&lesson_run.step, &reduction)?;
    let operation_count = attacked_run.operations();
    let size = operation_count + adversary_moves(attacked_run.history()).len();
    Ok(Some(Attack {
        seed,
        reduction,
        size,
    }))
}
