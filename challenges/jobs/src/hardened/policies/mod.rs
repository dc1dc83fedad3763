//! The policies of the hardened balancer, one per file. The default is [`Best`].

mod best;
mod least_connections;
mod least_response_time;
mod random;
mod round_robin;
mod two_choices;
mod weighted_round_robin;

pub use self::best::Best;
pub use self::least_connections::LeastConnections;
pub use self::least_response_time::LeastResponseTime;
pub use self::random::Uniform;
pub use self::round_robin::RoundRobin;
pub use self::two_choices::TwoChoices;
pub use self::weighted_round_robin::WeightedRoundRobin;
