//! Implements `eddy test --shrink`, which searches for the smallest test that still reproduces a failure.
//!
//! A simulated run can be replayed exactly, so the search can remove individual operations and faults from it. A
//! real-time run cannot be replayed, so the search can only lower settings such as the node count and the time limit.

#![expect(
    clippy::disallowed_methods,
    reason = "the search has a real-time limit"
)]

mod confidence;
mod real_time;
mod simulated;

pub(super) use real_time::shrink_real_time;
pub(crate) use simulated::{find_smallest_run, shrink_simulated};

fn print_progress(text: &str) {
    eddy_harness::tools::stderr::eprint_line(format_args!("shrinking: {text}"));
}
