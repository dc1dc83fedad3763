//! Moves: the individual steps of an attack. **Shrinking** minimizes a failing run by removing moves. An attack
//! proceeds in rounds, and a typical round isolates the apparent leader, called the **victim**.
//!
//! A move is identified by its round and its kind, not by its time or its target. A move such as "read the write back
//! from the victim" therefore keeps its meaning when earlier moves are removed and another node wins the election.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::decisions::Kept;

/// The number of IDs reserved for each round, enough for every kind of move and for each request of the longest burst.
const IDS_PER_ROUND: u64 = 32;

/// A kind of step within a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Move {
    /// The round itself: its partition, and the writes that are sent until a write is acknowledged.
    Round,
    /// Writes that begin at the start of the round instead of after a new leader has taken over.
    EarlyWrites,
    /// A read of the most recently acknowledged key, sent with each write.
    ReadAcknowledgedKey,
    /// A read of another key, sent with each write.
    ReadOtherKey,
    /// A read of each acknowledged write on the isolated nodes.
    ReadBack,
    /// A period in which all messages are held back.
    Stall,
    /// Random message loss.
    Loss,
    /// Late delivery of dropped messages at the start of the round.
    LateAtStart,
    /// Late delivery of dropped messages when a new leader takes over.
    LateAtTakeover,
    /// Late delivery of dropped messages when a node starts an election.
    LateAtCandidacy,
    /// A delay between the event that ends the round and the start of the next round.
    EndDelay,
    /// A kill and immediate restart of one or all nodes.
    Kill,
    /// One request of the burst, a series of requests to the victim at the start of the round. The field is the
    /// request's position in the burst.
    Burst(u64),
}

/// The ID of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct MoveId(pub u64);

impl MoveId {
    pub(crate) fn new(round: u64, kind: Move) -> MoveId {
        let offset = match kind {
            Move::Round => 0,
            Move::EarlyWrites => 1,
            Move::ReadAcknowledgedKey => 2,
            Move::ReadOtherKey => 3,
            Move::ReadBack => 4,
            Move::Stall => 5,
            Move::Loss => 6,
            Move::LateAtStart => 7,
            Move::LateAtTakeover => 8,
            Move::LateAtCandidacy => 9,
            Move::EndDelay => 10,
            Move::Kill => 11,
            Move::Burst(position) => 12 + position,
        };
        debug_assert!(offset < IDS_PER_ROUND);
        MoveId(round * IDS_PER_ROUND + offset)
    }

    /// Returns the number of the move's round. Round 0 is the setup round.
    pub(crate) fn round(self) -> u64 {
        self.0 / IDS_PER_ROUND
    }

    /// Returns whether the move is of this kind, in any round.
    pub(crate) fn has_kind(self, kind: Move) -> bool {
        self.has_same_kind_as(MoveId::new(0, kind))
    }

    pub(crate) fn has_same_kind_as(self, other: MoveId) -> bool {
        self.0 % IDS_PER_ROUND == other.0 % IDS_PER_ROUND
    }
}

/// Tracks which moves are allowed in a run, and which moves have been made.
#[derive(Clone, Debug, Default)]
pub struct Moves {
    /// The IDs of the moves that shrinking has not removed.
    kept: Kept,
    /// The time at which each move was first made.
    pub(crate) first_move_times: BTreeMap<MoveId, Duration>,
    /// The move that caused each request, keyed by the index of its invocation in the history.
    pub(crate) operations: BTreeMap<usize, MoveId>,
}

impl Moves {
    pub(crate) fn new(kept: Kept) -> Moves {
        Moves {
            kept,
            ..Moves::default()
        }
    }

    /// Records a move and returns true. Returns false instead if shrinking has removed the move.
    pub(super) fn try_record(&mut self, id: MoveId, now: Duration) -> bool {
        let is_kept = self.kept.contains(id.0);
        if is_kept {
            self.first_move_times.entry(id).or_insert(now);
        }
        is_kept
    }

    /// Returns the first round after `round` that shrinking has not removed.
    pub(super) fn next_kept_round(&self, round: u64) -> Option<u64> {
        match &self.kept {
            Kept::All => Some(round + 1),
            Kept::Only(ids) => ids
                .iter()
                .map(|id| MoveId(*id))
                .find(|id| id.round() > round && id.has_kind(Move::Round))
                .map(MoveId::round),
        }
    }
}
