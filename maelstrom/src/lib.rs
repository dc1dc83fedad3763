//! Eddy, a Maelstrom-compatible test harness. It starts a distributed system, gives it work, injects faults, and checks
//! what its clients saw. This crate contains the `eddy` program and the library behind it.
//!
//! # Test a node
//!
//! [`Test`] runs a workload against a program in any language, or against a [`glomers::Node`] in virtual time. A test
//! of a node needs only the crate [`eddy_bench`], whose front page has a complete example.
//!
//! # Extend it
//!
//! [`Workbench`] is the whole program with workloads and faults of your own. The guide
//! `docs/your-own-workload.md` builds one.
//!
//! | to add | implement or use | |---|---| | a workload: its operations, client and checker | [`workload::Workload`] |
//! | operations over time | [`generator::Generator`] and its combinators | | a checker | [`check`], with parts for
//! sets, counters, logs, transactions and linearizability | | a fault | [`nemesis::Fault`], with the built-in network
//! faults in [`net::Faults`] | | a chart on the page of a run | [`chart::Chart`] |
//!
//! # How a run works
//!
//! A workload's [`generator`] decides which operation a client performs next. The client turns it into a message, the
//! [`net`] may delay or drop the message, and the node replies. Invocations and completions form the [`history`], which
//! the [`check`] module verifies. Values in histories and results are [`edn`], as in Maelstrom's files.

#![deny(clippy::print_stderr)]

/// Includes files as (name, content) pairs. For example, `"assets/player": "clock.js" "keys.js";` includes two files
/// from that directory, relative to the source file.
macro_rules! files {
    ($($directory:literal: $($name:literal)+;)+) => {
        [$($(($name, include_str!(concat!($directory, "/", $name)))),+),+]
    };
}

mod cli;
mod exit;
mod harness;
mod http;
mod live;
mod programs;
mod report;
mod results;
mod run;
mod spec;
mod suite;
mod table;
mod views;
mod workbench;

#[doc(hidden)]
pub mod internal;

pub use eddy_bench::{
    Test, chart, check, edn, generator, history, nemesis, net, seed, service, simulation, steering,
    workload,
};
pub use live::play;
pub use report::write_report;
pub use workbench::Workbench;

/// The version of Eddy, with the commit it was built from if that is known.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), env!("EDDY_COMMIT"));
