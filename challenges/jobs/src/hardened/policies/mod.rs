//! The policies of the hardened balancer, one per file. The default is [`Best`].

mod best;
mod least_connections;
mod least_response_time;
mod random;
mod round_robin;
mod two_choices;
mod weighted_round_robin;

pub(crate) use self::best::Best;
pub(crate) use self::least_connections::LeastConnections;
pub(crate) use self::least_response_time::LeastResponseTime;
pub(crate) use self::random::Uniform;
pub(crate) use self::round_robin::RoundRobin;
pub(crate) use self::two_choices::TwoChoices;
pub(crate) use self::weighted_round_robin::WeightedRoundRobin;
