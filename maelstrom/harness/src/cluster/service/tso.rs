//! `lin-tso`: a timestamp oracle.

use serde_json::{Value as Json, json};

use super::Service;
use crate::tools::seed::ChaCha8Rng;

/// A timestamp oracle that answers requests with consecutive integers, starting at 0.
#[derive(Clone, Debug, Default)]
pub(super) struct LinTso {
    next_timestamp: u64,
}

impl Service for LinTso {
    fn handle(&mut self, _: &str, body: &Json, _: &mut ChaCha8Rng) -> Option<Json> {
        if body.get("type").and_then(Json::as_str) != Some("ts") {
            return None;
        }
        let ts = self.next_timestamp;
        self.next_timestamp += 1;
        Some(json!({ "type": "ts_ok", "ts": ts }))
    }
}
