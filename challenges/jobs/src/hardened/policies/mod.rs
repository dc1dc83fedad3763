//! The policies of the hardened balancer, one per file. The default is [`Best`].

mod best;
mod least_connections;
mod least_response_time;
mod random;
mod round_robin;
mod two_choices;
mod weighted_round_robin;

use clap::ValueEnum;

pub use self::best::Best;
pub use self::least_connections::LeastConnections;
pub use self::least_response_time::LeastResponseTime;
pub use self::random::Uniform;
pub use self::round_robin::RoundRobin;
pub use self::two_choices::TwoChoices;
pub use self::weighted_round_robin::WeightedRoundRobin;
use crate::hardened::policy::Policy;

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
