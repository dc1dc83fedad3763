//! What an attack does to the network: cuts, loss and late messages.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::{Attack, names};
use crate::edn::Value;
use crate::nemesis::adversary::round::Cut;
use crate::nemesis::partition::{Blocked, healed, isolate, split};
use crate::nemesis::{Fault, FaultContext, FaultRecord, Loss};
use crate::net::{DroppedMessage, EndpointId};
use crate::text::counted;

/// The fraction of messages on healthy links that a lossy round drops.
const LOSS: f64 = 0.2;

/// The fraction of the chosen messages that are delivered late. Delivering all of them would largely preserve their
/// original order.
const LATE_SHARE: f64 = 0.25;

/// The number of dropped messages that count as recent. It covers about two rounds of a three-node Raft cluster.
const RECENT_MESSAGES: usize = 60;

/// The number of dropped messages from and to a new leader that are considered for late delivery.
const NEW_LEADER_MESSAGES: usize = 200;

/// The maximum delay before a late message arrives, as a multiple of the failover time.
const LATE_SPREAD: f64 = 0.02;

impl Attack {
    pub(super) fn connected(&self, cx: &FaultContext<'_>) -> Vec<usize> {
        (0..cx.nodes.len())
            .filter(|node| !self.isolated.contains(node))
            .collect()
    }

    /// Chooses the nodes that the round isolates, and records the choice in the history.
    pub(super) fn choose_victims(&mut self, cx: &FaultContext<'_>) {
        let mut connected = self.connected(cx);
        let previously_isolated = std::mem::take(&mut self.isolated);
        let last_broadcaster = self.last_broadcaster.take();
        let Cut::Victim { companion_share } = self.round.cut else {
            return;
        };
        if cx.nodes.len() < 2 {
            return;
        }
        connected.shuffle(&mut self.rng);
        let busiest = || {
            let nodes = connected.iter().copied();
            nodes.max_by_key(|node| self.traffic.activity(*node))
        };
        let victim = last_broadcaster
            .or_else(busiest)
            .expect("only a minority is isolated");
        let minority = (cx.nodes.len() - 1) / 2;
        let others = connected.into_iter().filter(|node| *node != victim);
        let others: Vec<usize> = others
            .take((companion_share * minority as f64) as usize)
            .collect();

        let mut text = format!("Isolated {}", cx.nodes[victim]);
        if last_broadcaster.is_some() {
            text += ", which was in charge";
        }
        if !others.is_empty() {
            text += &format!(", together with {}", names(&others, cx));
        }
        if !previously_isolated.is_empty() {
            text += &format!(", and reconnected {}", names(&previously_isolated, cx));
        }
        self.narrate("isolate", text + ".");
        self.isolated = [victim].into_iter().chain(others).collect();
    }

    /// Replaces the current partition with the round's partition.
    pub(super) fn cut(&mut self, cx: &mut FaultContext<'_>) {
        self.blocked = match self.round.cut {
            Cut::Victim { .. } => {
                let order = [self.isolated.clone(), self.connected(cx)].concat();
                split(&order, self.isolated.len())
            }
            Cut::RandomLinks => self.random_links(cx),
            Cut::Heal => Blocked::new(),
        };
        if self.partition.is_some() && !cuts_a_link(&self.blocked) {
            self.narrate("heal", "Healed the network.".to_owned());
        }
        self.partition(&self.blocked.clone(), cx);
    }

    fn random_links(&mut self, cx: &FaultContext<'_>) -> Blocked {
        let (mut blocked, mut links) = (Blocked::new(), 0);
        for a in 0..cx.nodes.len() {
            for b in (0..a).filter(|_| self.rng.random()) {
                blocked.entry(a).or_default().insert(b);
                blocked.entry(b).or_default().insert(a);
                links += 1;
            }
        }
        if links > 0 {
            let links = counted(links, "link");
            self.narrate("cut", format!("Cut {links} at random, and no other."));
        }
        blocked
    }

    pub(super) fn partition(&mut self, blocked: &Blocked, cx: &mut FaultContext<'_>) {
        self.heal(cx);
        if !cuts_a_link(blocked) {
            return;
        }
        let (id, result) = isolate(blocked, cx);
        self.partition = Some(id);
        self.records.push(FaultRecord {
            f: "start-partition",
            request: Value::keyword("by-adversary"),
            result,
        });
    }

    pub(super) fn heal(&mut self, cx: &mut FaultContext<'_>) {
        if let Some(id) = self.partition.take() {
            cx.faults.borrow_mut().remove(id);
            self.records.push(healed());
        }
    }

    pub(super) fn set_loss(&mut self, is_on: bool, cx: &mut FaultContext<'_>) {
        if is_on && self.loss.is_none() {
            let text = format!("Began to drop {:.0} % of all messages.", 100.0 * LOSS);
            self.narrate("loss", text);
            let record = self.loss.insert(Loss::of(LOSS)).start(cx);
            self.records.push(record);
        } else if let Some(mut loss) = self.loss.take_if(|_| !is_on) {
            self.narrate("loss", "Stopped dropping messages at random.".to_owned());
            self.records.push(loss.stop(cx));
        }
    }

    pub(super) fn deliver_recent_messages(&mut self, cx: &FaultContext<'_>) {
        self.deliver_some(RECENT_MESSAGES, |_| true, "", cx);
    }

    /// Delivers old messages from and to a node that has just taken over. The node may mistake these messages, or the
    /// replies to them, for messages of its new term.
    pub(super) fn deliver_messages_of(&mut self, node: usize, cx: &FaultContext<'_>) {
        let endpoint = EndpointId::of_node(node);
        let involves_node = |dropped: &DroppedMessage| {
            dropped.message.src == endpoint || dropped.message.dest == endpoint
        };
        let description = format!(" from and to {}", cx.nodes[node]);
        self.deliver_some(NEW_LEADER_MESSAGES, involves_node, &description, cx);
    }

    /// Delivers old messages to a candidate, which may mistake them for the votes of this election.
    pub(super) fn deliver_messages_to(&mut self, node: usize, cx: &FaultContext<'_>) {
        let involves_node =
            |dropped: &DroppedMessage| dropped.message.dest == EndpointId::of_node(node);
        let description = format!(" to the candidate {}", cx.nodes[node]);
        self.deliver_some(RECENT_MESSAGES, involves_node, &description, cx);
    }

    /// Delivers a random subset of the newest `count` dropped messages that satisfy `is_chosen`.
    fn deliver_some(
        &mut self,
        count: usize,
        is_chosen: impl Fn(&DroppedMessage) -> bool,
        description: &str,
        cx: &FaultContext<'_>,
    ) {
        let mut faults = cx.faults.borrow_mut();
        let now = faults.network_time(self.now);
        let newest = faults
            .dropped()
            .iter()
            .rev()
            .filter(|dropped| is_chosen(dropped));
        let Some(since) = newest.take(count).last().map(|dropped| dropped.at) else {
            return;
        };
        let mut ages = Vec::new();
        faults.dropped().deliver_late(|dropped| {
            let is_late =
                dropped.at >= since && is_chosen(dropped) && self.rng.random_bool(LATE_SHARE);
            is_late.then(|| {
                ages.push(now.saturating_sub(dropped.at));
                now + self.scaled_between(0.0, LATE_SPREAD)
            })
        });
        if let Some(oldest) = ages.first() {
            let text = format!(
                "Delivered {}{description}, up to {:.1} s late.",
                counted(ages.len(), "dropped message"),
                oldest.as_secs_f64()
            );
            self.narrate("late-messages", text);
        }
    }
}

fn cuts_a_link(blocked: &Blocked) -> bool {
    blocked.values().any(|senders| !senders.is_empty())
}
