//! Analyzes a recorded run: explains anomalies, measures traffic, draws pictures and prepares data for replaying the
//! run in a browser.

pub mod drawing;
pub mod explanation;
pub mod recording;
pub mod traffic;
pub(crate) mod values;
