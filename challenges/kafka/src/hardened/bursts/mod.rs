//! Keeps a burst of data from looking like a failure. Acknowledgements queue behind data, so a node that sends more than
//! a link carries would be replaced as too slow.
//!
//! A [`window`] limits what one shard has in flight to a peer, and [`congestion`] limits what all shards have on the link.
//! This file splits a large message into *parts*, so that it obeys those limits too. Each part is a request and an entry
//! of its own. A node's requests are committed in order and exactly once, so parts need no further protocol.

pub(crate) mod congestion;
pub(crate) mod window;

use glomers::ExactJson;

use crate::hardened::shard::journal::{Journal, Payload};

/// The most bytes of a message that one entry holds. A link accepts one entry beyond its congestion limit, so larger
/// parts would defeat that limit. Smaller ones would make polls join more messages.
const MAX_PART_BYTES: usize = congestion::MIN_LIMIT;

/// Roughly how many bytes an entry takes in a batch besides its key and its message.
const ENTRY_OVERHEAD_BYTES: usize = 24;

impl Payload {
    /// Returns the parts of a large message, and the payload that follows them. Any other payload has no parts.
    pub(crate) fn split(self) -> (Vec<Self>, Self) {
        let text = match &self {
            Self::Msg(msg) => msg.as_str(),
            _ => "",
        };
        if text.len() <= MAX_PART_BYTES {
            return (Vec::new(), self);
        }
        let mut parts = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let (part, after) = (1..=MAX_PART_BYTES)
                .rev()
                .find_map(|len| rest.split_at_checked(len.min(rest.len())))
                .expect("a character is shorter than a part");
            parts.push(Self::Part(part.to_owned()));
            rest = after;
        }
        let part_count = parts.len();
        (parts, Self::Joined { part_count })
    }

    /// Returns roughly how many bytes this payload and its key take in a batch.
    pub(crate) fn size_with(&self, key: &str) -> usize {
        let payload_bytes = match self {
            Self::Msg(msg) => msg.as_str().len(),
            Self::Part(text) => text.len(),
            Self::Consumed(_) | Self::Joined { .. } | Self::Barrier => size_of::<u64>(),
        };
        ENTRY_OVERHEAD_BYTES + key.len() + payload_bytes
    }
}

impl Journal {
    /// Returns the large message whose last entry is at `position`.
    pub(crate) fn join_parts(&self, position: usize, part_count: usize) -> ExactJson {
        let origin = self.entry(position).origin;
        let mut parts: Vec<&str> = self
            .entries(0..position)
            .iter()
            .rev()
            .filter_map(|entry| match &entry.payload {
                Payload::Part(text) if entry.origin == origin => Some(text.as_str()),
                _ => None,
            })
            .take(part_count)
            .collect();
        parts.reverse();
        serde_json::from_str(&parts.concat()).expect("the parts are the JSON text of a message")
    }
}
