//! Searches for a smaller failing run. This module decides which reductions are tried, and in which order.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;

use super::Shrunk;
use crate::decisions::{DecisionCounts, Kept};
use crate::host::Interrupted;
use crate::seed::Seed;
use crate::simulation::delta_debug::{Tested, delta_debug};
use crate::simulation::excerpt::Witnesses;
use crate::simulation::is_same_failure;
use crate::simulation::reduced_run::TrialSummary;
use crate::simulation::reduction::Reduction;

/// The maximum number of rounds. One round may enable further reductions in the next.
const ROUNDS_MAX: usize = 3;

/// The number of consecutive sampled attacks that may pass before the search gives up. With this value, an attack that
/// fails for one seed in twenty is still found most of the time.
const ATTACK_MISSES_MAX: u64 = 60;

/// The maximum number of trials that replay the whole attack without the workload's requests. Each trial costs about
/// one run, and the default budget is 60 runs.
const ATTACK_ONLY_TRIALS: u64 = 15;

/// The maximum number of sampled attacks. This limit is needed in addition to the budget, which counts messages,
/// because a short run spends most of its time starting processes.
const ATTACK_TRIALS_MAX: u64 = 300;

/// Executes a reduced run. Returns `None` if the workload cannot run with that reduction.
type Probe<'a> = &'a dyn Fn(&Reduction) -> Result<Option<TrialSummary>, Interrupted>;

/// Returns the smallest reduction found that fails in the same way as `start`.
pub(super) fn search(start: Reduction, budget: u64, probe: Probe<'_>) -> Option<Shrunk> {
    if budget == 0 {
        return None;
    }
    let observed = probe(&start).ok()??;
    if observed.failures.is_empty() {
        return None;
    }
    let mut search = Search {
        probe,
        failures: observed.failures.clone(),
        faults: observed.faults.clone(),
        remaining_budget: observed.cost.saturating_mul(budget),
        trials: 0,
        tried_witnesses: None,
        best: start,
        observed,
    };
    search.reduce_attack();
    for _ in 0..ROUNDS_MAX {
        let before = search.best.clone();
        search.round();
        if search.best == before {
            break;
        }
    }
    Some(Shrunk {
        reduction: search.best,
        trials: search.trials,
    })
}

/// A search for a smaller run.
struct Search<'a> {
    probe: Probe<'a>,
    /// How the original run failed.
    failures: BTreeSet<String>,
    /// The kinds of fault in the explanation of that failure, if it names any.
    faults: BTreeSet<String>,
    /// The remaining budget.
    remaining_budget: u64,
    trials: u64,
    tried_witnesses: Option<Witnesses>,
    best: Reduction,
    /// The outcome of the best run so far.
    observed: TrialSummary,
}

impl Search<'_> {
    fn round(&mut self) {
        if self.observed.attack.is_some() {
            return self.round_keeping_attack();
        }
        while self.reduce_to_excerpt() {}
        self.reduce_list(|reduction| &mut reduction.faults, |counts| counts.faults);
        self.reduce_list(|reduction| &mut reduction.commands, |_| 0);
        self.reduce_time();
        self.reduce_nodes();
        self.reduce_clients();
        // Try excerpts again, because the reduced run may now fail at different operations.
        while self.reduce_to_excerpt() {}
        self.reduce_list(
            |reduction| &mut reduction.operations,
            |counts| counts.operations,
        );
        self.unpin_skipped();
        self.reduce_list(
            |reduction| &mut reduction.messages,
            |counts| counts.messages,
        );
    }

    /// Reduces everything except the attack. Excerpts and single messages are not tried, because they would disturb the
    /// timing that the attack needs.
    fn round_keeping_attack(&mut self) {
        self.reduce_list(|reduction| &mut reduction.faults, |counts| counts.faults);
        self.reduce_list(|reduction| &mut reduction.commands, |_| 0);
        if self.observed.decisions.operations > 0 {
            self.reduce_time();
            self.reduce_list(
                |reduction| &mut reduction.operations,
                |counts| counts.operations,
            );
        }
    }

    /// Tries the whole attack without the workload's own requests. Removing them changes the timing, so several
    /// variations are tried.
    fn remove_workload_requests(&mut self) {
        let has_traffic = self.observed.decisions.operations > 0;
        let Some(attack) = self.observed.attack.clone().filter(|_| has_traffic) else {
            return;
        };
        (0..ATTACK_ONLY_TRIALS).any(|variation| {
            self.try_candidate(Reduction {
                operations: Kept::Only(BTreeSet::new()),
                moves: attack.whole(),
                variation,
                ..self.best.clone()
            })
        });
    }

    /// Truncates the attack after the failure. Then samples parts of the attack, and continues from each part that
    /// still fails.
    fn reduce_attack(&mut self) {
        self.remove_workload_requests();
        let Some(attack) = self.observed.attack.clone() else {
            return;
        };
        (0..2).any(|extra| {
            self.try_candidate(Reduction {
                moves: attack.until_failure(extra),
                ..self.best.clone()
            })
        });
        if self.observed.decisions.operations > 0 {
            self.reduce_time();
        }
        let mut rng = Seed(self.observed.fingerprint).stream("smaller attacks");
        let mut misses = 0;
        for _ in 0..ATTACK_TRIALS_MAX {
            let Some(attack) = self.observed.attack.as_ref() else {
                return;
            };
            let mut candidate = Reduction {
                moves: attack.sample_part(&mut rng),
                ..self.best.clone()
            };
            if rng.random() {
                candidate.variation = self.trials;
            }
            if self.observed.nodes > 3 && !self.observed.has_scripts && rng.random_bool(0.3) {
                candidate.nodes = Some(3);
                candidate.clients = Some(3 * (self.observed.clients / self.observed.nodes));
            }
            // Keep the candidate only if the whole run is smaller. With a different seed, a shorter attack can send
            // more requests.
            let size_before = self.observed.size();
            if self.try_candidate_if(candidate, |observed| observed.size() < size_before) {
                misses = 0;
            } else {
                misses += 1;
            }
            if misses == ATTACK_MISSES_MAX || self.remaining_budget == 0 {
                return;
            }
        }
    }

    /// Tries a smaller run, and keeps it if it [fails in the same way](is_same_failure).
    fn try_candidate(&mut self, candidate: Reduction) -> bool {
        self.try_candidate_if(candidate, |_| true)
    }

    /// Like `try_candidate`, but keeps the run only if `is_better` also accepts it.
    fn try_candidate_if(
        &mut self,
        candidate: Reduction,
        is_better: impl Fn(&TrialSummary) -> bool,
    ) -> bool {
        if self.remaining_budget == 0 || candidate == self.best {
            return false;
        }
        self.trials += 1;
        let observed = match (self.probe)(&candidate) {
            Ok(Some(observed)) => observed,
            Ok(None) => {
                self.remaining_budget -= 1;
                return false;
            }
            Err(Interrupted) => {
                self.remaining_budget = 0;
                return false;
            }
        };
        self.remaining_budget = self.remaining_budget.saturating_sub(observed.cost.max(1));
        let is_same = !observed.failures.is_empty()
            && is_better(&observed)
            && is_same_failure(
                [&observed.failures, &self.failures],
                [&observed.faults, &self.faults],
            );
        if is_same {
            (self.best, self.observed) = (candidate, observed);
        }
        is_same
    }

    /// Tries the [excerpts](crate::simulation::excerpt) of the run until one fails, unless they have already been
    /// tried. Returns whether one failed.
    fn reduce_to_excerpt(&mut self) -> bool {
        if self
            .tried_witnesses
            .replace(self.observed.witnesses.clone())
            .as_ref()
            == Some(&self.observed.witnesses)
        {
            return false;
        }
        let kept_indices = |kept: &Kept, count: u64| -> Vec<u64> {
            (0..count).filter(|index| kept.contains(*index)).collect()
        };
        let decisions = self.observed.decisions;
        let operations = kept_indices(&self.best.operations, decisions.operations);
        let faults = kept_indices(&self.best.faults, decisions.faults);
        for excerpt in self.observed.witnesses.excerpts(operations.len()) {
            let kept_faults = excerpt.faults.iter().filter_map(|at| faults.get(*at));
            let candidate = Reduction {
                pinned: excerpt.operations,
                operations: Kept::All,
                faults: Kept::Only(kept_faults.copied().collect()),
                variation: if excerpt.is_retry {
                    self.trials
                } else {
                    self.best.variation
                },
                ..self.best.clone()
            };
            if self.try_candidate(candidate) {
                return true;
            }
        }
        false
    }

    /// Removes the pinned operations that are skipped anyway, which shortens the replay token.
    fn unpin_skipped(&mut self) {
        let mut candidate = self.best.clone();
        let mut indices = 0..;
        candidate.pinned.retain(|_| {
            indices
                .next()
                .is_some_and(|index| self.best.operations.contains(index))
        });
        if !candidate.pinned.is_empty() {
            candidate.operations = Kept::All;
            self.try_candidate(candidate);
        }
    }

    fn reduce_time(&mut self) {
        let limit = self.observed.time_limit;
        for part in [0.03, 0.06, 0.12, 0.25, 0.5, 0.75] {
            // The replay token stores whole milliseconds.
            let shorter = Duration::from_millis(limit.mul_f64(part).as_millis() as u64);
            let candidate = Reduction {
                time_limit: Some(shorter),
                ..self.best.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    fn reduce_nodes(&mut self) {
        let min_nodes = match &self.observed {
            // Scripts refer to nodes by index, so no node can be removed.
            summary if summary.has_scripts => usize::MAX,
            // After a kill, a correct node may need a peer to recover its state.
            summary if summary.has_kills => 2,
            _ => 1,
        };
        for count in min_nodes..self.observed.nodes {
            let candidate = Reduction {
                nodes: Some(count),
                ..self.best.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    fn reduce_clients(&mut self) {
        for count in 1..self.observed.clients.min(12) {
            let candidate = Reduction {
                clients: Some(count),
                ..self.best.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    /// Reduces one list of decisions. The empty list is tried first.
    fn reduce_list(
        &mut self,
        list: fn(&mut Reduction) -> &mut Kept,
        count: fn(DecisionCounts) -> u64,
    ) {
        let items: Vec<u64> = match list(&mut self.best) {
            Kept::All => (0..count(self.observed.decisions)).collect(),
            Kept::Only(indices) => indices.iter().copied().collect(),
        };
        let mut test = |items: Vec<u64>| {
            if self.remaining_budget == 0 {
                return Tested::OutOfBudget;
            }
            let mut candidate = self.best.clone();
            *list(&mut candidate) = Kept::Only(items.iter().copied().collect());
            if self.try_candidate(candidate) {
                Tested::Fails(items)
            } else {
                Tested::Passes
            }
        };
        if !items.is_empty() && matches!(test(Vec::new()), Tested::Passes) {
            delta_debug(items, test);
        }
    }
}
