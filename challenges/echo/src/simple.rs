//! Echo in one file: an enum of requests, an enum of replies, and a handler.
//!
//! The runtime does the rest. It parses each line, answers `init`, and addresses the reply. The node
//! has no state, so a crash loses nothing.

use glomers::prelude::*;

/// A request from a client.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for the same value in the reply.
    Echo {
        /// Any JSON.
        echo: Value,
    },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `echo`.
    EchoOk {
        /// The value of the request.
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

fn main() -> std::process::ExitCode {
    run(|_| Echo)
}
