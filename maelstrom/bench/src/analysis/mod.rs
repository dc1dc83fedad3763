//! Analysis of a recorded run: explanations, traffic, pictures and the player's data.

pub mod drawing;
pub mod explanation;
pub mod recording;
pub mod traffic;
pub(crate) mod values;
