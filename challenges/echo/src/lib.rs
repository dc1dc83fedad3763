//! Challenge 1: echo.
//!
//! The solution is in `simple.rs`, and uses the `glomers` runtime. [`by_hand`] implements the same node without that
//! runtime. The lesson in `README.md` starts with `by_hand`. [`Echo`], in `hardened/`, parses its requests faster.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;

pub use hardened::{Echo, Request};
pub use programs::step1_by_hand as by_hand;
#[doc(hidden)]
pub use simple::Echo as SimpleEcho;
pub use simple::Reply;
