//! The protocol's only message type.

use serde::{Deserialize, Serialize};

use crate::delta::Interval;
use crate::log::Run;
use crate::vector::Vector;

/// A message from one node to another. Embed it in a node's requests as `Gossip(Gossip<T>)`, in an
/// enum that is tagged with `type` and renamed to snake case.
///
/// A message with a head covers every change to the sender's logs in an interval of versions, so the receiver can
/// detect missing items immediately. The sender therefore does not need to remember individual messages to repair a
/// loss.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip<T> {
    /// The items, by origin.
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub(crate) news: Vec<Run<T>>,
    /// The state of the sender and of the link. It is omitted when items are sent directly, either from their origin to
    /// all nodes or from their group's hub to all other hubs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) head: Option<Head>,
}

#[cfg(test)]
impl<T> Gossip<T> {
    /// Returns the number of items.
    pub(crate) fn len(&self) -> usize {
        self.news.iter().map(|run| run.items.len()).sum()
    }
}

/// The part of a message that keeps a link reliable.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Head {
    /// The versions of the sender's logs that this message covers, or `None` if it does not describe the logs.
    /// Everything that the sender gained in this interval is in `news`, is listed in `have`, or came from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) versions: Option<Interval>,
    /// Items that the sender holds and that this message does not carry.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) have: Vector,
    /// The latest version of the receiver's logs that the sender holds in full.
    pub(crate) seen: u64,
    /// What the sender expects in return.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) wants: Wants,
    /// The hub that the sender follows; the sender itself if it is a hub.
    pub(crate) hub: usize,
    /// The milliseconds that the oldest item of this message has waited at the sender.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) waited: u64,
    /// The incarnation of the sender, which distinguishes a restarted node from its predecessor.
    pub(crate) incarnation: u32,
    /// The incarnation of the receiver that `seen` and `echo` refer to; `None` if the sender has
    /// heard nothing from the receiver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) peer: Option<u32>,
    /// The send timestamp, in milliseconds since the sender started.
    pub(crate) at: u64,
    /// The latest timestamp that the sender got from the receiver, and the milliseconds since it arrived.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) echo: Option<(u64, u64)>,
    /// The milliseconds until the sender's next round is sent, if one is announced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<u64>,
    /// How many milliseconds before a round the sender, as a group's hub, sends the group's items to other hubs. Items
    /// must reach the sender before then.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) lead: u64,
    /// The hubs that follow the sender, but only for groups in which a node other than the first acts as a hub.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hubs: Vec<usize>,
}

/// What the sender of a message expects in return.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wants {
    #[default]
    Nothing,
    /// A confirmation, which can be piggybacked on a later message.
    Confirmation,
    /// An immediate answer that contains everything the sender lacks.
    Answer,
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}
