//! The messages between nodes, and their JSON form. All times in them are in milliseconds.

use serde::{Deserialize, Serialize};

use crate::logs::{Origin, Run, Vector};

/// A message from one node to another. To receive it, add the variant `Gossip(Gossip<T>)` to the node's request enum.
/// Serde must tag that enum with a `type` field and write the variant names in snake case.
///
/// The format is internal and may change, so all nodes of a cluster must run the same build.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip<T> {
    #[serde(
        rename = "news",
        default = "Vec::new",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub(crate) runs: Vec<Run<T>>,
    /// Set on a message between a hub and its leaf. The box keeps the request enum of a node small.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) batch: Option<Box<Batch>>,
    /// Set on a message with which two nodes compare their logs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sync: Option<Box<Sync>>,
}

/// The header of a message of the [star](crate::star).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Batch {
    /// The message's number on its link, counted from 1.
    pub(crate) seq: u64,
    /// The time since the sender started.
    pub(crate) at: u64,
    /// Acknowledges a batch: the last `at` that the sender has received, and the time since it arrived.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) echo: Option<(u64, u64)>,
    /// Whether the sender waits for an echo of this batch.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) ack: bool,
    /// New values that the sender holds, but that this message does not carry.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) have: Vector,
    /// Whether the hub has stopped its rounds. Any other round promises that one more will follow.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) idle: bool,
    /// The time until the hub's next round, if the leaf should hold its values for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<u64>,
}

/// The header of a message of [`crate::repair`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sync {
    /// All values that the sender holds. A ping and its answer leave this out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) holds: Option<Vector>,
    /// The values that the sender has received but [cannot use yet](crate::reassembly). A transfer continues after them.
    #[serde(default, skip_serializing_if = "Vector::is_empty")]
    pub(crate) waiting: Vector,
    /// Between a hub and its leaf, the number of the sender's last batch.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) seq: u64,
    /// The time since the sender started, if it wants an answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ask: Option<u64>,
    /// The `ask` that this message answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) answer: Option<u64>,
    /// Whether the sender of an answer is in touch with its hub, as far as it knows.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) served: bool,
    /// The leaves that the sender cannot reach, and that the receiver should ask in its place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unreached: Vec<usize>,
}

fn is_default<V: Default + PartialEq>(value: &V) -> bool {
    *value == V::default()
}

/// Messages, each with the index of its receiver.
pub(crate) type Outbox<T> = Vec<(usize, Gossip<T>)>;

impl<T> Gossip<T> {
    /// Returns a message that has only values.
    pub(crate) fn of(runs: Vec<Run<T>>) -> Self {
        Self {
            runs,
            batch: None,
            sync: None,
        }
    }

    pub(crate) fn with_batch(self, batch: Batch) -> Self {
        let batch = Some(Box::new(batch));
        Self { batch, ..self }
    }

    pub(crate) fn with_sync(self, sync: Sync) -> Self {
        let sync = Some(Box::new(sync));
        Self { sync, ..self }
    }

    /// Returns how far the values that this message carries reach in each log.
    pub(crate) fn carried(&self) -> Vector {
        let mut carried = Vector::default();
        for run in &self.runs {
            carried.raise(run.origin, run.upto);
        }
        carried
    }

    /// Returns the highest value number that the sender holds of an origin, if this message reveals it.
    pub(crate) fn log_end(&self, origin: Origin) -> Option<u64> {
        match self.runs.iter().find(|run| run.origin == origin) {
            Some(run) => Some(run.log_end),
            None => Some(self.sync.as_ref()?.holds.as_ref()?.get(origin)),
        }
    }
}
