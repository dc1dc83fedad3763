//! Helpers that the tests of several packages share.

pub mod attack;
pub mod book_module;
#[doc(hidden)]
pub mod claims;
pub mod conditions;
#[doc(hidden)]
pub mod contract;
pub mod controlled_node;
pub mod markdown;
#[doc(hidden)]
#[deprecated(note = "use `recovery`")]
pub mod outages;
pub mod recovery;
pub mod search;
#[doc(hidden)]
pub mod seeds;
