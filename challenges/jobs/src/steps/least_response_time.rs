//! The `least-response-time` policy, which chooses the worker with the lowest recent response time.
//!
//! The cost of a worker is `response * (outstanding + 1)`, as in Finagle and Linkerd. `outstanding` is the number of
//! this node's jobs that await the worker's reply. `response` is the peak EWMA (exponentially weighted moving average)
//! of the worker's response times: a slow response raises the average immediately, and the average then decays slowly.
//! When job sizes differ by a factor of 100, one long job makes its worker look slow.

use glomers::Random;

use super::{Choice, Job, Policy, Situation};

/// Chooses the worker with the lowest product of response time and outstanding jobs.
pub struct LeastResponseTime;

impl Policy for LeastResponseTime {
    fn place(&mut self, _: &Job, situation: &Situation<'_>, rng: &mut Random<'_>) -> Choice {
        situation.choose_min_by_key(rng, |worker| {
            worker.response.as_micros() * (worker.outstanding as u128 + 1)
        })
    }
}
