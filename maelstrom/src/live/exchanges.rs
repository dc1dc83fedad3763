//! The latest requests that users have sent to nodes, with their replies.

use std::collections::VecDeque;

use eddy_harness::tools::text::shortened;
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::MAX_TEXT_CHARS;
use crate::net::body_text;

/// The number of requests that the page lists.
const MAX_EXCHANGES: usize = 6;

#[derive(Default)]
pub(super) struct Exchanges {
    latest: VecDeque<Exchange>,
    next_id: u64,
}

#[derive(Serialize)]
struct Exchange {
    #[serde(skip)]
    id: u64,
    node: String,
    /// The request's body as JSON text, which may be cut off.
    text: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    reply: Option<String>,
}

impl Exchanges {
    /// Adds a request, and returns its ID.
    pub(super) fn begin(&mut self, node: &str, body: &Json) -> u64 {
        self.next_id += 1;
        self.latest.push_back(Exchange {
            id: self.next_id,
            node: node.to_owned(),
            text: shortened(&body_text(body), MAX_TEXT_CHARS),
            reply: None,
        });
        self.next_id
    }

    /// Records the reply to a request, or the error if there was none in time.
    pub(super) fn complete(&mut self, id: u64, reply: &Json) {
        if let Some(exchange) = self.latest.iter_mut().find(|exchange| exchange.id == id) {
            exchange.reply = Some(shortened(&body_text(reply), MAX_TEXT_CHARS));
        }
        // Trimming in `begin` would let a request that is then refused displace one that has run.
        self.latest
            .drain(..self.latest.len().saturating_sub(MAX_EXCHANGES));
    }

    /// Removes a request that did not run.
    pub(super) fn cancel(&mut self, id: u64) {
        self.latest.retain(|exchange| exchange.id != id);
    }

    pub(super) fn to_json(&self) -> Json {
        let first = self.latest.len().saturating_sub(MAX_EXCHANGES);
        json!(Vec::from_iter(self.latest.range(first..)))
    }
}
