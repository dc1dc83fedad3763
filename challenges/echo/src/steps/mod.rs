//! The lesson's first step, a node that does not use the runtime.

pub mod by_hand;
