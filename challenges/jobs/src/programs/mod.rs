//! The steps of the lesson (`README.md`). Each is a policy for the balancer in `hardened/`, which uses step 4 by default.
//!
//! To add a policy, implement `Policy` in a new file, and add it to `strategy.rs`.

mod step1_random;
mod step2_round_robin;
mod step3_two_choices;
mod step4_best;
mod variant_least_connections;
mod variant_least_response_time;
mod variant_weighted_round_robin;

pub use step1_random::Uniform;
pub use step2_round_robin::RoundRobin;
pub use step3_two_choices::TwoChoices;
pub use step4_best::Best;
pub use variant_least_connections::LeastConnections;
pub use variant_least_response_time::LeastResponseTime;
pub use variant_weighted_round_robin::WeightedRoundRobin;
