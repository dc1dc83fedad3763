//! The default solution. Echo has no fault to survive, so it differs from `simple.rs` only in speed.
//!
//! [`Request`] has no serde tag. The `glomers` runtime then picks the variant itself, and serde does not copy the
//! fields before it parses them. Other runtimes need the tag.

use glomers::prelude::*;

use crate::simple::Reply;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks the node to send a value back.
    Echo {
        /// Any JSON value.
        echo: Value,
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
