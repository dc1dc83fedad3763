//! `eddy test --shrink`: the smallest test in which a node program still fails.
//!
//! A simulated run replays exactly, so single operations and faults can be left out of it. A run in real time does not,
//! so only the options of its test are made smaller.

#![expect(
    clippy::disallowed_methods,
    reason = "the search takes real time, and ends after some of it"
)]

mod confidence;
mod real_time;
mod simulated;

pub use real_time::statistically;
pub use simulated::exactly;

fn say(text: &str) {
    eddy_bench::stderr::say(format_args!("shrinking: {text}"));
}
