//! The messages about committed offsets.
//!
//! A node *lists* an offset when it returns the offset in a reply to `list_committed_offsets`. Maelstrom's client
//! discards the listed offsets, so they are missing from the history. The audits therefore read them from the network.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(super) enum Message {
    CommitOffsets {
        offsets: BTreeMap<String, i64>,
        msg_id: u64,
    },
    CommitOffsetsOk {
        in_reply_to: u64,
    },
    ListCommittedOffsets {
        keys: Vec<String>,
        msg_id: u64,
    },
    ListCommittedOffsetsOk {
        offsets: BTreeMap<String, i64>,
        in_reply_to: u64,
    },
}

impl Message {
    /// Returns `None` if the message is malformed or not about committed offsets.
    pub(super) fn parse(body: &str) -> Option<Message> {
        static OFFSETS: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("_offsets"));
        // A substring search rules out most other messages without parsing them.
        let mentions_offsets = OFFSETS.find(body.as_bytes()).is_some();
        if !mentions_offsets {
            return None;
        }
        serde_json::from_str(body).ok()
    }
}
