//! The analysis of a recorded run: how it ended, and why. Start with [`run`].

pub(crate) mod breach;
pub mod ending;
pub mod explanation;
pub mod inquiry;
pub mod maelstrom_run;
pub mod run;
pub mod values;
