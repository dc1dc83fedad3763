//! The released list of strategies. Callers can observe its names and discriminants, so they must not change.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context};

use crate::strategy::Strategy;

/// A value of `--strategy`. [`InSync`](Self::InSync) is the hardened solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "`src/strategy.rs` describes the strategies")]
pub enum Variant {
    Memory,
    ReadWrite,
    CompareAndSet,
    Leader,
    Simple,
    Copies,
    Synchronous = 7,
    Isr,
    Takeover,
    Incarnations,
    Failover,
    InSync = 6,
}

impl Variant {
    /// The default strategy, under the name that it has in every challenge.
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Hardened: Self = Self::InSync;

    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        self.current().node(cx)
    }

    fn current(self) -> Strategy {
        match self {
            Self::Memory => Strategy::Memory,
            Self::ReadWrite => Strategy::ReadWrite,
            Self::CompareAndSet => Strategy::CompareAndSet,
            Self::Leader => Strategy::Leader,
            Self::Simple => Strategy::Simple,
            Self::Copies => Strategy::Copies,
            Self::Synchronous => Strategy::Synchronous,
            Self::Isr => Strategy::Isr,
            Self::Takeover => Strategy::Takeover,
            Self::Incarnations => Strategy::Incarnations,
            Self::Failover => Strategy::Failover,
            Self::InSync => Strategy::Hardened,
        }
    }
}

impl ValueEnum for Variant {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Memory,
            Self::ReadWrite,
            Self::CompareAndSet,
            Self::Leader,
            Self::Simple,
            Self::Copies,
            Self::Synchronous,
            Self::Isr,
            Self::Takeover,
            Self::Incarnations,
            Self::Failover,
            Self::InSync,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        self.current().to_possible_value()
    }
}
