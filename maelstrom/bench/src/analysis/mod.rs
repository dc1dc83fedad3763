//! Analyzes a finished test run. The submodules explain anomalies, measure message traffic, draw diagrams, and prepare
//! the data that a browser needs to replay the run.

pub mod drawing;
pub mod explanation;
pub mod recording;
pub mod traffic;
pub(crate) mod values;
