//! A replicated grow-only set that needs no coordination.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has `once` and `retry`, two early implementations from the lesson in `README.md`.
//! - [`hardened`] has [`GSet`], the default solution. It uses the [`dissemination`] crate for gossip.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::{GSet, ROUND};
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
