//! Steering lets a user control a run while it is in progress. The commands are entered interactively, or read from a
//! file called a *schedule*.
//!
//! A steered run uses the same runner, network and checker as any other run, but its nemesis and generator also accept
//! [`Command`]s. Each executed command is recorded as one line of a schedule. The field `at` is the command's time, in
//! seconds since the start of the history:
//!
//! ```text
//! {"at":3.2,"do":"kill","node":"n3"}
//! {"at":4.75,"do":"cut","groups":[["n0","n1"],["n2"]]}
//! {"at":9,"do":"stop"}
//! ```
//!
//! A [`Schedule`] replays an interactive session by issuing the same commands at the same times.
//!
//! In this module, a *server* is a node or a built-in service such as `lin-kv`.

mod additions;
mod schedule;
mod source;
mod syntax;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::cluster::service;
use crate::tools::limits::MILLISECONDS;

pub use additions::{Additions, SteeringReport};
pub use schedule::{Schedule, ScheduledCommand};
pub use source::{InteractiveSteering, IssuedCommand, Response, Steering};

/// If a manual request is not one of the workload's operations, the history records it under this function name (`:f`).
pub(crate) const MANUAL_REQUEST_FUNCTION: &str = "request";

/// A command that acts on a running cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Command {
    /// Sends a request to a node. The request is also recorded in the history if it is one of the workload's
    /// operations.
    Request {
        /// The node.
        node: String,
        /// The body, without `msg_id`.
        body: Json,
    },
    /// Kills a node immediately. The node loses its memory.
    Kill {
        /// The node.
        node: String,
    },
    /// Restarts a killed node.
    Restart {
        /// The node.
        node: String,
    },
    /// Pauses a node. The node keeps its memory.
    Pause {
        /// The node.
        node: String,
    },
    /// Resumes a paused node.
    Resume {
        /// The node.
        node: String,
    },
    /// Partitions the network by cutting the links between groups of nodes. Earlier cuts stay in effect. Nodes that are
    /// in no group are unaffected.
    Cut {
        /// The groups.
        groups: Vec<Vec<String>>,
        /// If true, only messages from the first group to the other groups are dropped.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        one_way: bool,
    },
    /// Drops random messages between nodes.
    Lose {
        /// The probability that a message is dropped, from 0 to 1.
        share: f64,
    },
    /// Duplicates random messages between nodes.
    Duplicate {
        /// The probability that a message is duplicated, from 0 to 1.
        share: f64,
    },
    /// Delays random messages between nodes, so that later messages overtake them.
    Delay {
        /// The probability that a message is delayed, from 0 to 1.
        share: f64,
        /// The maximum delay, in milliseconds.
        up_to_ms: u64,
    },
    /// Ends all network faults. Killed or paused nodes are unaffected.
    Heal,
    /// Holds back a server-to-server message until a later command delivers it.
    Hold {
        /// The message.
        message: MessageName,
    },
    /// Drops a server-to-server message.
    Drop {
        /// The message.
        message: MessageName,
    },
    /// Delivers a server-to-server message immediately.
    Deliver {
        /// The message.
        message: MessageName,
    },
    /// States the type of a server-to-server message. If the message has another type or is never sent, the schedule no
    /// longer matches the run.
    Expect {
        /// The message.
        message: MessageName,
        /// The `type` in its body.
        #[serde(rename = "type")]
        kind: String,
    },
    /// Slows down or freezes time for the network, the clients and the workload's generator. Nodes that run as real
    /// processes keep their own clocks, which are unaffected.
    Pace {
        /// The speed as a fraction of real time, from 0 to 1. At 0, time is frozen, and each server-to-server message
        /// waits until a command delivers it.
        pace: f64,
    },
    /// Delivers the oldest server-to-server message that is in flight.
    Step,
    /// Sets the rate at which the workload generates operations. [`Workload::traffic`] defines the unit, which is
    /// usually operations per second.
    ///
    /// [`Workload::traffic`]: crate::run::workload::Workload::traffic
    Traffic {
        /// The rate, or 0 for no traffic.
        rate: f64,
    },
    /// Rewinds to an earlier time by replaying the run up to that point. This works only if the nodes are simulated.
    Back {
        /// The time, in seconds since the start of the history. `None` rewinds to just before the last command.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<f64>,
    },
    /// Ends the run gracefully. Faults stop, the cluster recovers, and the workload performs its final operations.
    Stop,
}

/// Identifies the message that a command acts on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum MessageName {
    /// The message that has this number in the run's message log. The message must be in flight.
    Number(u64),
    /// The nth message from one server to another. Unlike a `Number`, this form stays meaningful from one run to the
    /// next. If the message has not been sent yet, the command takes effect when the message is sent.
    OnLink {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The position among the messages from `from` to `to`, counted from 1.
        nth: u64,
    },
}

impl Command {
    /// Checks that the command is valid for a cluster that consists of `nodes`.
    ///
    /// # Errors
    ///
    /// Returns an error if the command names an unknown node or has an invalid argument. The error states what was
    /// expected.
    #[doc(hidden)]
    pub fn validate(&self, nodes: &[String]) -> Result<(), String> {
        let require = |condition: bool, error: String| if condition { Ok(()) } else { Err(error) };
        let require_node = |name: &String| {
            let node_list = nodes.join(", ");
            let error = format!("there is no node {name:?}; there are {node_list}");
            require(nodes.contains(name), error)
        };
        let require_fraction = |name: &str, number: f64| {
            let error = format!("{name} must be a number from 0 to 1, not {number}");
            require((0.0..=1.0).contains(&number), error)
        };
        match self {
            Command::Request { node, body } => {
                let error = format!(
                    "a request is an object with a type, such as {{\"type\":\"read\"}}, not {body}"
                );
                require(body["type"].is_string(), error)?;
                require_node(node)
            }
            Command::Kill { node }
            | Command::Restart { node }
            | Command::Pause { node }
            | Command::Resume { node } => require_node(node),
            Command::Cut { groups, .. } => {
                let mut seen_nodes = Vec::new();
                for node in groups.iter().flatten() {
                    require_node(node)?;
                    require(
                        !seen_nodes.contains(&node),
                        format!("node {node} is in two groups"),
                    )?;
                    seen_nodes.push(node);
                }
                let group_count = groups.iter().filter(|group| !group.is_empty()).count();
                require(
                    group_count > 1,
                    "a cut needs at least two groups of nodes".to_owned(),
                )
            }
            Command::Lose { share } | Command::Duplicate { share } => {
                require_fraction("share", *share)
            }
            Command::Delay { share, up_to_ms } => {
                // `MILLISECONDS` is the upper limit for any latency or delay.
                let error = format!("up_to_ms must be at most {MILLISECONDS}, not {up_to_ms}");
                require(*up_to_ms <= MILLISECONDS.get(), error)?;
                require_fraction("share", *share)
            }
            Command::Traffic { rate } => {
                let error = format!("rate must be a non-negative number, not {rate}");
                require(rate.is_finite() && *rate >= 0.0, error)
            }
            Command::Pace { pace } => require_fraction("pace", *pace),
            Command::Hold { message }
            | Command::Drop { message }
            | Command::Expect { message, .. }
            | Command::Deliver { message } => match message {
                MessageName::Number(_) => Ok(()),
                MessageName::OnLink { nth: 0, .. } => {
                    Err("messages between two nodes are counted from 1".to_owned())
                }
                MessageName::OnLink { from, to, .. } => {
                    let is_service = |name: &&String| service::NAMES.contains(&name.as_str());
                    let mut node_names = [from, to].into_iter().filter(|name| !is_service(name));
                    node_names.try_for_each(require_node)
                }
            },
            Command::Back { to: Some(to) } => {
                let error = format!("to must be a time in seconds, not {to}");
                require(to.is_finite() && *to >= 0.0, error)
            }
            Command::Heal | Command::Step | Command::Stop | Command::Back { to: None } => Ok(()),
        }
    }
}
