//! The values of `--strategy`, in the order of the lesson (`README.md`).

use clap::ValueEnum;
use clap::builder::PossibleValue;
use glomers::{AnyNode, Context};

use crate::policy::Policy;
use crate::programs::{
    Best, LeastConnections, LeastResponseTime, RoundRobin, TwoChoices, Uniform, WeightedRoundRobin,
};
use crate::{Jobs, simple};

/// The names of the policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Choose a worker at random.
    Random,
    /// Choose the workers in turn.
    RoundRobin,
    /// Choose the workers in turn, in proportion to their slots.
    WeightedRoundRobin,
    /// Choose the worker with the fewest outstanding jobs from this node.
    LeastConnections,
    /// Choose the worker with the lowest recent response time.
    LeastResponseTime,
    /// Choose the less loaded of two random workers.
    TwoChoices,
    /// The hardened solution: hold each job until a worker has a free slot, and send short jobs first.
    #[value(name = "hardened", alias = "best")]
    Best,
}

impl Kind {
    /// Every policy.
    pub const ALL: [Kind; 7] = [
        Kind::Random,
        Kind::RoundRobin,
        Kind::WeightedRoundRobin,
        Kind::LeastConnections,
        Kind::LeastResponseTime,
        Kind::TwoChoices,
        Kind::Best,
    ];

    /// Creates the policy.
    pub fn policy(self) -> Box<dyn Policy> {
        match self {
            Kind::Random => Box::new(Uniform),
            Kind::RoundRobin => Box::new(RoundRobin::default()),
            Kind::WeightedRoundRobin => Box::new(WeightedRoundRobin::default()),
            Kind::LeastConnections => Box::new(LeastConnections),
            Kind::LeastResponseTime => Box::new(LeastResponseTime),
            Kind::TwoChoices => Box::new(TwoChoices),
            Kind::Best => Box::new(Best),
        }
    }
}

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
                    .help("The one-file solution: two choices, with a failure detector"),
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
