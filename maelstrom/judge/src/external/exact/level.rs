//! Defines each consistency model by two things: a rule for the writes that a read must see, and a
//! constraint on the commit order.

use crate::check::txn::anomaly::Order::{self, Data, Process, Realtime};
use crate::check::txn::model;

/// Defines which transactions a read must see. A read sees a transaction if it returns that
/// transaction's write to the key, or a write that is later in the commit order. Every rule except
/// `Uncommitted` also requires a read to return a committed write that was its transaction's last
/// write to the key.
///
/// Each variant lists the transactions that must be visible to the reading transaction (the
/// *reader*). "Earlier" refers to the commit order, and a *session* is the sequence of transactions
/// of one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    /// No transaction has to be visible, and a read may return uncommitted data.
    Uncommitted,
    /// No transaction has to be visible, but a read must return committed data.
    Committed,
    /// All earlier writers of the key, if the reader later writes that key.
    CursorStability,
    /// The transactions that the reader has read from so far.
    MonotonicAtomicView,
    /// The transactions that the reader's earlier micro-operations depend on, through any chain of
    /// reads and overwrites.
    MonotonicView,
    /// The transactions that the reader has read from so far, and all transactions that committed
    /// before one of them.
    MonotonicSnapshot,
    /// Every transaction that the reader reads from.
    ReadAtomic,
    /// Every transaction that the reader reads from, and all earlier writers of the keys that the
    /// reader writes.
    UpdateAtomic,
    /// The transactions that the reader depends on through any chain of reads. If the model has
    /// sessions, the chain may also follow session order.
    Causal,
    /// The transactions that the reader depends on through any chain of reads and overwrites.
    ParallelSnapshot,
    /// The transactions that the reader reads from, and all transactions that committed before one
    /// of them.
    Prefix,
    /// The transactions that the reader reads from, overwrites, or follows in session order or real
    /// time, and all transactions that committed before one of them.
    Snapshot,
    /// All earlier transactions, if the reader also writes. For a read-only reader, the writing
    /// transactions that it depends on through any chain of dependencies.
    UpdateSerial,
    /// All earlier transactions.
    Serial,
    /// The earlier transactions of the reader's session.
    ReadYourWrites,
    /// Every transaction that the reader's session has already read from.
    MonotonicReads,
    /// The session predecessors of every transaction that the reader reads from.
    MonotonicWrites,
    /// For each write that the reader observes, the transactions that the writer's session had read
    /// from before that write. The rule then applies to those transactions in turn.
    WritesFollowReads,
    /// The union of `ReadYourWrites`, `MonotonicReads` and `MonotonicWrites`.
    Pram,
}

impl Rule {
    /// Returns whether all reads of a transaction come from one snapshot, so that they are repeatable.
    pub(super) fn has_snapshots(self) -> bool {
        use Rule::*;
        matches!(
            self,
            ReadAtomic | UpdateAtomic | Causal | ParallelSnapshot | Prefix | Snapshot | Serial
        )
    }
}

/// A consistency model.
#[derive(Clone, Copy, Debug)]
pub(in crate::external) struct Level {
    /// The model's name, as printed in explanations.
    pub name: &'static str,
    /// The strongest model that this model implies and that Elle's cycle detection can check. Any
    /// anomaly that Elle finds under the implied model also violates this model.
    pub implied_elle_model: &'static str,
    pub(super) rule: Rule,
    /// The constraint on the commit order: none beyond data dependencies (`Data`), session order
    /// (`Process`), or real time (`Realtime`).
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
            // Repeatable read differs from serializability only in predicate reads, which these histories lack.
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

    /// Returns a stronger model that is cheaper to check, because its real-time constraint fixes
    /// most of the commit order. Returns `None` if `self` already respects real time, or can be
    /// checked without backtracking.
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

    /// Returns whether the commit order must respect session order, and need not respect real time.
    pub fn respects_session_order(self) -> bool {
        self.order == Process
    }

    /// Returns whether every read must see all earlier transactions.
    pub fn is_serial(self) -> bool {
        self.rule == Rule::Serial
    }

    /// Returns whether the model is equivalent to linearizability when every transaction is a
    /// single operation.
    pub fn is_linearizable(self) -> bool {
        (self.rule, self.order) == (Rule::Serial, Realtime)
    }
}
