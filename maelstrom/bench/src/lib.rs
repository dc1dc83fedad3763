//! The test harness: it gives a distributed system work, injects faults, and hands what its clients saw to the
//! [checkers](eddy_judge).
//!
//! ```text
//! generator → client → net → host → node          (during a run)
//!      nemesis ↗         ↘ journal, history
//! history, journal → checkers → verdict           (after it)
//! ```
//!
//! Nodes are programs in any language, in real time, or [`glomers::Node`]s in virtual time: see
//! [`simulation`]. A test of a node needs only this crate; the program `eddy` adds the command line and the
//! pages. Everything here is also part of the crate `eddy`, under the same paths.

#![deny(clippy::print_stderr)]

// The source has four groups, and `support` beneath them. Each imports only from those declared before it, which
// `tests/bench/layers.rs` checks. Paths leave out the group: `crate::net`, not `crate::cluster::net`.

mod support;

mod cluster;

mod running;

mod analysis;

mod search;

pub use support::seed;
use support::{clock, decisions, panics};
#[doc(hidden)]
pub use support::{limits, names, progress, skip, stderr, svg, terminal, text, time_limit};

pub use cluster::{generator, nemesis, net, service, steering};
#[doc(hidden)]
pub use cluster::{host, trace};

pub use running::{check, workload};
#[doc(hidden)]
pub use running::{metrics, runner, store};

use analysis::values;
#[doc(hidden)]
pub use analysis::{drawing, explanation, recording, traffic};

pub use search::simulation;
#[cfg(unix)]
pub use search::test::Test;

pub use eddy_judge::{chart, edn, history};
