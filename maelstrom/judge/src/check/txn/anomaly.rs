//! The transactional anomalies, as defined in Adya's thesis and refined by Elle.

use crate::check::Flaw;

/// The shape of a dependency cycle, classified by its anti-dependencies. In an anti-dependency
/// (`rw`), one transaction overwrites a version that another transaction read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shape {
    /// Only write dependencies: dirty writes.
    G0,
    /// Write and read dependencies: circular information flow.
    G1c,
    /// Exactly one anti-dependency: read skew or a lost update.
    GSingle,
    /// Several anti-dependencies, none of them adjacent: a long fork.
    GNonadjacent,
    /// Adjacent anti-dependencies: write skew.
    G2,
}

/// The kind of ordering edge that a cycle uses in addition to data dependencies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// No additional order: the cycle consists only of data dependencies.
    Data,
    /// The order in which each process executed its transactions.
    Process,
    /// Real time: one transaction had ended before the other began.
    Realtime,
}

/// The class of a cycle, such as `G-single-realtime`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Class {
    /// The arrangement of the cycle's anti-dependencies.
    pub shape: Shape,
    /// The strongest kind of ordering edge in the cycle. `Data` is the weakest, and `Realtime` is
    /// the strongest.
    pub order: Order,
}

impl Class {
    /// Returns every class, most severe first. Each class comes after all classes that imply it.
    pub fn all() -> impl Iterator<Item = Class> {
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

    /// Returns whether every model that forbids `other` also forbids this class. If so, it is
    /// redundant to report a cycle of `other` in addition to a cycle of this class.
    ///
    /// A `G0` implies a `G1c`. A `G-single` implies a `G-nonadjacent`, which implies a `G2`. But
    /// neither `G0` nor `G1c` implies one of the three shapes with anti-dependencies. A class also
    /// implies the same shape with a stronger order, because adding process or real-time edges
    /// never removes a cycle.
    pub fn implies(self, other: Class) -> bool {
        let is_information_flow = |shape| matches!(shape, Shape::G0 | Shape::G1c);
        self.order <= other.order
            && self.shape <= other.shape
            && is_information_flow(self.shape) == is_information_flow(other.shape)
    }
}

/// An anomaly in a history of transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// A read returned a list that contains an element more than once.
    DuplicateElements,
    /// The inferred order of a register's values (its version order) has a cycle.
    CyclicVersions,
    /// Two reads of one key returned different lists, and neither list is a prefix of the other.
    IncompatibleOrder,
    /// An aborted read: a transaction read a value that a failed transaction wrote.
    G1a,
    /// An intermediate read: a transaction read a value that its writer later overwrote.
    G1b,
    /// A committed write is based on an aborted write.
    DirtyUpdate,
    /// A transaction read a value that it wrote only later.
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
    pub fn name(self) -> &'static str {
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

    /// Returns whether the anomaly makes the version order of its key uncertain.
    pub fn makes_order_uncertain(self) -> bool {
        matches!(self.flaw(), Flaw::Disordered | Flaw::Overwritten)
    }

    /// Returns the general category of the anomaly.
    pub fn flaw(self) -> Flaw {
        match self {
            Anomaly::DuplicateElements => Flaw::Duplicated,
            Anomaly::IncompatibleOrder | Anomaly::CyclicVersions => Flaw::Disordered,
            Anomaly::LostUpdate => Flaw::Overwritten,
            Anomaly::Cycle(_) => Flaw::Cycle,
            _ => Flaw::Other,
        }
    }

    /// Returns a short description of the anomaly.
    pub fn meaning(self) -> &'static str {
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
    fn classes_are_sorted_by_implication() {
        let all: Vec<Class> = Class::all().collect();
        for (i, earlier) in all.iter().enumerate() {
            assert!(earlier.implies(*earlier));
            assert!(all[i + 1..].iter().all(|later| !later.implies(*earlier)));
        }
    }
}
