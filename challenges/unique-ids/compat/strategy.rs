//! The released list of strategies. Callers can observe its names and discriminants, so they must not change.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context, Result};

use crate::strategy;

/// A value of `--strategy`. [`Incarnation`](Self::Incarnation) is the hardened solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "`src/strategy.rs` describes the strategies")]
pub enum Strategy {
    Count,
    Simple,
    Clock,
    Timestamp,
    Incarnation,
}

impl Strategy {
    /// The default strategy, under the name that it has in every challenge.
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Hardened: Self = Self::Incarnation;

    /// Creates a node that follows this strategy.
    ///
    /// # Errors
    ///
    /// For the hardened solution, returns any error from [`UniqueIds::new`](crate::UniqueIds::new).
    pub fn node(self, cx: &Context) -> Result<AnyNode> {
        self.current().node(cx)
    }

    fn current(self) -> strategy::Strategy {
        match self {
            Self::Count => strategy::Strategy::Count,
            Self::Simple => strategy::Strategy::Simple,
            Self::Clock => strategy::Strategy::Clock,
            Self::Timestamp => strategy::Strategy::Timestamp,
            Self::Incarnation => strategy::Strategy::Hardened,
        }
    }
}

impl ValueEnum for Strategy {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Count,
            Self::Simple,
            Self::Clock,
            Self::Timestamp,
            Self::Incarnation,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        self.current().to_possible_value()
    }
}
