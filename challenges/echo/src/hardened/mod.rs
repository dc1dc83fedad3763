//! The default solution. Echo has no fault to survive, so it differs from `simple.rs` only in how it parses a request.
//!
//! It keeps the client's value as text, whereas a `Value` would round a number that is too long for 64 bits. That needs
//! a [`Request`] without a serde tag. The `glomers` runtime then picks the variant itself, which is also faster, because
//! serde does not copy the fields before it parses them. Other runtimes need the tag.

use glomers::prelude::*;
use serde_json::value::RawValue;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks the node to send a value back.
    Echo {
        /// Any JSON value.
        echo: Box<RawValue>,
    },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `echo`.
    EchoOk {
        /// The text that the client sent.
        echo: Box<RawValue>,
    },
}

/// A node without state.
pub struct Echo;

impl Node for Echo {
    type Request = Request;
    type Reply = Reply;

    async fn handle(&self, Request::Echo { echo }: Request, _: &Context) -> Result<Reply> {
        Ok(Reply::EchoOk { echo })
    }
}
