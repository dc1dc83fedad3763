//! Challenge 1: echo.
//!
//! The solution is `simple.rs`. [`by_hand`] is step 1, the same node without the runtime.

#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod steps;

pub use simple::{Echo, Reply, Request};
pub use steps::by_hand;
