//! The released list of strategies. Callers can observe its names and discriminants, so they must not change.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context};

use crate::strategy::Strategy;

/// A value of `--strategy`. [`Versions`](Self::Versions) is the hardened solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "`src/strategy.rs` describes the strategies")]
pub enum Variant {
    OneKey,
    CompareAndSet,
    ChangeFirst,
    OwnKey,
    Memory,
    Simple,
    Versions,
}

impl Variant {
    /// The default strategy, under the name that it has in every challenge.
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Hardened: Self = Self::Versions;

    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        self.current().node(cx)
    }

    fn current(self) -> Strategy {
        match self {
            Self::OneKey => Strategy::OneKey,
            Self::CompareAndSet => Strategy::CompareAndSet,
            Self::ChangeFirst => Strategy::ChangeFirst,
            Self::OwnKey => Strategy::OwnKey,
            Self::Memory => Strategy::Memory,
            Self::Simple => Strategy::Simple,
            Self::Versions => Strategy::Hardened,
        }
    }
}

impl ValueEnum for Variant {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::OneKey,
            Self::CompareAndSet,
            Self::ChangeFirst,
            Self::OwnKey,
            Self::Memory,
            Self::Simple,
            Self::Versions,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        self.current().to_possible_value()
    }
}
