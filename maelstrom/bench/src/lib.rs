//! A harness for testing distributed systems from Rust. It sends requests to the nodes, injects faults, and checks the
//! history that the clients observed.
//!
//! The following is a complete test of a node built on `glomers`. It runs with ten seeds. Each run simulates three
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
//!
//! This crate combines two crates: `eddy-harness`, and [`check::models`] of `eddy-judge`. A test that does not use
//! those models compiles less code if it depends on `eddy-harness`, whose modules have the same names.

pub use eddy_harness::*;

/// The checkers, and the analysis of a whole run.
pub mod check {
    pub use eddy_harness::check::*;
    #[doc(inline)]
    pub use eddy_judge::check::models;
}
