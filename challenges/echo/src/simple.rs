//! The echo challenge in one file: an enum of requests, an enum of replies, and a handler.
//!
//! The `glomers` runtime does the rest. It parses each input line, answers `init`, and sends each reply to the right
//! client. The node has no state, so it tolerates partitions, pauses, crashes, and lost, duplicated or reordered messages.

use glomers::prelude::*;

/// A request from a client.
#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Asks the node to send a value back.
    Echo {
        /// Any JSON value.
        echo: Value,
    },
}

/// A reply to a client.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Reply {
    /// The reply to `echo`.
    EchoOk {
        /// The value that the client sent.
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
