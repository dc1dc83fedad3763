//! The lesson's first step: a node that does not use the `glomers` runtime.

pub mod step1_by_hand;
