//! The steps of a schedule, and which of them commute.

use std::fmt;
use std::str::FromStr;

/// One decision in a schedule. A step includes its immediate consequences, such as the reply to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Step {
    /// The next operation of this client thread begins, and its request arrives.
    Begin(usize),
    /// A message arrives.
    Deliver(Packet),
    /// A copy of a message arrives, and the original stays in flight.
    Copy(Packet),
    /// A message is lost.
    Drop(Packet),
    /// Time passes on this clock until a node produces output.
    Timeout(usize),
    /// This node is killed and restarted.
    Crash(usize),
}

/// Identifies a message between servers by its sender, its receiver, and the number of earlier messages between the
/// two. This ID does not depend on events elsewhere in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct Packet {
    pub(super) src: usize,
    pub(super) dest: usize,
    pub(super) nth: usize,
}

/// Where a step has an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Place {
    /// At this node.
    Node(usize),
    /// At the services, which share one source of randomness.
    Services,
    /// At all nodes, when time passes on their shared clock.
    Everywhere,
    /// Only in the network, when a message is lost.
    Network,
}

/// The effect of a step, as far as it matters for the order of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Effect {
    pub(super) step: Step,
    pub(super) place: Place,
    /// Whether an operation ended.
    pub(super) completes: bool,
}

impl Step {
    /// Returns the message that this step delivers, if both its ends are among the `nodes` nodes. Faults affect only
    /// messages between nodes.
    pub(super) fn packet_between(self, nodes: usize) -> Option<Packet> {
        match self {
            Step::Deliver(packet) if packet.src.max(packet.dest) < nodes => Some(packet),
            _ => None,
        }
    }

    /// Returns where the step has an effect, in a cluster of `nodes` nodes.
    pub(super) fn place(self, nodes: usize, has_shared_clock: bool) -> Place {
        match self {
            Step::Begin(thread) => Place::Node(thread % nodes),
            Step::Deliver(packet) | Step::Copy(packet) if packet.dest < nodes => {
                Place::Node(packet.dest)
            }
            Step::Deliver(_) | Step::Copy(_) => Place::Services,
            Step::Drop(_) => Place::Network,
            Step::Timeout(_) if has_shared_clock => Place::Everywhere,
            Step::Timeout(node) | Step::Crash(node) => Place::Node(node),
        }
    }

    fn packet(self) -> Option<Packet> {
        match self {
            Step::Deliver(packet) | Step::Copy(packet) | Step::Drop(packet) => Some(packet),
            Step::Begin(_) | Step::Timeout(_) | Step::Crash(_) => None,
        }
    }
}

impl Effect {
    /// Returns whether the order of two steps can matter. It can if they happen at the same place, if they concern the
    /// same message, or if one ends an operation and the other begins one. The last case matters because the history
    /// records the real-time order of operations.
    pub(super) fn depends_on(&self, other: &Effect) -> bool {
        let same_place = self.place == other.place && self.place != Place::Network;
        let everywhere = [self.place, other.place].contains(&Place::Everywhere);
        let same_packet = self.step.packet().is_some() && self.step.packet() == other.step.packet();
        let is_invocation = |step| matches!(step, Step::Begin(_));
        let real_time = is_invocation(self.step) && other.completes
            || self.completes && is_invocation(other.step);
        same_place || everywhere || same_packet || real_time
    }
}

impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}.{}", self.src, self.dest, self.nth)
    }
}

impl fmt::Display for Step {
    /// Writes the short form of a step. In `b0`, client 0 begins an operation. In `d0-1.2`, the third message from
    /// endpoint 0 to endpoint 1 arrives. In `t1`, time passes at node 1.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Begin(client) => write!(f, "b{client}"),
            Step::Deliver(packet) => write!(f, "d{packet}"),
            Step::Copy(packet) => write!(f, "c{packet}"),
            Step::Drop(packet) => write!(f, "x{packet}"),
            Step::Timeout(node) => write!(f, "t{node}"),
            Step::Crash(node) => write!(f, "k{node}"),
        }
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Step, String> {
        let parse = || {
            let (kind, rest) = text.split_at_checked(1)?;
            let number = || rest.parse().ok();
            let packet = || {
                let (src, rest) = rest.split_once('-')?;
                let (dest, nth) = rest.split_once('.')?;
                let [src, dest, nth] = [src, dest, nth].map(|number| number.parse().ok());
                Some(Packet {
                    src: src?,
                    dest: dest?,
                    nth: nth?,
                })
            };
            match kind {
                "b" => number().map(Step::Begin),
                "d" => packet().map(Step::Deliver),
                "c" => packet().map(Step::Copy),
                "x" => packet().map(Step::Drop),
                "t" => number().map(Step::Timeout),
                "k" => number().map(Step::Crash),
                _ => None,
            }
        };
        parse().ok_or_else(|| format!("expected a step such as b0, d0-1.2 or t1, not {text:?}"))
    }
}

/// Formats steps as a comma-separated list, such as `b0,d0-1.0,t1`.
pub(super) fn to_text(steps: &[Step]) -> String {
    let steps: Vec<String> = steps.iter().map(Step::to_string).collect();
    steps.join(",")
}

/// Parses the output of [`to_text`].
pub(super) fn from_text(text: &str) -> Result<Vec<Step>, String> {
    let steps = text.split(',').filter(|step| !step.is_empty());
    steps.map(str::parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_round_trip_through_text() {
        let text = "b0,d0-1.2,c3-0.0,x1-2.10,t1,k2";
        assert_eq!(to_text(&from_text(text).unwrap()), text);
        assert_eq!(from_text(""), Ok(Vec::new()));
        for malformed in ["b", "d0", "d0-1", "q1", "ß1", "t-1"] {
            let result = from_text(malformed);
            assert!(result.is_err_and(|problem| problem.contains("expected a step")));
        }
    }
}
