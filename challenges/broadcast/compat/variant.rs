//! The released list of strategies. Callers can observe its names and discriminants, so they must not change.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context};

use crate::strategy::Strategy;

/// A value of `--strategy`. [`Rounds`](Self::Rounds) is the hardened solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "`src/strategy.rs` describes the strategies")]
pub enum Variant {
    Flood,
    Retry,
    Gossip,
    Star,
    Tree,
    Batches,
    Simple,
    Timed,
    Incarnations = 9,
    Heartbeats,
    Successor,
    Failover,
    Rounds = 8,
}

impl Variant {
    /// The default strategy, under the name that it has in every challenge.
    #[allow(non_upper_case_globals, reason = "the alias is named like a variant")]
    pub const Hardened: Self = Self::Rounds;

    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        self.current().node(cx)
    }

    fn current(self) -> Strategy {
        match self {
            Self::Flood => Strategy::Flood,
            Self::Retry => Strategy::Retry,
            Self::Gossip => Strategy::Gossip,
            Self::Star => Strategy::Star,
            Self::Tree => Strategy::Tree,
            Self::Batches => Strategy::Batches,
            Self::Simple => Strategy::Simple,
            Self::Timed => Strategy::Timed,
            Self::Incarnations => Strategy::Incarnations,
            Self::Heartbeats => Strategy::Heartbeats,
            Self::Successor => Strategy::Successor,
            Self::Failover => Strategy::Failover,
            Self::Rounds => Strategy::Hardened,
        }
    }
}

impl ValueEnum for Variant {
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Flood,
            Self::Retry,
            Self::Gossip,
            Self::Star,
            Self::Tree,
            Self::Batches,
            Self::Simple,
            Self::Timed,
            Self::Incarnations,
            Self::Heartbeats,
            Self::Successor,
            Self::Failover,
            Self::Rounds,
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        self.current().to_possible_value()
    }
}
