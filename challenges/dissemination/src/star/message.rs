//! The only message between the nodes of a star, like the lesson's `Batch`. Each layer owns a few fields of its header.

use serde::{Deserialize, Serialize};

use crate::logs::{Run, Vector};

/// A message from one node to another.
#[derive(Clone, Debug)]
pub(crate) struct Message<T> {
    /// The values that the message carries.
    pub(crate) runs: Vec<Run<T>>,
    pub(crate) head: Header,
}

/// Everything in a message except its values. All times are in milliseconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Header {
    // Deltas
    /// The sender's versions that the message covers, from the first (exclusive) to the second (inclusive). Every value
    /// that the sender added in this interval is carried in `runs`, is listed in `have`, or came from the receiver.
    pub(crate) versions: Option<(u64, u64)>,
    /// The values that the sender holds but does not carry in this message.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) have: Vector,
    /// The cumulative acknowledgement: the sender holds everything that the receiver had at this version.
    #[serde(rename = "seen")]
    pub(crate) ack: u64,
    /// The values that the sender has received but [cannot use yet](crate::reassembly). An answer continues after them.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) waiting: Vector,

    // Link
    /// The time since the sender started. It is unique on a link, so it also identifies the message.
    pub(crate) at: u64,
    /// Acknowledges one message: the latest `at` that the sender has received, and the time since it arrived.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) echo: Option<(u64, u64)>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) wants: Wants,

    // Rounds
    /// The sender's schedule, if it has a reliable one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) schedule: Option<Schedule>,
    /// How soon the receiver should pass the values on, or `None` if its next scheduled round is soon enough.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) due_in: Option<u64>,

    // Failover
    /// The sender's hub, which may be the sender itself.
    pub(crate) hub: usize,
    /// A node that the sender cannot reach, and that the receiver should probe in its place.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) check: Option<usize>,

    // Restarts
    /// The sender's incarnation.
    #[serde(rename = "incarnation")]
    pub(crate) from: u32,
    /// The incarnation of the receiver that the sender last heard from, if any.
    #[serde(rename = "peer", skip_serializing_if = "Option::is_none")]
    pub(crate) to: Option<u32>,
}

/// The reply that the sender of a message expects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wants {
    #[default]
    Nothing,
    /// An acknowledgement, which may wait for a message that is sent anyway.
    Ack,
    /// An immediate reply with all values that the sender lacks. A message that wants an answer is a *probe*.
    Answer,
}

/// What a hub announces about its next round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule {
    /// The time until the round departs.
    pub(crate) next: u64,
    /// How much later than usual a message may arrive.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) jitter: u64,
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}
