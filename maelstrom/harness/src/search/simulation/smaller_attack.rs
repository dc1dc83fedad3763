//! Generates smaller versions of an adversary's attack. The *adversary* is a nemesis that attacks the cluster in
//! rounds. Each round consists of *moves*, such as injecting a fault or sending a request.
//!
//! The *shrinker* minimizes a failing run. It tries the smaller attacks, and looks for one that causes the same
//! failure.
//!
//! Removing one move changes the timing of all later events, including the random election timeouts. A smaller attack
//! therefore reproduces the failure only with some probability. Delta debugging would discard such an attack after one
//! unsuccessful trial. Instead, the shrinker samples many smaller attacks, and varies the nodes' random seeds. Whenever
//! a sample reproduces the failure, the shrinker continues from that sample.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::Run;
use crate::cluster::nemesis::{Move, MoveId};
use crate::tools::decisions::Kept;
use crate::tools::seed::ChaCha8Rng;

/// The maximum number of rounds in a *window*, a range of consecutive rounds near the failure. For comparison, the
/// longest known attack (Figure 8 of the Raft paper) needs five rounds.
const MAX_WINDOW_ROUNDS: usize = 7;

/// The moves that the adversary made in a failing run.
#[derive(Clone, Debug)]
pub(super) struct RecordedAttack {
    moves: BTreeSet<MoveId>,
    /// The moves that sent a *witness*, which is a client operation that demonstrates the failure.
    witness_moves: BTreeSet<MoveId>,
    /// All moves that sent a client operation. This is a superset of `witness_moves`.
    request_moves: BTreeSet<MoveId>,
    /// The round in which the last witness completed. Witnesses from the workload's final phase do not count, because
    /// that phase starts after the attack has ended.
    failure_round: u64,
    /// Whether the attack is fair only in a cluster of its size.
    pub needs_all_nodes: bool,
}

impl RecordedAttack {
    /// Returns the attack of a run, or `None` if the run had no adversary. `failure_indices` holds the indices of the
    /// history entries that demonstrate the failure.
    pub(super) fn of(run: &Run, failure_indices: &[usize]) -> Option<RecordedAttack> {
        let history = run.history();
        let moves = &run.outcome.moves;
        let invocations = failure_indices.iter().filter_map(|index| {
            let entry = history.get(*index)?;
            Some(history.invocation(entry).unwrap_or(entry))
        });
        let failure_time = invocations
            .clone()
            .filter(|invocation| !invocation.is_final())
            .map(|invocation| history.completion(invocation).unwrap_or(invocation).time)
            .max()
            .unwrap_or(history.end());
        let earlier_moves = moves
            .first_move_times
            .iter()
            .filter(|(_, time)| **time <= failure_time);
        Some(RecordedAttack {
            failure_round: earlier_moves.map(|(id, _)| id.round()).max()?,
            needs_all_nodes: moves.has_crash_budget,
            moves: moves.first_move_times.keys().copied().collect(),
            witness_moves: invocations
                .filter_map(|invocation| moves.moves_by_invocation.get(&invocation.index).copied())
                .collect(),
            request_moves: moves.moves_by_invocation.values().copied().collect(),
        })
    }

    pub(super) fn move_count(&self) -> usize {
        self.moves.len()
    }

    pub(super) fn all_moves(&self) -> Kept {
        self.select_moves(|_| true)
    }

    /// Returns all moves from the start of the attack through round `failure_round + extra_rounds`. A replay with these
    /// moves matches the original run until the end of that round.
    pub(super) fn moves_through_failure_round(&self, extra_rounds: u64) -> Kept {
        self.select_moves(|id| id.round() <= self.failure_round + extra_rounds)
    }

    /// Returns a random subset of the moves.
    pub(super) fn sample_moves(&self, rng: &mut ChaCha8Rng) -> Kept {
        let rounds: BTreeSet<u64> = self.moves.iter().map(|id| id.round()).collect();
        // Round 0 prepares the attack, so it is always kept.
        let rounds: Vec<u64> = rounds.into_iter().filter(|round| *round > 0).collect();
        let kept_rounds = self.sample_rounds(&rounds, rng);
        // Also omit a fraction of the individual moves. The fraction tends to be larger if all rounds are kept.
        let omitted_fraction = if kept_rounds.len() < rounds.len() {
            [0.0, 0.0, 0.3].choose(rng)
        } else {
            [0.0, 0.2, 0.4, 0.8].choose(rng)
        };
        let mut omitted_moves =
            self.sample_optional_moves(*omitted_fraction.expect("the array is not empty"), rng);
        if kept_rounds.len() == rounds.len() {
            omitted_moves.extend(self.sample_move_group(rng));
        }
        let is_round_kept = |round: u64| round == 0 || kept_rounds.contains(&round);
        self.select_moves(|id| is_round_kept(id.round()) && !omitted_moves.contains(&id))
    }

    /// Chooses one of three options: keep a window of rounds, omit one round, or keep all rounds.
    /// For a long attack, a window is the most likely choice.
    fn sample_rounds(&self, rounds: &[u64], rng: &mut ChaCha8Rng) -> Vec<u64> {
        let choice = rng.random_range(0..10);
        let window_chances = if rounds.len() > MAX_WINDOW_ROUNDS {
            6
        } else {
            1
        };
        if choice < window_chances {
            return self.sample_window(rounds, rng);
        }
        let mut kept_rounds = rounds.to_vec();
        // This leaves one chance in ten for a long attack, and three for a short one.
        let omits_one_round = matches!(choice, 1 | 2 | 6);
        if omits_one_round && let Some(omitted_round) = rounds.choose(rng) {
            kept_rounds.retain(|round| round != omitted_round);
        }
        kept_rounds
    }

    /// Samples a few consecutive rounds that end at the failure or soon after it.
    fn sample_window(&self, rounds: &[u64], rng: &mut ChaCha8Rng) -> Vec<u64> {
        let rounds_after_failure = *[0, 0, 1, 2].choose(rng).expect("the array is not empty");
        let end =
            rounds.partition_point(|round| *round <= self.failure_round) + rounds_after_failure;
        let end = end.min(rounds.len());
        let length = rounds_after_failure + rng.random_range(1..=MAX_WINDOW_ROUNDS);
        rounds[end.saturating_sub(length)..end].to_vec()
    }

    /// Selects each optional move with probability `fraction`. A move is *optional* if it neither starts a round nor
    /// sends a witness.
    fn sample_optional_moves(&self, fraction: f64, rng: &mut ChaCha8Rng) -> BTreeSet<MoveId> {
        self.optional_moves()
            .filter(|_| rng.random_bool(fraction))
            .collect()
    }

    fn optional_moves(&self) -> impl Iterator<Item = MoveId> {
        let moves = self.moves.iter().copied();
        moves.filter(|id| !id.has_kind(Move::Round) && !self.witness_moves.contains(id))
    }

    /// Samples a group of optional moves to remove together. The group is either a single move, or all moves of one
    /// kind, or one move plus all requests in its round.
    fn sample_move_group(&self, rng: &mut ChaCha8Rng) -> Vec<MoveId> {
        let Some(chosen_move) = self.optional_moves().choose(rng) else {
            return Vec::new();
        };
        let grouping = rng.random_range(0..3);
        let is_in_group = |id: &MoveId| match grouping {
            0 => *id == chosen_move,
            1 => id.has_same_kind_as(chosen_move),
            _ => {
                let is_request_in_round =
                    id.round() == chosen_move.round() && self.request_moves.contains(id);
                *id == chosen_move || is_request_in_round
            }
        };
        self.optional_moves().filter(is_in_group).collect()
    }

    fn select_moves(&self, is_kept: impl Fn(MoveId) -> bool) -> Kept {
        let kept_moves = self.moves.iter().filter(|id| is_kept(**id));
        Kept::Only(kept_moves.map(|id| id.0).collect())
    }
}
