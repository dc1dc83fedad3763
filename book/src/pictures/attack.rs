//! Searches for a small adversary attack that overwrites a committed entry.
//!
//! A lesson pins its attack, so that a replay takes a single run and every step faces the same attack. This search
//! finds a replacement when a change to the adversary or the nodes breaks the pinned attack.

use anyhow::{Error, ensure};
use eddy_bench::simulation::{Reduction, Run, shrink_replays};
use eddy_bench::trace::adversary_moves;

use super::overwrite::Overwrite;
use super::spec::LessonRun;
use crate::answer::run_simulation;
use crate::question::Resolved;

/// The maximum number of seeds to try.
const SEEDS_MAX: u64 = 2000;

/// How many shrunk attacks to compare. A higher value slows the search, and a lower value tends to give a larger
/// attack.
const CANDIDATES: usize = 5;

/// The budget for shrinking one attack, as a multiple of the cost of its run. The shrinker stops before exceeding it.
const SHRINK_BUDGET: u64 = 1000;

/// A shrunk run that overwrites a committed entry.
struct Attack {
    seed: u64,
    shrunk: Reduction,
    /// The number of operations and adversary moves. Smaller attacks are easier to follow in the book.
    size: usize,
}

/// Finds a new attack, and returns a message that ends with the lines to put into `lesson.toml`.
///
/// # Errors
///
/// Returns an error if the run cannot be simulated, or if no seed gives an attack that matches the lesson's claims.
pub(super) fn replacement(challenge: &str, run: &LessonRun) -> Result<String, String> {
    let candidates: Vec<Attack> = (1..=SEEDS_MAX)
        .filter_map(|seed| attack_of(challenge, run, seed).transpose())
        .take(CANDIDATES)
        .collect::<Result<_, _>>()?;
    let name = run.name();
    let Attack { seed, shrunk, .. } = candidates
        .iter()
        .min_by_key(|attack| attack.size)
        .ok_or_else(|| {
            format!(
                "{challenge}, RUN={name}: none of {SEEDS_MAX} seeds overwrites a committed entry"
            )
        })?;
    Ok(format!(
        "{challenge}: put these lines into run {name} of lesson.toml, and run `make pictures`:\n\
         seed = {seed}\nshrunk = \"{shrunk}\""
    ))
}

/// Returns the shrunk attack of a seed, if it overwrites an entry and gives every verdict that the lesson claims.
fn attack_of(challenge: &str, run: &LessonRun, seed: u64) -> Result<Option<Attack>, String> {
    let simulate = |step: &str, shrunk: &Reduction| -> Result<Run, String> {
        run_simulation(&Resolved {
            seed,
            shrunk: Some(shrunk.clone()),
            ..run.resolved_request(challenge, step)?
        })
    };
    let unreduced = Reduction::default();
    if Overwrite::find(&simulate(&run.step, &unreduced)?).is_none() {
        return Ok(None);
    }
    let smallest = shrink_replays(SHRINK_BUDGET, unreduced, &|reduction| {
        let reduced_run = simulate(&run.step, reduction).map_err(Error::msg)?;
        ensure!(Overwrite::find(&reduced_run).is_some(), "no overwrite");
        Ok(reduced_run)
    });
    let Some(shrunk) = smallest.map(|smallest| smallest.reduction) else {
        return Ok(None);
    };
    for claim in run.claims() {
        if simulate(&claim.step, &shrunk)?.verdict().name() != claim.expect {
            return Ok(None);
        }
    }
    let attacked_run = simulate(&run.step, &shrunk)?;
    let size = attacked_run.operations() + adversary_moves(attacked_run.history()).len();
    Ok(Some(Attack { seed, shrunk, size }))
}
