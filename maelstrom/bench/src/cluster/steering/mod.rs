//! Steering: commands that are given while a run goes on, by a person or from a schedule.
//!
//! A run that is steered is an ordinary run: the same runner, network and checker. Its nemesis and its
//! generator also take [`Command`]s. Each command that was followed is one line of a schedule, with the
//! time at which it was given, in seconds since the history began:
//!
//! ```text
//! {"at":3.2,"do":"kill","node":"n3"}
//! {"at":4.75,"do":"cut","groups":[["n0","n1"],["n2"]]}
//! {"at":9,"do":"stop"}
//! ```
//!
//! So what was done by hand can be repeated: [`Schedule`] gives the same commands at the same times.

mod schedule;
mod source;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::limits::MILLISECONDS;
use crate::service;

pub use schedule::{Schedule, ScheduledCommand};
pub use source::{Given, Person, Response, Steering};

/// Something that a person can do to a running cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Command {
    /// Sends a node a request. It becomes an operation of the history if the workload has one for it.
    Request {
        /// The node.
        node: String,
        /// The body, without `msg_id`.
        body: Json,
    },
    /// Ends a node at once; its memory is lost.
    Kill {
        /// The node.
        node: String,
    },
    /// Starts a killed node again.
    Restart {
        /// The node.
        node: String,
    },
    /// Stops a node, which keeps its memory.
    Pause {
        /// The node.
        node: String,
    },
    /// Lets a paused node continue.
    Resume {
        /// The node.
        node: String,
    },
    /// Cuts the links between nodes of different groups, in addition to those that are cut already.
    /// Links of nodes in no group stay as they are.
    Cut {
        /// The groups.
        groups: Vec<Vec<String>>,
        /// Whether only the messages from the first group to the others are lost.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        one_way: bool,
    },
    /// Loses messages between nodes.
    Lose {
        /// The probability of each message, from 0 (none) to 1.
        share: f64,
    },
    /// Delivers messages between nodes twice.
    Duplicate {
        /// The probability of each message, from 0 (none) to 1.
        share: f64,
    },
    /// Holds messages between nodes back, so that later ones overtake them.
    Delay {
        /// The probability of each message, from 0 (none) to 1.
        share: f64,
        /// The longest delay, in milliseconds.
        up_to_ms: u64,
    },
    /// Ends all faults of the network. Nodes stay as they are.
    Heal,
    /// Holds a message between servers back until it is delivered by hand.
    Hold {
        /// The message.
        message: MessageName,
    },
    /// Loses a message between servers.
    Drop {
        /// The message.
        message: MessageName,
    },
    /// Delivers a message between servers at once.
    Deliver {
        /// The message.
        message: MessageName,
    },
    /// Sets how much time passes for the network, the clients and the workload's traffic in a second of
    /// real time. Real processes have their own clocks.
    Pace {
        /// The pace, from 0 to 1. At 0 time stands still, and each message between servers waits until it
        /// is delivered by hand.
        pace: f64,
    },
    /// Delivers the message between servers that was sent first of those on their way.
    Step,
    /// Sets the rate of the workload's own traffic, in the unit that [`Workload::traffic`] names.
    ///
    /// [`Workload::traffic`]: crate::workload::Workload::traffic
    Traffic {
        /// The rate; 0 for no traffic.
        rate: f64,
    },
    /// Goes back to an earlier moment, by repeating the run up to there. Only for simulated nodes.
    Back {
        /// The time, in seconds since the history began; before the last command if there is none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<f64>,
    },
    /// Ends the main phase: faults end, the cluster recovers, and the workload's last operations follow.
    Stop,
}

/// Which message a command is about.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum MessageName {
    /// The message with this number in the log of messages. It must be on its way.
    Number(u64),
    /// A message by its place among those between two servers, which another run has too. If it was not
    /// sent yet, the command is followed when it is.
    OnLink {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The place among the messages from `from` to `to`, counted from 1.
        nth: u64,
    },
}

impl Command {
    /// Checks that the command fits a cluster of these nodes.
    ///
    /// # Errors
    ///
    /// It names an unknown node, or a number is out of range. The text says what was expected.
    pub fn validate(&self, nodes: &[String]) -> Result<(), String> {
        let demand = |holds: bool, or: String| if holds { Ok(()) } else { Err(or) };
        let known = |name: &String| {
            let all = nodes.join(", ");
            let problem = format!("there is no node {name:?}; there are {all}");
            demand(nodes.contains(name), problem)
        };
        let part = |name: &str, number: f64| {
            let problem = format!("{name} must be a number from 0 to 1, not {number}");
            demand((0.0..=1.0).contains(&number), problem)
        };
        match self {
            Command::Request { node, body } => {
                let problem = format!(
                    "a request is an object with a type, such as {{\"type\":\"read\"}}, not {body}"
                );
                demand(body["type"].is_string(), problem)?;
                known(node)
            }
            Command::Kill { node }
            | Command::Restart { node }
            | Command::Pause { node }
            | Command::Resume { node } => known(node),
            Command::Cut { groups, .. } => {
                let mut seen = Vec::new();
                for node in groups.iter().flatten() {
                    known(node)?;
                    demand(
                        !seen.contains(&node),
                        format!("node {node} is in two groups"),
                    )?;
                    seen.push(node);
                }
                let count = groups.iter().filter(|group| !group.is_empty()).count();
                demand(
                    count > 1,
                    "a cut needs two groups of nodes or more".to_owned(),
                )
            }
            Command::Lose { share } | Command::Duplicate { share } => part("share", *share),
            Command::Delay { share, up_to_ms } => {
                let problem = format!("up_to_ms must be at most {MILLISECONDS}, not {up_to_ms}");
                demand(*up_to_ms <= MILLISECONDS.get(), problem)?;
                part("share", *share)
            }
            Command::Traffic { rate } => {
                let problem = format!("rate must be a non-negative number, not {rate}");
                demand(rate.is_finite() && *rate >= 0.0, problem)
            }
            Command::Pace { pace } => part("pace", *pace),
            Command::Hold { message }
            | Command::Drop { message }
            | Command::Deliver { message } => match message {
                MessageName::Number(_) => Ok(()),
                MessageName::OnLink { nth: 0, .. } => {
                    Err("messages between two nodes are counted from 1".to_owned())
                }
                MessageName::OnLink { from, to, .. } => {
                    let is_server = |name: &&String| service::NAMES.contains(&name.as_str());
                    let mut ends = [from, to].into_iter().filter(|name| !is_server(name));
                    ends.try_for_each(known)
                }
            },
            Command::Back { to: Some(to) } => {
                let problem = format!("to must be a time in seconds, not {to}");
                demand(to.is_finite() && *to >= 0.0, problem)
            }
            Command::Heal | Command::Step | Command::Stop | Command::Back { to: None } => Ok(()),
        }
    }
}
