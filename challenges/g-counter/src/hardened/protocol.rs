//! The client protocol of the hardened solution.

use glomers::prelude::*;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Adds to the counter.
    Add {
        /// The amount to add, which is never negative.
        delta: u64,
    },
    /// Asks for the value of the counter.
    Read,
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// Acknowledges an `add`.
    AddOk {},
    /// Replies to a `read`.
    ReadOk {
        /// The sum of all adds.
        value: u128,
    },
}
