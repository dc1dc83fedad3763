//! The steps of a schedule, and which of them commute.

use std::fmt;
use std::str::FromStr;

/// One decision of a schedule. Whatever follows from it at once, such as the reply to a client, belongs to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Step {
    /// The next operation of this client thread begins, and its request arrives.
    Begin(usize),
    /// A message arrives.
    Deliver(Packet),
    /// A copy of a message arrives; the message stays on its way.
    Copy(Packet),
    /// A message is lost.
    Drop(Packet),
    /// Time passes on this clock until a node writes something.
    Timeout(usize),
    /// This node is killed and starts again.
    Crash(usize),
}

/// A message between servers. Its name does not depend on what happens elsewhere: it is the sender, the receiver, and
/// the number of messages that the one sent to the other before.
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
    /// At the services, which draw from one source of randomness.
    Services,
    /// At all nodes: time passes on the clock that they share.
    Everywhere,
    /// Only on the way: a message is lost.
    Network,
}

/// What a step did, as far as it matters to the order of steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Effect {
    pub(super) step: Step,
    pub(super) place: Place,
    /// Whether an operation ended.
    pub(super) completes: bool,
}

impl Step {
    /// Returns the message that arrives, if it is one between two of so many nodes: faults affect only those.
    pub(super) fn packet_between(self, nodes: usize) -> Option<Packet> {
        match self {
            Step::Deliver(packet) if packet.src.max(packet.dest) < nodes => Some(packet),
            _ => None,
        }
    }

    /// Returns where the step has an effect, in a cluster of so many nodes.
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
    /// Whether the order of two steps can matter: they happen at one place, or are about one message, or one ends an
    /// operation and the other begins one. (Whether an operation had ended before another began is a part of the
    /// history.)
    pub(super) fn depends_on(&self, other: &Effect) -> bool {
        let same_place = self.place == other.place && self.place != Place::Network;
        let everywhere = [self.place, other.place].contains(&Place::Everywhere);
        let same_packet = self.step.packet().is_some() && self.step.packet() == other.step.packet();
        let begins = |step| matches!(step, Step::Begin(_));
        let real_time =
            begins(self.step) && other.completes || self.completes && begins(other.step);
        same_place || everywhere || same_packet || real_time
    }
}

impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}.{}", self.src, self.dest, self.nth)
    }
}

impl fmt::Display for Step {
    /// `b0`, `d0-1.2`, `t1`: client 0 begins, the third message from endpoint 0 to 1 arrives, time passes at node 1.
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

/// Writes steps as one word: `b0,d0-1.0,t1`.
pub(super) fn to_text(steps: &[Step]) -> String {
    let steps: Vec<String> = steps.iter().map(Step::to_string).collect();
    steps.join(",")
}

/// Reads what [`to_text`] writes.
pub(super) fn from_text(text: &str) -> Result<Vec<Step>, String> {
    let steps = text.split(',').filter(|step| !step.is_empty());
    steps.map(str::parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_read_as_they_were_written() {
        let text = "b0,d0-1.2,c3-0.0,x1-2.10,t1,k2";
        assert_eq!(to_text(&from_text(text).unwrap()), text);
        assert_eq!(from_text(""), Ok(Vec::new()));
        for malformed in ["b", "d0", "d0-1", "q1", "ß1", "t-1"] {
            let refused = from_text(malformed);
            assert!(refused.is_err_and(|problem| problem.contains("expected a step")));
        }
    }
}
