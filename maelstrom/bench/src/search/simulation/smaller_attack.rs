//! Generates smaller versions of an adversary's attack for the shrinker to try.
//!
//! With random election timeouts, removing one move changes everything after it, so a smaller attack fails only with
//! some probability. Delta debugging would give up on it after one trial. Instead, the shrinker samples smaller attacks
//! and other random numbers for the nodes, and continues from any sample that fails.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::Run;
use crate::decisions::Kept;
use crate::nemesis::{Move, MoveId};
use crate::seed::ChaCha8Rng;

/// The maximum number of consecutive rounds that a sampled window keeps. The longest known attack, Figure 8 of the Raft
/// paper, needs five rounds.
const WINDOW_MAX: usize = 7;

/// The attack in a failing run.
#[derive(Clone, Debug)]
pub(super) struct RecordedAttack {
    moves: BTreeSet<MoveId>,
    /// The moves that sent the witnesses, which are the operations that demonstrate the failure.
    witnesses: BTreeSet<MoveId>,
    /// The moves that sent any operation.
    request_moves: BTreeSet<MoveId>,
    /// The round in which the last witness completed. Witnesses in the final phase are ignored.
    failure_round: u64,
}

impl RecordedAttack {
    /// Returns the attack of a run, if it had an adversary. `entries` are the history entries that show the failure.
    pub fn of(run: &Run, entries: &[usize]) -> Option<RecordedAttack> {
        let (history, moves) = (run.history(), &run.outcome.moves);
        let invocations = entries.iter().filter_map(|index| {
            let entry = history.get(*index)?;
            Some(history.invocation(entry).unwrap_or(entry))
        });
        let ended_at = invocations
            .clone()
            .filter(|invocation| !invocation.is_final())
            .map(|invocation| history.completion(invocation).unwrap_or(invocation).time)
            .max()
            .unwrap_or(history.end());
        let earlier_moves = moves.made.iter().filter(|(_, at)| **at <= ended_at);
        Some(RecordedAttack {
            failure_round: earlier_moves.map(|(id, _)| id.round()).max()?,
            moves: moves.made.keys().copied().collect(),
            witnesses: invocations
                .filter_map(|invocation| moves.operations.get(&invocation.index).copied())
                .collect(),
            request_moves: moves.operations.values().copied().collect(),
        })
    }

    pub fn move_count(&self) -> usize {
        self.moves.len()
    }

    pub fn whole(&self) -> Kept {
        self.keep(|_| true)
    }

    /// Returns the attack up to `extra` rounds after the failure. The run is unchanged up to that point.
    pub fn until_failure(&self, extra: u64) -> Kept {
        self.keep(|id| id.round() <= self.failure_round + extra)
    }

    /// Returns a random part of the attack.
    pub fn sample_part(&self, rng: &mut ChaCha8Rng) -> Kept {
        let rounds: BTreeSet<u64> = self.moves.iter().map(|id| id.round()).collect();
        let rounds: Vec<u64> = rounds.into_iter().filter(|round| *round > 0).collect();
        let is_long = rounds.len() > WINDOW_MAX;
        let kept_rounds = match rng.random_range(0..10) {
            ..6 if is_long => self.window(&rounds, rng),
            0 => self.window(&rounds, rng),
            1 | 2 | 6 => {
                let omitted = rounds.choose(rng).copied();
                let others = rounds
                    .iter()
                    .copied()
                    .filter(|number| Some(*number) != omitted);
                others.collect()
            }
            _ => rounds.clone(),
        };
        let fraction = if kept_rounds.len() < rounds.len() {
            [0.0, 0.0, 0.3].choose(rng)
        } else {
            [0.0, 0.2, 0.4, 0.8].choose(rng)
        };
        let mut omitted = self.optional_moves(*fraction.expect("there are shares"), rng);
        if kept_rounds.len() == rounds.len() {
            omitted.extend(self.one_group(rng));
        }
        self.keep(|id| {
            (id.round() == 0 || kept_rounds.contains(&id.round())) && !omitted.contains(&id)
        })
    }

    /// Returns a few consecutive rounds that end at the failure or soon after it.
    fn window(&self, rounds: &[u64], rng: &mut ChaCha8Rng) -> Vec<u64> {
        let after = *[0, 0, 1, 2].choose(rng).expect("there are choices");
        let end = rounds.partition_point(|round| *round <= self.failure_round) + after;
        let end = end.min(rounds.len());
        let length = after + rng.random_range(1..=WINDOW_MAX);
        rounds[end.saturating_sub(length)..end].to_vec()
    }

    /// Samples a fraction of the optional moves. A move is optional unless it starts a round or sends a witness.
    fn optional_moves(&self, fraction: f64, rng: &mut ChaCha8Rng) -> BTreeSet<MoveId> {
        self.optional()
            .filter(|_| rng.random_bool(fraction))
            .collect()
    }

    fn optional(&self) -> impl Iterator<Item = MoveId> {
        let moves = self.moves.iter().copied();
        moves.filter(|id| !id.is(Move::Round) && !self.witnesses.contains(id))
    }

    /// Returns one optional move, either alone, with all moves of the same kind, or with the other requests of its
    /// round.
    fn one_group(&self, rng: &mut ChaCha8Rng) -> Vec<MoveId> {
        let Some(chosen) = self.optional().choose(rng) else {
            return Vec::new();
        };
        let grouping = rng.random_range(0..3);
        let is_in_group = |id: &MoveId| match grouping {
            0 => *id == chosen,
            1 => id.has_kind_of(chosen),
            _ => *id == chosen || id.round() == chosen.round() && self.request_moves.contains(id),
        };
        self.optional().filter(is_in_group).collect()
    }

    fn keep(&self, is_kept: impl Fn(MoveId) -> bool) -> Kept {
        let kept = self.moves.iter().filter(|id| is_kept(**id));
        Kept::Only(kept.map(|id| id.0).collect())
    }
}
