//! Helpers that the tests of several packages share.

pub mod attack;
pub mod book_module;
pub mod conditions;
pub mod controlled_node;
pub mod outages;
pub mod search;
