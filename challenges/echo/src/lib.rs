//! Challenge 1: echo.
//!
//! The solution is in `simple.rs`, and uses the `glomers` runtime. [`by_hand`] implements the same node without that
//! runtime. The lesson in `README.md` starts with `by_hand`.

#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod steps;

pub use simple::{Echo, Reply, Request};
pub use steps::by_hand;
