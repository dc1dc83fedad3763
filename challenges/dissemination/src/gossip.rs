//! The JSON form of the messages between nodes.

use serde::{Deserialize, Serialize};

use crate::logs::{Item, Logs, Origin, Run, Vector};
use crate::star::delta::MAX_VALUES;
use crate::star::message::{Header, Message};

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
    /// The header of a star's message, or `None` if the message bypasses the star. The box keeps the request enum of a
    /// node small.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) head: Option<Box<Header>>,
    /// Set only on messages between the groups of a large cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) between: Option<BetweenGroups>,
    /// Set only on the messages with which two nodes compare their logs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) anti_entropy: Option<Step>,
}

/// The three messages of [`crate::anti_entropy`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Step {
    /// The sender holds these values.
    Offer(Vector),
    /// The sender holds these values, and asks for all others.
    Request(Vector),
    /// The message carries requested values.
    Repair,
}

/// The kinds of message between groups. See [`crate::scale`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum BetweenGroups {
    /// A message of the star of hubs. The root lists the hubs of the groups that have failed over.
    Hubs(Vec<usize>),
    /// The sender is not a hub. The incarnation is the one that the receiver has addressed.
    NotAHub(Option<u32>),
}

impl<T> Gossip<T> {
    /// Returns a message that has only values.
    pub(crate) fn of(runs: Vec<Run<T>>) -> Self {
        Self {
            runs,
            head: None,
            between: None,
            anti_entropy: None,
        }
    }
}

impl<T> From<Message<T>> for Gossip<T> {
    fn from(message: Message<T>) -> Self {
        Self {
            head: Some(Box::new(message.head)),
            ..Self::of(message.runs)
        }
    }
}

impl<T> From<Step> for Gossip<T> {
    fn from(step: Step) -> Self {
        Self {
            anti_entropy: Some(step),
            ..Self::of(Vec::new())
        }
    }
}

impl<T: Item> Gossip<T> {
    pub(crate) fn into_message(self) -> Option<Message<T>> {
        Some(Message {
            runs: self.runs,
            head: *self.head?,
        })
    }

    /// Returns the highest value number that the sender holds of an origin, if this message reveals it.
    pub(crate) fn log_end(&self, origin: Origin) -> Option<u64> {
        match self.runs.iter().find(|run| run.origin == origin) {
            Some(run) => Some(run.log_end),
            None => Some(self.head.as_ref()?.have.get(origin)).filter(|&end| end > 0),
        }
    }

    /// Returns messages without a header, which carry the values that the selected origins have added since `version`.
    pub(crate) fn bypassing(
        logs: &Logs<T>,
        version: u64,
        is_selected: impl Fn(Origin) -> bool,
    ) -> Vec<Self> {
        let starts = logs
            .changed_since(version)
            .filter(|&origin| is_selected(origin))
            .map(|origin| (origin, logs.highest_value_number_at(origin, version)));
        Self::carrying(logs, starts)
    }

    /// Returns messages without a header, which carry the values of each origin in `starts` after the given number.
    pub(crate) fn carrying(
        logs: &Logs<T>,
        starts: impl Iterator<Item = (Origin, u64)>,
    ) -> Vec<Self> {
        let mut messages: Vec<Self> = Vec::new();
        let mut capacity = 0;
        for (origin, mut after) in starts {
            while let Some(run) = logs.read_run(origin, after, MAX_VALUES) {
                after = run.upto;
                match messages.last_mut() {
                    Some(message) if run.values.len() <= capacity => {
                        capacity -= run.values.len();
                        message.runs.push(run);
                    }
                    _ => {
                        capacity = MAX_VALUES - run.values.len();
                        messages.push(Self::of(vec![run]));
                    }
                }
            }
        }
        messages
    }
}
