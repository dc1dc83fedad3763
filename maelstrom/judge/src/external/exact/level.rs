//! Defines the consistency models for transactions. Each model has two parts: a rule that says which writes a read must
//! see, and a constraint on the commit order.

use crate::check::txn::anomaly::Order::{self, Data, Process, Realtime};
use crate::check::txn::model;

/// Defines which transactions a read must see. A read of a key *sees* a transaction T if the read returns T's write to
/// that key, or a write that comes later in the commit order.
///
/// Every rule except `Uncommitted` also restricts the write that a read returns. The writer must have committed, and
/// must not have overwritten that write itself.
///
/// Each variant lists the transactions that a read must see. The *reader* is the transaction that contains the read.
/// The reader *reads from* T if one of its reads returns a write by T. "Earlier" refers to the commit order. A
/// *session* is the sequence of transactions that one process executes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    /// No transactions. A read may also return uncommitted data.
    Uncommitted,
    /// No transactions, but a read must return committed data.
    Committed,
    /// If the reader goes on to write the key that it read, all earlier transactions that wrote this key.
    CursorStability,
    /// The transactions that the reader has read from so far.
    MonotonicAtomicView,
    /// The transactions that the reader depends on so far. A dependency is any chain of reads and overwrites that
    /// starts at one of the reader's previous reads or writes.
    MonotonicView,
    /// Every transaction T that the reader has read from so far, and all transactions that committed before T.
    MonotonicSnapshot,
    /// Every transaction that the reader reads from.
    ReadAtomic,
    /// Every transaction that the reader reads from. Also every earlier transaction that wrote one of the same keys as
    /// the reader.
    UpdateAtomic,
    /// The transactions that the reader depends on through any chain of reads. If the model respects session order, the
    /// chain may also step from a transaction to its predecessor in the same session.
    Causal,
    /// The transactions that the reader depends on through any chain of reads and overwrites.
    ParallelSnapshot,
    /// Every transaction T that the reader reads from, and all transactions that committed before T.
    Prefix,
    /// Every transaction T that the reader reads from or overwrites, and all transactions that committed before T. If
    /// the model respects session order or real time, T may also be any transaction that precedes the reader in that
    /// order.
    Snapshot,
    /// All earlier transactions, if the reader also writes. A read-only reader must see only the writers that it
    /// depends on, through any chain of dependencies.
    UpdateSerial,
    /// All earlier transactions.
    Serial,
    /// The earlier transactions of the reader's session.
    ReadYourWrites,
    /// Every transaction that the reader's session has already read from.
    MonotonicReads,
    /// If the reader reads from T, the transactions that precede T in T's session.
    MonotonicWrites,
    /// If the reader reads a write by T, the transactions that T's session had read from before that write. The rule is
    /// transitive: it also applies to the writes that T's session read.
    WritesFollowReads,
    /// The union of `ReadYourWrites`, `MonotonicReads` and `MonotonicWrites`.
    Pram,
}

impl Rule {
    /// Returns whether all reads of a transaction come from one snapshot, so that they are repeatable.
    pub(super) fn reads_from_one_snapshot(self) -> bool {
        use Rule::*;
        matches!(
            self,
            ReadAtomic | UpdateAtomic | Causal | ParallelSnapshot | Prefix | Snapshot | Serial
        )
    }
}

/// A consistency model, also known as an isolation level.
#[derive(Clone, Copy, Debug)]
pub(in crate::external) struct Level {
    /// The model's name, as printed in explanations.
    pub name: &'static str,
    /// The model to use for Elle's cycle detection, which supports only some models. It is the strongest supported
    /// model that `self` implies, so any anomaly that Elle finds is also a violation of `self`.
    pub implied_elle_model: &'static str,
    pub(super) rule: Rule,
    /// The order that the commit order must respect. `Data` stands for data dependencies alone, `Process` adds session
    /// order, and `Realtime` adds real-time order.
    pub(super) order: Order,
}

impl Level {
    /// Returns the model with this name or alias.
    pub fn from_name(name: &str) -> Option<Level> {
        let name = model::find_by_name(name)?.name;
        let implied_elle_model = match name {
            "linearizable" => "strong-serializable",
            "sequential" | "session-serializable" => "strong-session-serializable",
            "view-serializable" | "1SR" => "serializable",
            "causal" => "causal-cerone",
            "PRAM"
            | "monotonic-reads"
            | "monotonic-writes"
            | "read-your-writes"
            | "writes-follow-reads" => "strong-session-read-committed",
            name => name,
        };
        let (rule, order) = match name {
            "read-uncommitted" => (Rule::Uncommitted, Data),
            "strong-session-read-uncommitted" => (Rule::Uncommitted, Process),
            "strong-read-uncommitted" => (Rule::Uncommitted, Realtime),
            "read-committed" => (Rule::Committed, Data),
            "strong-session-read-committed" => (Rule::Committed, Process),
            "strong-read-committed" => (Rule::Committed, Realtime),
            "cursor-stability" => (Rule::CursorStability, Data),
            "monotonic-atomic-view" => (Rule::MonotonicAtomicView, Data),
            "monotonic-view" => (Rule::MonotonicView, Data),
            "monotonic-snapshot-read" => (Rule::MonotonicSnapshot, Data),
            "read-atomic" => (Rule::ReadAtomic, Data),
            "update-atomic" => (Rule::UpdateAtomic, Data),
            "causal-cerone" => (Rule::Causal, Data),
            "causal" => (Rule::Causal, Process),
            "parallel-snapshot-isolation" | "consistent-view" | "forward-consistent-view" => {
                (Rule::ParallelSnapshot, Data)
            }
            "prefix" => (Rule::Prefix, Data),
            "snapshot-isolation" => (Rule::Snapshot, Data),
            "strong-session-snapshot-isolation" => (Rule::Snapshot, Process),
            "strong-snapshot-isolation" => (Rule::Snapshot, Realtime),
            "update-serializable" => (Rule::UpdateSerial, Data),
            // Repeatable read and serializability differ only for predicate reads, and the histories that Eddy checks
            // contain no predicate reads.
            "repeatable-read" | "serializable" | "view-serializable" | "1SR" => {
                (Rule::Serial, Data)
            }
            "strong-session-serializable" | "session-serializable" | "sequential" => {
                (Rule::Serial, Process)
            }
            "strong-serializable" | "linearizable" => (Rule::Serial, Realtime),
            "read-your-writes" => (Rule::ReadYourWrites, Process),
            "monotonic-reads" => (Rule::MonotonicReads, Process),
            "monotonic-writes" => (Rule::MonotonicWrites, Process),
            "writes-follow-reads" => (Rule::WritesFollowReads, Process),
            "PRAM" => (Rule::Pram, Process),
            _ => return None,
        };
        Some(Level {
            name,
            implied_elle_model,
            rule,
            order,
        })
    }

    /// Returns a model that is stronger than `self` but cheaper to check. The stronger model is cheaper because it
    /// respects real time, which determines most of the commit order. Returns `None` if `self` already respects real
    /// time, or if `self` can be checked without backtracking.
    pub fn cheaper_stronger_level(self) -> Option<Level> {
        use Rule::*;
        Level::from_name(match self.rule {
            _ if self.respects_real_time() => return None,
            Serial | UpdateSerial => "strong-serializable",
            CursorStability | MonotonicView | MonotonicSnapshot | UpdateAtomic
            | ParallelSnapshot | Prefix | Snapshot => "strong-snapshot-isolation",
            _ => return None,
        })
    }

    /// Returns whether the commit order must respect real time.
    pub fn respects_real_time(self) -> bool {
        self.order == Realtime
    }

    /// Returns whether session order is the strongest order that the commit order must respect. The result is `false`
    /// for a model that respects real time.
    pub fn respects_only_session_order(self) -> bool {
        self.order == Process
    }

    /// Returns whether every read must see all earlier transactions.
    pub fn is_serial(self) -> bool {
        self.rule == Rule::Serial
    }

    /// Returns whether the model is strict serializability. That model is equivalent to linearizability if every
    /// transaction is a single operation.
    pub fn is_linearizable(self) -> bool {
        (self.rule, self.order) == (Rule::Serial, Realtime)
    }
}
