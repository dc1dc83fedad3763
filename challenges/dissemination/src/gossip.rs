//! The protocol's only message type.

use serde::{Deserialize, Serialize};

use crate::delta::Interval;
use crate::log::Run;
use crate::vector::Vector;

/// A message from one node to another. Embed it in a node's requests as `Gossip(Gossip<T>)`, in an
/// enum that is tagged with `type` and renamed to snake case.
///
/// A node keeps one log of items per origin (publishing node), and numbers the changes to its logs as *versions*. A
/// message with a header (the `head` field) covers every change in an interval of versions, so the receiver can detect
/// missing items immediately. The sender therefore does not need to remember individual messages to repair a loss.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip<T> {
    /// The items that this message carries, grouped by origin.
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub(crate) news: Vec<Run<T>>,
    /// The header, with the state of the sender and of the link. It is omitted when items bypass the star topology, in
    /// which a hub relays all items. Such items go from their origin to all nodes or, in a cluster with several groups
    /// of nodes, from one group's hub to all other hubs.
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
    /// The versions of the sender's logs that this message covers, or `None` if it does not describe the logs.
    /// Every item that the sender added in this interval is in `news`, is listed in `have`, or came from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) versions: Option<Interval>,
    /// Items that the sender holds but does not include in this message.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) have: Vector,
    /// The latest version of the receiver's logs that the sender holds in full.
    pub(crate) seen: u64,
    /// The reply that the sender expects.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) wants: ExpectedReply,
    /// The sender's current hub (the center of its star), which may be the sender itself.
    pub(crate) hub: usize,
    /// How long the oldest item in this message waited at the sender, in milliseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) waited: u64,
    /// The sender's incarnation number, which changes every time the node restarts.
    pub(crate) incarnation: u32,
    /// The receiver's incarnation number, as known to the sender. Both `seen` and `echo` refer to this incarnation. It
    /// is `None` if the sender has not heard from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) peer: Option<u32>,
    /// The send timestamp, in milliseconds since the sender started.
    pub(crate) at: u64,
    /// The latest timestamp that the sender got from the receiver, and the milliseconds since it arrived. It is `None`
    /// if the sender has not heard from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) echo: Option<(u64, u64)>,
    /// The time until the sender's next round (its periodic batch) in milliseconds, if the sender announces one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<u64>,
    /// How long before each round the sender, a group's hub, sends its group's items to the other hubs, in
    /// milliseconds. Items must reach the sender by then.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) lead: u64,
    /// The hubs of every group that has failed over, meaning that a node other than its first acts as a hub. Only hubs
    /// that use the sender as their own hub are listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hubs: Vec<usize>,
}

/// The kind of reply that the sender of a message expects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ExpectedReply {
    #[default]
    Nothing,
    /// A confirmation, which can be piggybacked on a later message.
    Confirmation,
    /// An immediate answer with every item that the requesting node is missing.
    Answer,
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}
