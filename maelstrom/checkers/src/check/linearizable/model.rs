//! The sequential specification of a compare-and-set register.

/// A register value, interned as a small integer.
#[doc(hidden)]
pub type Symbol = u32;

/// An operation on a register together with its result. The linearizability search treats equal
/// operations as interchangeable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[doc(hidden)]
pub enum RegisterOp {
    /// A read that returned this value.
    Read(Symbol),
    /// A write of this value.
    Write(Symbol),
    /// A successful compare-and-set from the first value to the second.
    Cas(Symbol, Symbol),
}

impl RegisterOp {
    /// Returns the value that the register must hold before the operation, or `None` if any value
    /// is acceptable.
    ///
    /// If the register holds a different value, the search looks for a possible writer of the
    /// required value among the operations whose outcome is unknown.
    pub(super) fn expected_value(self) -> Option<Symbol> {
        match self {
            RegisterOp::Read(value) | RegisterOp::Cas(value, _) => Some(value),
            RegisterOp::Write(_) => None,
        }
    }

    /// Returns the value that the operation stores, or `None` if it does not change the register.
    pub(super) fn written_value(self) -> Option<Symbol> {
        match self {
            RegisterOp::Read(_) => None,
            // If `from` equals `to`, the operation changes nothing, so the search treats it like a
            // read.
            RegisterOp::Cas(from, to) => (from != to).then_some(to),
            RegisterOp::Write(value) => Some(value),
        }
    }

    /// Applies the operation to a register that holds `value`. Returns the register's new value, or
    /// `None` if the operation is illegal in that state.
    pub(super) fn step(self, value: Symbol) -> Option<Symbol> {
        match self.expected_value() {
            Some(needed) if needed != value => None,
            _ => Some(self.written_value().unwrap_or(value)),
        }
    }
}
