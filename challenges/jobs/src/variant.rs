//! The values of `--strategy`.

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context};

use crate::steps::Kind;
use crate::{Jobs, simple};

/// A value of `--strategy`. Callers may match on [`Kind`] exhaustively, so the one-file solution cannot be added there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Variant {
    /// A step of the lesson. The last step is the hardened solution.
    Step(Kind),
    /// The one-file solution.
    Simple,
}

impl ValueEnum for Variant {
    /// The hardened solution comes last, where the book expects it.
    fn value_variants<'a>() -> &'a [Self] {
        &[
            Self::Step(Kind::Random),
            Self::Step(Kind::RoundRobin),
            Self::Step(Kind::WeightedRoundRobin),
            Self::Step(Kind::LeastConnections),
            Self::Step(Kind::LeastResponseTime),
            Self::Step(Kind::TwoChoices),
            Self::Simple,
            Self::Step(Kind::Best),
        ]
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::Step(step) => step.to_possible_value(),
            Self::Simple => Some(
                PossibleValue::new("simple")
                    .help("The one-file solution: two choices, with heartbeats"),
            ),
        }
    }
}

impl Variant {
    /// Creates a node of this variant.
    pub fn node(self, cx: &Context) -> AnyNode {
        match self {
            Self::Step(policy) => AnyNode::new(Jobs::new(cx, policy)),
            Self::Simple => AnyNode::new(simple::Balancer::new(cx)),
        }
    }
}
