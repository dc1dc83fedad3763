//! The transactional anomalies, as defined in Adya's thesis and refined by Elle.

use crate::check::Flaw;

/// The *shape* of a dependency cycle: which kinds of dependency it has, and how they are arranged.
/// In an anti-dependency (`rw`), one transaction overwrites a version that another transaction
/// read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shape {
    /// The cycle has only write-write dependencies (a dirty write).
    G0,
    /// The cycle has only write-write and write-read dependencies (circular information flow).
    G1c,
    /// The cycle has exactly one anti-dependency, as in read skew or a lost update.
    GSingle,
    /// The cycle has several anti-dependencies, and no two are adjacent, as in a long fork.
    GNonadjacent,
    /// The cycle has adjacent anti-dependencies, as in write skew.
    G2,
}

/// The kind of ordering edge, if any, that a cycle contains in addition to its data dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// No additional edges: the cycle consists only of data dependencies.
    Data,
    /// Process edges: the same process executed two transactions, one after the other.
    Process,
    /// Real-time edges: one transaction ended before another began.
    Realtime,
}

/// The class of a cycle, such as `G1c-realtime`. It combines a shape and an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    /// The kinds and the arrangement of the cycle's data dependencies.
    pub shape: Shape,
    /// The strongest kind of ordering edge in the cycle. `Data` is the weakest, and `Realtime` is
    /// the strongest.
    pub order: Order,
}

impl Class {
    /// Returns every class, most severe first. If class A implies class B, then A comes before B.
    pub(super) fn all() -> impl Iterator<Item = Class> {
        [Order::Data, Order::Process, Order::Realtime]
            .into_iter()
            .flat_map(|order| {
                [
                    Shape::G0,
                    Shape::G1c,
                    Shape::GSingle,
                    Shape::GNonadjacent,
                    Shape::G2,
                ]
                .map(|shape| Class { shape, order })
            })
    }

    /// Returns whether this class implies `other`, that is, whether this class is at least as
    /// severe. If so, every consistency model that forbids `other` also forbids this class. A
    /// report that shows a cycle of this class can then omit cycles of class `other`.
    ///
    /// The shapes form two separate chains. In the first, `G0` implies `G1c`. In the second,
    /// `G-single` implies `G-nonadjacent`, which implies `G2`. A class also implies every class
    /// with the same shape and a stronger order. For example, `G1c` implies `G1c-realtime`, because
    /// adding real-time edges to a graph never removes a cycle.
    pub(super) fn implies(self, other: Class) -> bool {
        let is_in_first_chain = |shape| matches!(shape, Shape::G0 | Shape::G1c);
        self.order <= other.order
            && self.shape <= other.shape
            && is_in_first_chain(self.shape) == is_in_first_chain(other.shape)
    }
}

/// An anomaly in a history of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Anomaly {
    /// A read returned a list that contains an element more than once.
    DuplicateElements,
    /// The inferred order of a register's values (its version order) has a cycle.
    CyclicVersions,
    /// Two reads of one key returned different lists, and neither list is a prefix of the other.
    IncompatibleOrder,
    /// An aborted read: a transaction read a value that a failed transaction wrote.
    G1a,
    /// An intermediate read: one transaction wrote a key more than once, and another transaction
    /// read a value other than the last.
    G1b,
    /// A committed write is based on an aborted write.
    DirtyUpdate,
    /// A transaction read one of its own writes before it had performed that write.
    FutureRead,
    /// A transaction's read contradicts its own earlier reads and writes.
    Internal,
    /// Several transactions read the same version of a key and then wrote the key.
    LostUpdate,
    /// A cycle of dependencies.
    Cycle(Class),
    /// No transaction depends on another, so there is nothing to check.
    EmptyTransactionGraph,
}

impl Anomaly {
    /// Returns the name that identifies the anomaly in the results.
    pub(super) fn name(self) -> &'static str {
        use {Order::*, Shape::*};
        match self {
            Anomaly::DuplicateElements => "duplicate-elements",
            Anomaly::CyclicVersions => "cyclic-versions",
            Anomaly::IncompatibleOrder => "incompatible-order",
            Anomaly::G1a => "G1a",
            Anomaly::G1b => "G1b",
            Anomaly::DirtyUpdate => "dirty-update",
            Anomaly::FutureRead => "future-read",
            Anomaly::Internal => "internal",
            Anomaly::LostUpdate => "lost-update",
            Anomaly::EmptyTransactionGraph => "empty-transaction-graph",
            Anomaly::Cycle(Class { shape, order }) => match (shape, order) {
                (G0, Data) => "G0",
                (G0, Process) => "G0-process",
                (G0, Realtime) => "G0-realtime",
                (G1c, Data) => "G1c",
                (G1c, Process) => "G1c-process",
                (G1c, Realtime) => "G1c-realtime",
                (GSingle, Data) => "G-single-item",
                (GSingle, Process) => "G-single-item-process",
                (GSingle, Realtime) => "G-single-item-realtime",
                (GNonadjacent, Data) => "G-nonadjacent-item",
                (GNonadjacent, Process) => "G-nonadjacent-item-process",
                (GNonadjacent, Realtime) => "G-nonadjacent-item-realtime",
                (G2, Data) => "G2-item",
                (G2, Process) => "G2-item-process",
                (G2, Realtime) => "G2-item-realtime",
            },
        }
    }

    /// Returns whether the anomaly makes the affected key's inferred version order unreliable.
    pub(super) fn makes_order_uncertain(self) -> bool {
        matches!(self.flaw(), Flaw::Disordered | Flaw::Overwritten)
    }

    /// Returns the anomaly's general category (its `Flaw`). All checkers share these categories.
    pub(super) fn flaw(self) -> Flaw {
        match self {
            Anomaly::DuplicateElements => Flaw::Duplicated,
            Anomaly::IncompatibleOrder | Anomaly::CyclicVersions => Flaw::Disordered,
            Anomaly::LostUpdate => Flaw::Overwritten,
            Anomaly::Cycle(_) => Flaw::Cycle,
            _ => Flaw::Other,
        }
    }

    /// Returns a short description of the anomaly.
    pub(super) fn meaning(self) -> &'static str {
        match self {
            Anomaly::DuplicateElements => "an element appears twice in one list",
            Anomaly::CyclicVersions => "the order of versions has a cycle",
            Anomaly::IncompatibleOrder => "two reads disagree about the order of appends",
            Anomaly::G1a => "an aborted read",
            Anomaly::G1b => "an intermediate read",
            Anomaly::DirtyUpdate => "a committed write builds on an aborted one",
            Anomaly::FutureRead => "a transaction reads a value before it writes that value",
            Anomaly::Internal => "a transaction contradicts its own earlier reads or writes",
            Anomaly::LostUpdate => "several transactions overwrote the same version",
            Anomaly::EmptyTransactionGraph => "no dependencies at all",
            Anomaly::Cycle(class) => match class.shape {
                Shape::G0 => "a cycle of writes",
                Shape::G1c => "a cycle of writes and reads",
                Shape::GSingle => "a cycle with one anti-dependency",
                Shape::GNonadjacent => "a cycle with anti-dependencies, no two in a row",
                Shape::G2 => "a cycle with anti-dependencies",
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_class_implies_an_earlier_class() {
        let all: Vec<Class> = Class::all().collect();
        for (i, earlier) in all.iter().enumerate() {
            assert!(earlier.implies(*earlier));
            assert!(all[i + 1..].iter().all(|later| !later.implies(*earlier)));
        }
    }
}
