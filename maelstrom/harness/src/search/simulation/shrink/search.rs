//! Searches for a smaller failing run. This module decides which reductions are tried, and in which order.
//!
//! A *reduction* lists the parts of the run to keep. A *trial* replays the run with one reduction. A reduction's
//! `variation` field is a salt that changes the nodes' random numbers.
//!
//! The *witnesses* are the operations that demonstrate the failure. An *excerpt* is a reduction that keeps only the
//! witnesses, a few earlier writes, and the faults that were active during those operations.
//!
//! The *adversary* is a nemesis that watches the run to choose its *moves*, which are faults and requests. An *attack*
//! is the adversary's sequence of moves. The adversary groups its moves into *rounds*.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;

use super::Replay;
use crate::cluster::host::Interrupted;
use crate::search::simulation::delta_debug::{TestOutcome, delta_debug};
use crate::search::simulation::excerpt::Witnesses;
use crate::search::simulation::explain::explanation_of;
use crate::search::simulation::reduction::Reduction;
use crate::search::simulation::smaller_attack::RecordedAttack;
use crate::search::simulation::{Run, is_same_failure};
use crate::tools::decisions::{DecisionCounts, Kept};
use crate::tools::seed::{ChaCha8Rng, Seed};

/// The maximum number of passes. Each pass tries every kind of reduction, and may enable further reductions in the next
/// pass.
const PASSES_MAX: usize = 3;

/// The search shrinks an attack by trying random subsets of its moves. It gives up after this many consecutive trials
/// without an improvement. Even if only one subset in twenty reproduces the failure, 60 trials are likely to find such
/// a subset.
const CONSECUTIVE_MISSES_MAX: u64 = 60;

/// The maximum number of trials that keep the whole attack but remove the workload's requests. Each of these trials
/// costs about as much as the original run. The default budget pays for 60 such runs, so these trials take at most a
/// quarter of the budget.
const TRIALS_WITHOUT_WORKLOAD_MAX: u64 = 15;

/// The maximum number of trials with random subsets of an attack's moves. The budget alone does not bound the search
/// time, because the budget counts only messages and operations. A short run uses little of the budget, but still needs
/// time to start its processes.
const ATTACK_TRIALS_MAX: u64 = 300;

/// The least cost that the budget assumes for an aborted run. Such a run may end after a few requests, whereas each
/// trial that passes runs to its end, so a few trials would exhaust a multiple of its real cost. This is roughly the
/// cost of a complete test with a few hundred requests.
const ABORTED_RUN_COST_MIN: u64 = 1_000;

/// A trial of a smaller attack sometimes also reduces a larger cluster to this many nodes.
const SMALL_CLUSTER_NODES: usize = 3;

/// The probability that a trial uses only `SMALL_CLUSTER_NODES` nodes, if the attack allows it.
const SMALL_CLUSTER_PROBABILITY: f64 = 0.3;

/// The shorter time limits to try, as fractions of the current limit.
const TIME_LIMIT_FRACTIONS: [f64; 6] = [0.03, 0.06, 0.12, 0.25, 0.5, 0.75];

/// The search tries only client counts below this bound.
const CLIENT_COUNT_BOUND: usize = 12;

/// The result of shrinking a run.
#[derive(Debug)]
pub struct Shrunk {
    /// The reduction that produces the smallest run.
    pub reduction: Reduction,
    /// How many smaller runs were tried.
    pub trials: u64,
}

/// Shrinks a failing run. `replay` must execute the run deterministically with a given reduction. The search begins at
/// `initial_reduction`.
///
/// A *command* is a request or a fault that the user scheduled for a specific time. The search can remove commands only
/// if `initial_reduction` lists them explicitly.
///
/// `budget` limits the total cost of the trials, as in [`shrink`](super::shrink()). It is a multiple of the original
/// run's cost. The cost of a run is its number of messages and operations.
///
/// If `replay` returns an error for a reduction, the search rejects that reduction. If the error is [`Interrupted`],
/// the search stops and returns its best result so far.
///
/// Returns `None` if `budget` is 0, or if the replay of `initial_reduction` does not reproduce a failure.
pub fn shrink_replays(
    budget: u64,
    initial_reduction: Reduction,
    replay: Replay<'_>,
) -> Option<Shrunk> {
    if budget == 0 {
        return None;
    }
    let best_summary = TrialSummary::of(&replay(&initial_reduction).ok()?);
    if best_summary.failures.is_empty() {
        return None;
    }
    let original_cost = if best_summary.is_aborted {
        best_summary.cost.max(ABORTED_RUN_COST_MIN)
    } else {
        best_summary.cost
    };
    let mut search = Search {
        replay,
        original_failure_kinds: best_summary.failures.clone(),
        original_fault_kinds: best_summary.fault_kinds.clone(),
        remaining_budget: original_cost.saturating_mul(budget),
        trials: 0,
        last_tried_witnesses: None,
        best_reduction: initial_reduction,
        best_summary,
    };
    search.keep_only_outages();
    search.reduce_attack();
    for _ in 0..PASSES_MAX {
        let previous_best = search.best_reduction.clone();
        search.run_pass();
        if search.best_reduction == previous_best {
            break;
        }
    }
    Some(Shrunk {
        reduction: search.best_reduction,
        trials: search.trials,
    })
}

/// A search for a smaller run.
struct Search<'a> {
    replay: Replay<'a>,
    /// The kinds of failure in the original run.
    original_failure_kinds: BTreeSet<String>,
    /// The kinds of fault that appear in the explanation of the original failure.
    original_fault_kinds: BTreeSet<String>,
    /// The remaining budget, counted in messages and operations.
    remaining_budget: u64,
    trials: u64,
    /// The witnesses that `reduce_to_excerpt` used in its latest call.
    last_tried_witnesses: Option<Witnesses>,
    best_reduction: Reduction,
    /// The summary of the smallest failing run so far.
    best_summary: TrialSummary,
}

impl Search<'_> {
    fn run_pass(&mut self) {
        if self.best_summary.attack.is_some() {
            return self.run_pass_with_fixed_attack();
        }
        while self.reduce_to_excerpt() {}
        self.reduce_list(|reduction| &mut reduction.faults, |counts| counts.faults);
        self.reduce_list(|reduction| &mut reduction.commands, |_| 0);
        self.reduce_time();
        self.reduce_nodes();
        self.reduce_clients();
        if self.best_summary.has_outage {
            self.try_candidate(Reduction {
                has_quiet_outages: true,
                ..self.best_reduction.clone()
            });
        }
        // Try excerpts again, because the reduced run may now fail at different operations.
        while self.reduce_to_excerpt() {}
        self.reduce_list(
            |reduction| &mut reduction.operations,
            |counts| counts.operations,
        );
        self.prune_pinned_operations();
        self.reduce_list(
            |reduction| &mut reduction.messages,
            |counts| counts.messages,
        );
    }

    /// If the run failed after an outage, tries that outage without any load or fault before it.
    fn keep_only_outages(&mut self) {
        if self.best_summary.has_outage {
            let nothing = || Kept::Only(BTreeSet::new());
            self.try_candidate(Reduction {
                operations: nothing(),
                faults: nothing(),
                moves: nothing(),
                ..self.best_reduction.clone()
            });
        }
    }

    /// Runs a pass that leaves the adversary's attack unchanged. To preserve the attack's timing, this pass tries no
    /// excerpts, and keeps all faults that affect individual messages.
    fn run_pass_with_fixed_attack(&mut self) {
        self.reduce_list(|reduction| &mut reduction.faults, |counts| counts.faults);
        self.reduce_list(|reduction| &mut reduction.commands, |_| 0);
        if self.best_summary.decision_counts.operations > 0 {
            self.reduce_time();
            self.reduce_list(
                |reduction| &mut reduction.operations,
                |counts| counts.operations,
            );
        }
    }

    /// Tries to remove all of the workload's requests while keeping the whole attack. Removing the requests changes the
    /// timing, so this method makes several trials, each with different random numbers for the nodes.
    fn remove_workload_requests(&mut self) {
        let has_workload_requests = self.best_summary.decision_counts.operations > 0;
        if !has_workload_requests {
            return;
        }
        let Some(attack) = self.best_summary.attack.clone() else {
            return;
        };
        for variation in 0..TRIALS_WITHOUT_WORKLOAD_MAX {
            let candidate = Reduction {
                operations: Kept::Only(BTreeSet::new()),
                moves: attack.all_moves(),
                variation,
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    /// Shrinks the attack. First removes the workload's requests and the moves that come after the failure. Then tries
    /// random subsets of the remaining moves. A subset replaces the current attack if it gives a smaller failing run.
    fn reduce_attack(&mut self) {
        self.remove_workload_requests();
        let Some(attack) = self.best_summary.attack.clone() else {
            return;
        };
        for extra_rounds in [0, 1] {
            let candidate = Reduction {
                moves: attack.moves_through_failure_round(extra_rounds),
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                break;
            }
        }
        if self.best_summary.decision_counts.operations > 0 {
            self.reduce_time();
        }
        self.try_random_attacks();
    }

    /// Tries random subsets of the attack's moves, until the trials stop finding smaller runs.
    fn try_random_attacks(&mut self) {
        let mut rng = Seed(self.best_summary.fingerprint).stream("smaller attacks");
        let mut misses = 0;
        for _ in 0..ATTACK_TRIALS_MAX {
            let Some(attack) = self.best_summary.attack.as_ref() else {
                return;
            };
            let candidate = self.sample_smaller_attack(attack, &mut rng);
            // Keep the candidate only if the whole run is smaller. Fewer moves do not guarantee a smaller run, because
            // different random numbers can lead to more requests.
            let size_before = self.best_summary.size();
            if self.try_candidate_if(candidate, |summary| summary.size() < size_before) {
                misses = 0;
            } else {
                misses += 1;
            }
            if misses == CONSECUTIVE_MISSES_MAX || self.remaining_budget == 0 {
                return;
            }
        }
    }

    /// Samples a reduction with a subset of the attack's moves. The reduction may also vary the
    /// nodes' random numbers, or have fewer nodes.
    fn sample_smaller_attack(&self, attack: &RecordedAttack, rng: &mut ChaCha8Rng) -> Reduction {
        let mut candidate = Reduction {
            moves: attack.sample_moves(rng),
            ..self.best_reduction.clone()
        };
        if rng.random() {
            candidate.variation = self.trials;
        }
        let summary = &self.best_summary;
        let can_remove_nodes = summary.nodes > SMALL_CLUSTER_NODES
            && !attack.needs_all_nodes
            && !summary.has_fault_scripts;
        if can_remove_nodes && rng.random_bool(SMALL_CLUSTER_PROBABILITY) {
            let clients_per_node = summary.clients / summary.nodes;
            candidate.nodes = Some(SMALL_CLUSTER_NODES);
            candidate.clients = Some(SMALL_CLUSTER_NODES * clients_per_node);
        }
        candidate
    }

    /// Replays `candidate`, and makes it the best reduction if the run [fails in the same way](is_same_failure) as the
    /// original run. Returns whether the candidate was kept.
    fn try_candidate(&mut self, candidate: Reduction) -> bool {
        self.try_candidate_if(candidate, |_| true)
    }

    /// Like `try_candidate`, but also requires `is_better` to return true for the run's summary.
    fn try_candidate_if(
        &mut self,
        candidate: Reduction,
        is_better: impl Fn(&TrialSummary) -> bool,
    ) -> bool {
        if self.remaining_budget == 0 || candidate == self.best_reduction {
            return false;
        }
        self.trials += 1;
        let summary = match (self.replay)(&candidate) {
            Ok(run) => TrialSummary::of(&run),
            Err(error) if error.is::<Interrupted>() => {
                self.remaining_budget = 0;
                return false;
            }
            Err(_) => {
                self.remaining_budget -= 1;
                return false;
            }
        };
        self.remaining_budget = self.remaining_budget.saturating_sub(summary.cost.max(1));
        let is_accepted = !summary.failures.is_empty()
            && is_better(&summary)
            && is_same_failure(
                [&summary.failures, &self.original_failure_kinds],
                [&summary.fault_kinds, &self.original_fault_kinds],
            );
        if is_accepted {
            self.best_reduction = candidate;
            self.best_summary = summary;
        }
        is_accepted
    }

    /// Tries [excerpts](crate::search::simulation::excerpt) of the run until an excerpt reproduces the failure. Returns whether
    /// such an excerpt was found. Does nothing if the witnesses have not changed since the previous call.
    fn reduce_to_excerpt(&mut self) -> bool {
        if self.last_tried_witnesses.as_ref() == Some(&self.best_summary.witnesses) {
            return false;
        }
        self.last_tried_witnesses = Some(self.best_summary.witnesses.clone());
        let kept_indices = |selection: &Kept, count: u64| -> Vec<u64> {
            (0..count)
                .filter(|index| selection.contains(*index))
                .collect()
        };
        let counts = self.best_summary.decision_counts;
        let operations = kept_indices(&self.best_reduction.operations, counts.operations);
        let faults = kept_indices(&self.best_reduction.faults, counts.faults);
        for excerpt in self.best_summary.witnesses.excerpts(operations.len()) {
            let kept_faults = excerpt.faults.iter().filter_map(|index| faults.get(*index));
            let candidate = Reduction {
                pinned: excerpt.operations,
                operations: Kept::All,
                faults: Kept::Only(kept_faults.copied().collect()),
                variation: if excerpt.is_retry {
                    self.trials
                } else {
                    self.best_reduction.variation
                },
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                return true;
            }
        }
        false
    }

    /// Removes unused entries from `best_reduction.pinned`, which lists the operations of an excerpt. An entry is
    /// unused if a later trial removed it from `best_reduction.operations`. A shorter list gives a shorter *replay
    /// token*, which is the text form of a reduction.
    fn prune_pinned_operations(&mut self) {
        let mut candidate = self.best_reduction.clone();
        candidate.pinned = (0..)
            .zip(candidate.pinned)
            .filter(|(index, _)| self.best_reduction.operations.contains(*index))
            .map(|(_, operation)| operation)
            .collect();
        if !candidate.pinned.is_empty() {
            candidate.operations = Kept::All;
            self.try_candidate(candidate);
        }
    }

    fn reduce_time(&mut self) {
        let limit = self.best_summary.time_limit;
        for fraction in TIME_LIMIT_FRACTIONS {
            // The replay token stores whole milliseconds.
            let shorter_limit = Duration::from_millis(limit.mul_f64(fraction).as_millis() as u64);
            let candidate = Reduction {
                time_limit: Some(shorter_limit),
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    fn reduce_nodes(&mut self) {
        // A test's custom fault scripts refer to nodes by index, so no node can be removed.
        if self.best_summary.has_fault_scripts {
            return;
        }
        // After a kill, a correct node may need a peer to recover its state. A program that was
        // written for a cluster may be stuck on one node for another reason.
        let needs_peer = self.best_summary.has_kills || self.best_summary.has_stall;
        let min_nodes = if needs_peer { 2 } else { 1 };
        for count in min_nodes..self.best_summary.nodes {
            let candidate = Reduction {
                nodes: Some(count),
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    fn reduce_clients(&mut self) {
        for count in 1..self.best_summary.clients.min(CLIENT_COUNT_BOUND) {
            let candidate = Reduction {
                clients: Some(count),
                ..self.best_reduction.clone()
            };
            if self.try_candidate(candidate) {
                return;
            }
        }
    }

    /// Reduces one list of the run's parts, such as its faults or its operations. Tries the empty list first.
    /// `select_list` picks the list from a reduction, and `select_count` returns the list's unreduced length.
    fn reduce_list(
        &mut self,
        select_list: fn(&mut Reduction) -> &mut Kept,
        select_count: fn(DecisionCounts) -> u64,
    ) {
        let items: Vec<u64> = match select_list(&mut self.best_reduction) {
            Kept::All => (0..select_count(self.best_summary.decision_counts)).collect(),
            Kept::Only(indices) => indices.iter().copied().collect(),
        };
        let mut try_items = |items: Vec<u64>| {
            if self.remaining_budget == 0 {
                return TestOutcome::OutOfBudget;
            }
            let mut candidate = self.best_reduction.clone();
            *select_list(&mut candidate) = Kept::Only(items.iter().copied().collect());
            if self.try_candidate(candidate) {
                TestOutcome::Fails(items)
            } else {
                TestOutcome::Passes
            }
        };
        if !items.is_empty() && matches!(try_items(Vec::new()), TestOutcome::Passes) {
            delta_debug(items, try_items);
        }
    }
}

/// The shrinker's summary of a reduced run.
struct TrialSummary {
    /// The kinds of failure: the names of the anomalies that the workload's checker found, `aborted`, or the
    /// warnings that prove a bug. Empty if the run passed.
    failures: BTreeSet<String>,
    /// The kinds of fault, such as `partition`, that appear in the explanation of the failure.
    fault_kinds: BTreeSet<String>,
    /// The operations and faults that demonstrate the failure.
    witnesses: Witnesses,
    /// The adversary's moves, if the run failed and had an adversary.
    attack: Option<RecordedAttack>,
    /// How many workload operations, faults and message faults the run had. A message fault affects a single message,
    /// for example by dropping it. Each of these items is a *decision*, which a reduction can keep or remove.
    decision_counts: DecisionCounts,
    /// The total number of operations that the clients invoked.
    operation_count: usize,
    nodes: usize,
    clients: usize,
    time_limit: Duration,
    is_aborted: bool,
    has_fault_scripts: bool,
    /// Whether nodes were killed.
    has_kills: bool,
    /// Whether the recovery check found that the cluster made no progress.
    has_stall: bool,
    /// Whether the recovery check injected an outage.
    has_outage: bool,
    /// The cost of the run: the number of messages plus the number of operations.
    cost: u64,
    /// A hash that identifies the run's behavior.
    fingerprint: u64,
}

impl TrialSummary {
    /// Returns the size of the run as a weighted sum, which estimates how hard the run is for a person to follow.
    fn size(&self) -> usize {
        let moves = self.attack.as_ref().map_or(0, RecordedAttack::move_count);
        2 * self.operation_count + moves + self.nodes
    }

    fn of(run: &Run) -> TrialSummary {
        let settings = run.settings();
        let failures = run.failure_kinds();
        let mut fault_kinds = BTreeSet::new();
        let mut witnesses = Witnesses::default();
        let mut attack = None;
        if !failures.is_empty() {
            let explanation = explanation_of(run);
            fault_kinds = explanation.faults(run.history());
            attack = RecordedAttack::of(run, &explanation.operations());
            witnesses = Witnesses::of(
                run.history(),
                &explanation.operations(),
                settings.concurrency,
            );
        }
        TrialSummary {
            failures,
            fault_kinds,
            witnesses,
            attack,
            decision_counts: run.outcome.decisions,
            operation_count: run.operations(),
            nodes: settings.nodes.len(),
            clients: settings.concurrency,
            time_limit: settings.time_limit,
            is_aborted: run.failure().is_some(),
            has_fault_scripts: run.has_fault_scripts,
            has_kills: run.kills() > 0,
            has_stall: run.outcome.recovery_record.stall.is_some(),
            has_outage: run.has_outage(),
            fingerprint: run.fingerprint(),
            cost: run.outcome.message_count + run.operations() as u64,
        }
    }
}
