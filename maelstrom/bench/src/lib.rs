//! The bench: it gives a distributed system work, injects faults, and hands what its clients saw to the
//! [judge](eddy_judge).
//!
//! ```text
//! generator → client → net → host → node          (while a run goes on)
//!      nemesis ↗         ↘ journal, history
//! history, journal → checkers → verdict           (when it is over)
//! ```
//!
//! Nodes are programs in any language, in real time, or [`glomers::Node`]s in virtual time: see
//! [`simulation`]. A test of a node needs only this crate; the program `eddy` adds the command line and the
//! pages. Everything here is also part of the crate `eddy`, under the same paths.

#![deny(clippy::print_stderr)]

mod clock;
mod decisions;
#[cfg(unix)]
mod test;

pub mod check;
#[doc(hidden)]
pub mod drawing;
pub mod generator;
#[doc(hidden)]
pub mod host;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod metrics;
#[doc(hidden)]
pub mod names;
pub mod nemesis;
pub mod net;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod runner;
pub mod seed;
pub mod service;
pub mod simulation;
#[doc(hidden)]
pub mod skip;
#[doc(hidden)]
pub mod stderr;
pub mod steering;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod story;
#[doc(hidden)]
pub mod svg;
#[doc(hidden)]
pub mod terminal;
#[doc(hidden)]
pub mod time_limit;
#[doc(hidden)]
pub mod trace;
#[doc(hidden)]
pub mod traffic;
pub mod workload;

use eddy_judge::sort;
pub use eddy_judge::{chart, edn, history};
#[cfg(unix)]
pub use test::Test;
