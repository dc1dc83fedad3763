//! Helpers that the tests of several packages share.

pub mod attack;
pub mod book_module;
#[allow(
    missing_docs,
    reason = "most functions here are tests, whose names say what they check"
)]
pub mod claims;
pub mod conditions;
pub mod contract;
#[allow(
    missing_docs,
    reason = "most functions here are tests, whose names say what they check"
)]
pub mod durability;
pub mod markdown;
pub mod recovery;
pub mod search;
pub mod seeds;
