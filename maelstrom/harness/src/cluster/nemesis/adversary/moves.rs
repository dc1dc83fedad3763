//! The moves of an attack. An *attack* tries to break a cluster with a series of faults and client requests. A *move*
//! is a single action in that series. An attack proceeds in *rounds*. A typical round isolates the apparent leader,
//! which is called the *victim*.
//!
//! *Shrinking* minimizes a failing run by removing moves. Removing a move can change the timing of later moves, and
//! even which node is the leader. A move is therefore identified by its round and its kind, not by its time or its
//! target node.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::tools::decisions::Kept;

/// The number of move IDs reserved for each round. Each kind of move needs one ID, and `Move::Burst` needs one ID per
/// request.
const IDS_PER_ROUND: u64 = 32;

/// A kind of move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Move {
    /// The round itself: its partition, and a series of *probes*. A probe is a write to a node that is not isolated.
    /// The series continues until a probe is acknowledged.
    Round,
    /// Starts the probe writes at the beginning of the round, without waiting for a new leader to take over.
    EarlyWrites,
    /// Along with each probe, reads the key of the last acknowledged write.
    ReadAcknowledgedKey,
    /// Along with each probe, reads a second key. That key is chosen at random, once per round.
    ReadOtherKey,
    /// After a write is acknowledged, reads its key from the isolated nodes.
    ReadBack,
    /// Holds back all messages for a while.
    Freeze,
    /// Drops messages at random.
    Loss,
    /// Delivers previously dropped messages at the start of the round.
    LateAtStart,
    /// Delivers previously dropped messages when a new leader takes over.
    LateAtTakeover,
    /// Delivers previously dropped messages when a node starts an election.
    LateAtCandidacy,
    /// Waits for a while before starting the next round.
    EndDelay,
    /// Kills one node or all nodes, and restarts them immediately.
    Kill,
    /// Sends one request of the *burst*. The burst is a series of requests to the victim at the start of the round. The
    /// field is the request's position in the burst.
    Burst(u64),
    /// Makes an isolated follower miss elections, instead of playing an ordinary round.
    Absence,
    /// Lets old messages trickle in to the victim, instead of playing an ordinary round.
    Trickle,
    /// Sends a follower a read just before the victim of a trickle stops hearing it.
    TrickleRead,
    /// Keeps the partition until the connected nodes acknowledge a write, instead of timing out.
    Hold,
    /// Starts the partition in which a round waits for an aimed crash.
    Trap,
    /// Reads after each write during that partition.
    ReadInTrap,
    /// Starts another partition at the aimed crash.
    CutAfterCrash,
    /// Writes after the aimed crash.
    WriteAfterCrash,
    /// Crashes a restarted node again, before one of its first changes to its files.
    CrashInRecovery,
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
            Move::Freeze => 5,
            Move::Loss => 6,
            Move::LateAtStart => 7,
            Move::LateAtTakeover => 8,
            Move::LateAtCandidacy => 9,
            Move::EndDelay => 10,
            Move::Kill => 11,
            Move::Burst(position) => 12 + position,
            Move::Absence => 28,
            Move::Trickle => 29,
            Move::TrickleRead => 30,
            Move::Hold => 31,
            // An attack with aimed crashes makes none of the other moves that have these numbers.
            Move::Trap => 1,
            Move::ReadInTrap => 2,
            Move::CutAfterCrash => 3,
            Move::WriteAfterCrash => 5,
            Move::CrashInRecovery => 6,
        };
        debug_assert!(offset < IDS_PER_ROUND);
        MoveId(round * IDS_PER_ROUND + offset)
    }

    /// Returns the number of the move's round. Round 0 prepares the attack.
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
#[doc(hidden)]
pub struct Moves {
    /// The IDs of the moves that shrinking has not removed.
    kept: Kept,
    /// For each move that has been made, the time at which it first happened.
    pub(crate) first_move_times: BTreeMap<MoveId, Duration>,
    /// The move that caused each client operation, keyed by the index of the operation's invocation in the history.
    pub(crate) moves_by_invocation: BTreeMap<usize, MoveId>,
    /// Whether the moves spend a budget of crashes. The nodes must then keep every acknowledged write, but only in a
    /// cluster of this size.
    pub(crate) has_crash_budget: bool,
}

impl Moves {
    pub(crate) fn new(kept: Kept) -> Moves {
        Moves {
            kept,
            ..Moves::default()
        }
    }

    /// Returns whether a move is allowed, and records it if so. A move is allowed unless shrinking has removed it.
    pub(super) fn try_record(&mut self, id: MoveId, now: Duration) -> bool {
        let is_kept = self.kept.contains(id.0);
        if is_kept {
            self.first_move_times.entry(id).or_insert(now);
        }
        is_kept
    }

    /// Returns the number of the next round after `round`, skipping the rounds that shrinking has removed. Returns
    /// `None` if no round is left.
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
