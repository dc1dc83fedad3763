//! The `least-response-time` policy, which prefers workers that have recently responded quickly.
//!
//! Like the load balancers in Finagle and Linkerd, the policy chooses the worker with the lowest
//! `response * (outstanding + 1)`:
//!
//! - `response` is an exponentially weighted moving average of the worker's response times. A slow response raises the
//!   average immediately, and the average then decays gradually. This is known as a peak EWMA.
//! - `outstanding` is the number of unfinished jobs that this node has sent to the worker.
//!
//! The policy's weakness is that response times also depend on job sizes, which can differ by a factor of 100. One long
//! job therefore makes its worker look slow.

use glomers::Random;

use crate::hardened::policy::{Choice, Job, Policy, Situation};

/// Chooses the worker with the lowest `response * (outstanding + 1)`.
pub(crate) struct LeastResponseTime;

impl Policy for LeastResponseTime {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        situation.choose_min_by_key(rng, |worker| {
            worker.response.as_micros() * (worker.outstanding as u128 + 1)
        })
    }
}
