//! A harness for testing distributed systems from Rust. It sends requests to the nodes, injects faults, and checks the
//! history that the clients observed.
//!
//! The following is a complete test of a node built on [`glomers`]. It runs with ten seeds. Each run simulates three
//! nodes for ten seconds of virtual time, and injects network partitions:
//!
//! ```
//! use eddy_bench::nemesis::{Fault, Partition};
//! use eddy_bench::simulation::{for_seeds, secs};
//! use eddy_bench::{Test, workload};
//! use glomers::prelude::*;
//!
//! #[derive(Deserialize)]
//! #[serde(rename_all = "snake_case")]
//! enum Request {
//!     Echo { echo: Value },
//! }
//!
//! #[derive(Serialize)]
//! #[serde(tag = "type", rename_all = "snake_case")]
//! enum Reply {
//!     EchoOk { echo: Value },
//! }
//!
//! struct Echo;
//!
//! impl Node for Echo {
//!     type Request = Request;
//!     type Reply = Reply;
//!
//!     async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
//!         Ok(Reply::EchoOk { echo })
//!     }
//! }
//!
//! for_seeds(10, |seed| {
//!     Test::new(workload::Echo)
//!         .seed(seed)
//!         .nodes(3, |_: &Context| Echo)
//!         .nemesis(Partition::any().every(secs(3)))
//!         .run()
//!         .expect("the test options are valid")
//!         .assert_valid();
//! });
//! ```
//!
//! When a test fails, it prints the anomaly, a minimized run that reproduces the anomaly, and a command that replays
//! the failing seed.
//!
//! # Where to start
//!
//! | Goal | API |
//! |---|---|
//! | test a Rust node in virtual time, or any program in real time | [`Test`] |
//! | run many seeds on all cores | [`simulation::for_seeds`] |
//! | read a run's verdict, history and metrics | [`simulation::Run`] |
//! | let each seed choose the cluster, the load and the faults | [`simulation::Swarm`] |
//! | try every order of events in a small cluster | [`simulation::explore`] |
//! | choose a workload, or write one | [`workload`], [`generator`] and [`check`] |
//! | choose a fault, or write one | [`nemesis`] and [`net`] |
//!
//! The `eddy` crate adds a command-line interface and HTML reports. It also re-exports this crate's modules under the
//! same names. To test a node, you need only this crate.

#![deny(clippy::print_stderr)]

// The modules are grouped in layers, from lowest to highest. A module imports nothing from a higher layer, and
// `tests/bench/layers.rs` enforces this rule.

// Small tools that know nothing about clusters or runs.
mod clock;
mod decisions;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod names;
mod panics;
#[doc(hidden)]
pub mod progress;
pub mod seed;
#[doc(hidden)]
pub mod skip;
#[doc(hidden)]
pub mod stderr;
#[doc(hidden)]
pub mod svg;
#[doc(hidden)]
pub mod terminal;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod time_limit;

// The cluster under test.
pub mod generator;
#[doc(hidden)]
pub mod host;
pub mod nemesis;
pub mod net;
pub mod service;
pub mod steering;
#[doc(hidden)]
pub mod trace;

// One run.
pub mod audits;
pub mod check;
#[doc(hidden)]
pub mod metrics;
pub mod observer;
pub mod phases;
mod runner;
#[doc(hidden)]
pub mod store;
pub mod warning;
pub mod workload;

// The analysis of a recorded run.
#[doc(hidden)]
pub mod drawing;
#[doc(hidden)]
pub mod explanation;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod traffic;
mod values;

// The search for failures across many runs.
pub mod simulation;

mod compat;

#[cfg(unix)]
pub use simulation::Test;

pub use eddy_judge::{chart, edn, history};
