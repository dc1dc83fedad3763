//! The gossip protocol's only message type.
//!
//! The protocol spreads *items* (published values) to all nodes. The nodes form a star, and the node at its center, the
//! *hub*, relays the items in periodic batches called *rounds*. A large cluster is divided into *groups*, and each
//! group has its own hub. The hubs in turn form a star around the *root* hub.

use serde::{Deserialize, Serialize};

use crate::delta::Interval;
use crate::log::Run;
use crate::vector::Vector;

/// A message from one node to another. To receive it, add the variant `Gossip(Gossip<T>)` to the node's request enum.
/// Serde must tag that enum with a `type` field and write the variant names in snake case.
///
/// A node keeps one log of items per *origin* (the node that published the items). Each change to a node's logs gets
/// the next *version* number. A message's header (`head`) states which interval of versions the message covers. The
/// receiver can therefore detect missing items immediately, and the sender does not have to remember individual
/// messages in order to repair a loss.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip<T> {
    /// The items that this message carries. Each `Run` is a segment of one origin's log.
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub(crate) news: Vec<Run<T>>,
    /// The header, or `None` if the items bypass the hub that would normally relay them. That happens when an origin
    /// sends directly to all nodes, or when a group's hub sends directly to all other hubs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) head: Option<Header>,
}

#[cfg(test)]
impl<T> Gossip<T> {
    /// Returns the number of items.
    pub(crate) fn item_count(&self) -> usize {
        self.news.iter().map(|run| run.items.len()).sum()
    }
}

/// The header of a message. It carries the state for loss detection, acknowledgement and timing.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Header {
    /// The interval of the sender's versions that this message covers, if any. Every item that the sender added in this
    /// interval is in `news`, is listed in `have`, or came from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) versions: Option<Interval>,
    /// A version vector of the items that the sender holds but does not include in this message.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) have: Vector,
    /// An acknowledgement: the sender holds everything in the receiver's logs up to this version.
    pub(crate) seen: u64,
    /// The reply that the sender expects.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) wants: ExpectedReply,
    /// The node index of the sender's current hub, which may be the sender itself.
    pub(crate) hub: usize,
    /// How long the oldest item in this message waited at the sender, in milliseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) waited: u64,
    /// The sender's incarnation number, which changes every time the node restarts.
    pub(crate) incarnation: u32,
    /// The receiver's last known incarnation number, or `None` if the sender has not heard from the receiver. Both
    /// `seen` and `echo` refer to this incarnation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) peer: Option<u32>,
    /// The send timestamp, in milliseconds since the sender started.
    pub(crate) at: u64,
    /// A pair for measuring the round-trip time: the latest timestamp (`at`) that the sender got from the receiver, and
    /// the milliseconds since that timestamp arrived. This field is `None` if the sender has not heard from the
    /// receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) echo: Option<(u64, u64)>,
    /// The number of milliseconds until the sender's next round, or `None` if the sender announces no schedule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<u64>,
    /// The lead time, in milliseconds. A group's items must reach its hub at least this long before each round, because
    /// that is when the hub sends them to the other hubs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) lead: u64,
    /// The current hubs of the groups that have failed over. A group's hub is normally its first node, and the group
    /// has *failed over* if another node acts as the hub. Only the root sends this list. Hubs that follow a different
    /// root are omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hubs: Vec<usize>,
    /// A node that the sender cannot reach, and that the receiver should probe in its place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) check: Option<usize>,
}

/// The kind of reply that the sender of a message expects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ExpectedReply {
    #[default]
    Nothing,
    /// An acknowledgement, which can be piggybacked on a later message.
    Confirmation,
    /// An immediate reply with all the items that the requester is missing.
    Answer,
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}
