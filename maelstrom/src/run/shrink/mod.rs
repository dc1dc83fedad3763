//! Implements `eddy test --shrink`, which searches for the smallest test that still reproduces a failure.
//!
//! A simulated run replays exactly, so individual operations and faults can be removed. A real-time run cannot be
//! replayed, so only the test's options are reduced.

#![expect(
    clippy::disallowed_methods,
    reason = "the search has a real-time limit"
)]

mod confidence;
mod real_time;
mod simulated;

pub use real_time::shrink_real_time;
pub use simulated::shrink_simulated;

fn print_progress(text: &str) {
    eddy_bench::stderr::eprint_line(format_args!("shrinking: {text}"));
}
