//! Histories, and the checkers that turn a history into a verdict.
//!
//! This crate contains what Eddy's workloads need. The crate `eddy-judge` re-exports it, adds the models of
//! `eddy check`, and has an introduction. The examples here use that crate's name.

pub mod chart;
pub mod check;
pub mod edn;
pub mod history;
pub mod notation;
pub mod reader;
